package import LogFormat
package import NIOCore

/// The consumer groups of Kafka's clients: how far each has read, and which members it has.
///
/// It follows from the entries of the log alone, so every replica has the same, and another leader goes on with the groups as they are.
package struct GroupTable: Hashable, Sendable {
  package struct Group: Hashable, Sendable {
    /// Its members and what they agreed on, in bytes that only its coordinator reads; empty when it has none.
    package fileprivate(set) var generation = ByteBuffer()
    /// More of the coordinator's bytes, for a group whose members change one at a time. Cluster version 3.
    package fileprivate(set) var records: [String: ByteBuffer] = [:]
    package fileprivate(set) var offsets: [PartitionNumber: CommittedOffset] = [:]
    /// When any of it last changed, by the leaders' clocks.
    package internal(set) var changedAt = Timestamp(microseconds: .min)
    /// Encoded, without its name. A running sum, so that a commit costs the same in a group of any size.
    package fileprivate(set) var byteCount = GroupTable.emptyGroupBytes
  }

  /// Its keys are equal if Unicode says so, as in every release that applies the same entries. The coordinator keeps a second
  /// spelling of a name away.
  package private(set) var groups = PagedDictionary<String, Group>()
  /// How many groups have an offset in each partition, so that the deletion of a topic need not look at every offset.
  private var offsetCounts = PagedDictionary<PartitionNumber, Int>()
  /// The encoded size of the groups.
  package private(set) var byteCount = 0
  /// For ``byteCount``: see ``StateLimits``.
  package internal(set) var limit = StateLimits.version2.groupBytes

  package init() {}

  /// Whether the limit allows what changes of different groups add.
  ///
  /// - Parameter reserved: bytes that changes which are not applied yet may add.
  package func hasSpace(for changes: GroupChanges, reserved: Int = 0) -> Bool {
    let added = changes.changes.reduce(0) { $0 + max(0, growth(by: $1.change, of: $1.name)) }
    return added == 0 || byteCount + reserved + added <= limit
  }

  /// By how many bytes a change makes the table larger; 0 for a deletion.
  package func growth(by change: GroupChange, of name: String) -> Int {
    guard change != .delete else { return 0 }
    guard let (stored, group) = groups.element(forKey: name) else {
      return name.utf8.count + Self.emptyGroupBytes + Group().growth(by: change)
    }
    return name.utf8.count - stored.utf8.count + group.growth(by: change)
  }

  /// Returns the bytes that open transactions add to the group if they commit.
  package func growth(of name: String, after transactions: TransactionTable) -> Int {
    transactions.pendingCommits(of: name).reduce(0) { $0 + max(0, growth(by: .offsets($1), of: name)) }
  }

  mutating func apply(_ changes: GroupChanges, at time: Timestamp) {
    for (name, change) in changes.changes {
      // The leader has looked; here it keeps what is encoded within its bound, whatever a defect does.
      let growth = growth(by: change, of: name)
      guard growth <= 0 || byteCount + growth <= limit else { continue }
      var group = remove(name) ?? Group()
      apply(change, to: &group)
      guard change != .delete else { continue }
      group.changedAt = time
      insert(group, named: name)
    }
  }

  /// Changes a group that is taken out of the table, or is not in it yet.
  mutating func apply(_ change: GroupChange, to group: inout Group) {
    switch change {
    case .offsets(let new): for number in new.keys where group.offsets[number] == nil { countOffset(1, in: number) }
    case .forget(let old): for number in Set(old) where group.offsets[number] != nil { countOffset(-1, in: number) }
    case .delete: for number in group.offsets.keys { countOffset(-1, in: number) }
    case .generation, .records: break
    }
    group.apply(change)
  }

  private mutating func countOffset(_ difference: Int, in partition: PartitionNumber) {
    let count = (offsetCounts[partition] ?? 0) + difference
    offsetCounts[partition] = count == 0 ? nil : count
  }

  private mutating func remove(_ name: String) -> Group? {
    byteCount -= groups.element(forKey: name).map { $0.key.utf8.count + $0.value.byteCount } ?? 0
    return groups.removeValue(forKey: name)
  }

  mutating func insert(_ group: Group, named name: String) {
    byteCount += name.utf8.count + group.byteCount
    groups[name] = group
  }

  /// Forgets offsets in partitions that `table` no longer has. Call it after the deletion of a topic.
  mutating func removeDeleted(from table: TopicTable) {
    let deleted = Set(offsetCounts.keys.filter { !table.contains($0) })
    guard !deleted.isEmpty else { return }
    for (name, group) in groups {
      let lost: [PartitionNumber] =
        deleted.count < group.offsets.count
        ? deleted.filter { group.offsets[$0] != nil } : group.offsets.keys.filter(deleted.contains)
      guard !lost.isEmpty, var group = remove(name) else { continue }
      apply(.forget(lost), to: &group)
      insert(group, named: name)
    }
  }
}

extension GroupTable.Group {
  fileprivate func growth(by change: GroupChange) -> Int {
    func size(_ offset: CommittedOffset?) -> Int { offset.map(GroupTable.encodedBytes(of:)) ?? 0 }
    switch change {
    case .generation(let bytes): return bytes.readableBytes - generation.readableBytes
    case .offsets(let new): return new.reduce(0) { $0 + size($1.value) - size(offsets[$1.key]) }
    case .forget(let partitions): return -Set(partitions).reduce(0) { $0 + size(offsets[$1]) }
    case .records(let bytes, let new):
      return new.reduce(bytes.readableBytes - generation.readableBytes) { sum, record in
        let old = records.index(forKey: record.key).map { GroupTable.encodedBytes(ofRecord: records[$0]) } ?? 0
        return sum - old + (record.value.map { GroupTable.encodedBytes(ofRecord: (record.key, $0)) } ?? 0)
      }
    case .delete: return GroupTable.emptyGroupBytes - byteCount
    }
  }

  mutating func apply(_ change: GroupChange) {
    byteCount += growth(by: change)
    switch change {
    case .generation(let bytes): generation = bytes
    case .offsets(let offsets): self.offsets.merge(offsets) { $1 }
    case .forget(let partitions): for partition in partitions { offsets[partition] = nil }
    case .records(let bytes, let new):
      generation = bytes
      for (key, value) in new {
        // First removed, so that the key has the spelling that was counted.
        records[key] = nil
        records[key] = value
      }
    case .delete: self = Self()
    }
  }
}

/// A change to one group.
package enum GroupChange: Hashable, Sendable {
  /// Its members, in the coordinator's bytes.
  case generation(ByteBuffer)
  /// How far it has read.
  case offsets([PartitionNumber: CommittedOffset])
  case forget([PartitionNumber])
  case delete
  /// Replaces the generation, and sets or removes some of its records. Cluster version 3.
  case records(generation: ByteBuffer, [String: ByteBuffer?])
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
