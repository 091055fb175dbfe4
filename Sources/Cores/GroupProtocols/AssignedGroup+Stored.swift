package import KafkaProtocol
import LogFormat
package import NIOCore
import PlantedFaults
package import ReplicatedState

/// The group's bytes in ``GroupTable``. The header takes the place of a classic group's generation, behind another version. Each member
/// and each target is a record, so that a change writes only what it touches.
extension AssignedGroup {
  private static let version: Int16 = 2
  /// Before a member's ID in the key of a record.
  private static let (memberPrefix, targetPrefix) = ("m:", "t:")

  package static func isStored(in group: GroupTable.Group) -> Bool {
    group.generation.getInteger(at: group.generation.readerIndex) == version
  }

  /// Returns the changes since the last call, or nil if there are none.
  package mutating func takeChange() -> GroupChange? {
    guard header != storedHeader || !changedMembers.isEmpty || !changedTargets.isEmpty else { return nil }
    var records: [String: ByteBuffer?] = [:]
    for id in changedMembers {
      records[Self.memberPrefix + id] = .some(members[id].map { Self.encode(StoredMember($0)) })
    }
    for id in changedTargets {
      records[Self.targetPrefix + id] = .some(
        targets[id].map { Self.encode(StoredTarget(topics: $0.asHeartbeatTopics)) })
    }
    (storedHeader, changedMembers, changedTargets) = (header, [], [])
    var generation = ByteBuffer(integer: Self.version)
    generation.writeImmutableBuffer(Self.encode(StoredHeader(header)))
    return .records(generation: generation, records)
  }

  /// The group as the log has it. Its members have all of their timeouts to find this coordinator.
  package init(decoding generation: ByteBuffer, records: [String: ByteBuffer], now: NIODeadline) throws(MalformedFields)
  {
    self.init()
    var bytes = generation
    guard bytes.readInteger() == Self.version else {
      throw MalformedFields("it is not a group of the consumer protocol")
    }
    header = try Self.decode(StoredHeader.self, from: bytes).header
    for (key, bytes) in records {
      let id = Self.id(inKey: key)
      if key.utf8.starts(with: Self.memberPrefix.utf8) {
        let member = try Self.decode(StoredMember.self, from: bytes).member
        set(id, to: member)
        deadlines[id] = Deadlines(
          session: now + member.sessionTimeout, release: member.revoking.isEmpty ? nil : now + member.rebalanceTimeout)
      } else if key.utf8.starts(with: Self.targetPrefix.utf8) {
        guard !PlantedNodeFault.newLeaderReassigns.isPlanted else { continue }
        setTarget(of: id, to: PartitionSet(try Self.decode(StoredTarget.self, from: bytes).topics))
      } else {
        throw MalformedFields("a record of the group is unknown")
      }
    }
    (storedHeader, changedMembers, changedTargets) = (header, [], [])
    if PlantedNodeFault.newLeaderReassigns.isPlanted { header.fingerprint &+= 1 }
  }

  /// Has the next change remove these records, which cannot be read.
  package mutating func discard(_ keys: some Sequence<String>) {
    changedMembers = Set(keys.map(Self.id(inKey:)))
    changedTargets = changedMembers
  }

  private static func id(inKey key: String) -> String {
    String(decoding: key.utf8.dropFirst(memberPrefix.utf8.count), as: UTF8.self)
  }

  private static func encode(_ fields: some Fields) -> ByteBuffer {
    var (writer, fields) = (FieldWriter(version: version, isFlexible: true), fields)
    do throws(MalformedFields) { try writer.code(&fields) } catch {
      preconditionFailure("writing a group cannot fail: \(error)")
    }
    return writer.finish().joined()
  }

  private static func decode<Stored: Fields>(_: Stored.Type, from bytes: ByteBuffer) throws(MalformedFields) -> Stored {
    var (reader, fields) = (FieldReader(bytes, version: version, isFlexible: true), Stored())
    try reader.code(&fields)
    return fields
  }
}

private struct StoredHeader: Fields {
  var header = AssignedGroup.Header()

  init() {}
  init(_ header: AssignedGroup.Header) { self.header = header }

  mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&header.epoch)
    try coder.code(&header.targetEpoch)
    try coder.code(&header.fingerprint)
    try coder.code(&header.owner)
    try header.leftTopics.code(with: &coder)
  }
}

private struct StoredTarget: Fields {
  var topics: [AssignedGroup.Request.Topic] = []

  mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&topics) }
}

private struct StoredMember: Fields {
  var member = AssignedGroup.Member()

  init() {}
  init(_ member: AssignedGroup.Member) { self.member = member }

  mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&member.instance)
    try coder.code(&member.rack)
    try coder.code(&member.client)
    try coder.code(&member.host)
    try coder.code(names: &member.subscription.topics)
    try coder.code(&member.subscription.pattern)
    try coder.code(names: &member.subscription.matches)
    try coder.code(&member.subscription.assignor)
    try coder.code(timeout: &member.sessionTimeout)
    try coder.code(timeout: &member.rebalanceTimeout)
    try coder.code(&member.classicProtocol)
    try coder.code(&member.epoch)
    try coder.code(&member.previousEpoch)
    try coder.code(partitions: &member.assigned)
    try coder.code(partitions: &member.revoking)
  }
}

/// Partitions that a member got in one epoch.
private struct StoredGrant: Fields {
  var epoch: Int32 = 0
  var topics: [AssignedGroup.Request.Topic] = []

  mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&epoch)
    try coder.code(&topics)
  }
}

extension FieldCoder {
  fileprivate mutating func code(names: inout Set<String>) throws(MalformedFields) {
    var list = names.sorted().map { Text($0) }
    try code(&list)
    names = Set(list.map(\.value))
  }

  fileprivate mutating func code(timeout: inout TimeAmount) throws(MalformedFields) {
    var milliseconds = UInt32(clamping: timeout.nanoseconds / 1_000_000)
    try code(&milliseconds)
    timeout = .milliseconds(Int64(milliseconds))
  }

  fileprivate mutating func code(partitions: inout Grants) throws(MalformedFields) {
    var grants = partitions.byEpoch.sorted { $0.key < $1.key }
      .map { StoredGrant(epoch: $0, topics: $1.asHeartbeatTopics) }
    try code(&grants)
    // A reader begins with no partitions. A writer need not build them again.
    guard partitions.isEmpty else { return }
    for grant in grants { partitions.add(PartitionSet(grant.topics), epoch: grant.epoch) }
  }
}
