package import NIOCore

/// The consumer groups of Kafka's clients: how far each has read, and who is in it.
///
/// It follows from the entries of the log alone, so every replica has the same, and another leader goes on with the groups as they are.
package struct GroupTable: Hashable, Sendable {
  package struct Group: Hashable, Sendable {
    /// Its members and what they agreed on, in bytes that only its coordinator reads; empty when it has none.
    package var generation = ByteBuffer()
    package var offsets: [PartitionNumber: CommittedOffset] = [:]
    /// When any of it last changed, by the leaders' clocks.
    package var changedAt = Timestamp(microseconds: .min)
  }

  /// Each segment begins with all groups. So many bytes are 100,000 offsets without metadata, or 10,000 members of usual size.
  package static let maximumBytes = 4 << 20

  package private(set) var groups: [String: Group] = [:]
  /// Of the groups, encoded.
  package private(set) var byteCount = 0

  package init() {}

  /// Whether there is room for what changes of different groups add.
  ///
  /// - Parameter reserved: bytes that changes which are not applied yet may add.
  package func hasRoom(for changes: GroupChanges, reserved: Int = 0) -> Bool {
    let added = changes.changes.reduce(0) { $0 + max(0, growth(by: $1.change, of: $1.name)) }
    return added == 0 || byteCount + reserved + added <= Self.maximumBytes
  }

  /// By how many bytes a change makes the table larger; 0 for a deletion.
  package func growth(by change: GroupChange, of name: String) -> Int {
    guard change != .delete else { return 0 }
    var group = groups[name] ?? Group()
    group.apply(change)
    return Self.encodedBytes(of: group, named: name) - storedBytes(of: name)
  }

  /// The bytes of each group, with what open transactions add to it if they commit.
  package func bytesByGroup(after transactions: TransactionTable) -> [String: Int] {
    var bytes: [String: Int] = [:]
    for (name, group) in groups { bytes[name] = Self.encodedBytes(of: group, named: name) }
    for session in transactions.sessions.values where session.phase == .open {
      for (name, change) in session.groupChanges.changes {
        bytes[name, default: 0] += max(0, growth(by: change, of: name))
      }
    }
    return bytes
  }

  /// By the name that is stored: an equal one may be spelled with other Unicode scalars.
  private func storedBytes(of name: String) -> Int {
    groups.index(forKey: name).map { Self.encodedBytes(of: groups[$0].value, named: groups[$0].key) } ?? 0
  }

  mutating func apply(_ changes: GroupChanges, at time: Timestamp) {
    for (name, change) in changes.changes {
      // The leader has looked; here it keeps what is encoded within its bound, whatever a defect does.
      guard byteCount + growth(by: change, of: name) <= Self.maximumBytes else { continue }
      byteCount -= storedBytes(of: name)
      var group = groups.removeValue(forKey: name) ?? Group()
      guard change != .delete else { continue }
      group.apply(change)
      group.changedAt = time
      insert(group, named: name)
    }
  }

  mutating func insert(_ group: Group, named name: String) {
    byteCount += Self.encodedBytes(of: group, named: name)
    groups[name] = group
  }

  /// Forgets offsets in partitions that `table` no longer has. Call it after the deletion of a topic.
  mutating func removeDeleted(from table: TopicTable) {
    for (name, group) in groups {
      let deleted = group.offsets.keys.filter { !table.contains($0) }
      guard !deleted.isEmpty else { continue }
      byteCount -= Self.encodedBytes(of: group, named: name)
      var group = group
      for partition in deleted { group.offsets[partition] = nil }
      insert(group, named: name)
    }
  }
}

extension GroupTable.Group {
  fileprivate mutating func apply(_ change: GroupChange) {
    switch change {
    case .generation(let bytes): generation = bytes
    case .offsets(let offsets): self.offsets.merge(offsets) { $1 }
    case .forget(let partitions): for partition in partitions { offsets[partition] = nil }
    case .delete: self = Self()
    }
  }
}

/// What becomes of one group.
package enum GroupChange: Hashable, Sendable {
  /// Its members, in the coordinator's bytes.
  case generation(ByteBuffer)
  /// How far it has read.
  case offsets([PartitionNumber: CommittedOffset])
  case forget([PartitionNumber])
  case delete
}

/// Changes of groups, as an entry of the log has them.
package struct GroupChanges: Hashable, Sendable {
  package var changes: [(name: String, change: GroupChange)]

  package init(_ changes: [(name: String, change: GroupChange)]) { self.changes = changes }

  package static func == (left: GroupChanges, right: GroupChanges) -> Bool {
    left.changes.elementsEqual(right.changes) { $0 == $1 }
  }

  package func hash(into hasher: inout Hasher) {
    for (name, change) in changes {
      hasher.combine(name)
      hasher.combine(change)
    }
  }
}
