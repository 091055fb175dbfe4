package import KafkaProtocol
import LogFormat
package import NIOCore
import ReplicatedState

/// The group state that the next coordinator needs, and its encoding in ``GroupTable``: a version, a ``Generation``,
/// and ``Additions``, which earlier releases neither write nor read.
///
/// As in Kafka, only the metadata of the chosen protocol is stored. A consumer repeats all its topics in each protocol
/// that it offers.
package struct StoredGroup {
  private static let version: Int16 = 1

  package var group: ConsumerGroup
  /// The user whose share the group counts towards, unless the limits cover its name.
  package var owner: String?

  package init(group: ConsumerGroup = ConsumerGroup(), owner: String? = nil) {
    self.group = group
    self.owner = owner
  }

  package var encoded: ByteBuffer {
    var generation = Generation()
    (generation.number, generation.leader) = (group.generation, group.leader)
    (generation.protocolType, generation.protocolName) = (group.protocolType, group.protocolName)
    generation.members = group.members.map { member in
      .with {
        ($0.id, $0.instance, $0.client, $0.host) = (member.id, member.instance, member.client, member.host)
        $0.sessionTimeoutMilliseconds = member.sessionTimeout.nanoseconds / 1_000_000
        $0.rebalanceTimeoutMilliseconds = member.rebalanceTimeout.nanoseconds / 1_000_000
        $0.protocols = member.metadata(for: group.protocolName).map { [.init(group.protocolName, metadata: $0)] } ?? []
        $0.assignment = member.assignment
      }
    }
    var additions = Additions()
    additions.owner = owner
    additions.offers = group.members.map { member in .with { $0.names = member.protocols.map { Text($0.name) } } }
    additions.leftTopics = group.leftTopics
    var writer = FieldWriter(version: Self.version, isFlexible: true)
    do throws(MalformedFields) {
      try writer.code(&generation)
      try writer.code(&additions)
    } catch { preconditionFailure("writing a generation cannot fail: \(error)") }
    var bytes = ByteBuffer(integer: Self.version)
    bytes.writeImmutableBuffer(writer.finish().joined())
    return bytes
  }

  /// No less than what ``encoded`` has, without encoding the members' metadata.
  package var estimatedBytes: Int {
    let names = [owner ?? "", group.protocolType, group.protocolName, group.leader]
    return names.reduce(Self.fieldBytes) { $0 + $1.utf8.count }
      + group.members.reduce(0) { $0 + estimatedBytes(of: $1) }
      + group.leftTopics.since.keys.reduce(0) { $0 + Self.entryBytes + $1.utf8.count }
  }

  /// The same for one member. Before the group has chosen a protocol, the member's favorite stands in.
  package func estimatedBytes(of member: ConsumerGroup.Member) -> Int {
    let metadata = member.metadata(for: group.protocolName) ?? member.protocols.first?.metadata
    let names = [member.id, member.instance ?? "", member.client, member.host, group.protocolName]
    return names.reduce(Self.fieldBytes) { $0 + $1.utf8.count } + (metadata?.readableBytes ?? 0)
      + member.assignmentBytes + member.protocols.reduce(0) { $0 + Self.entryBytes + $1.name.utf8.count }
  }

  /// At most what the numbers, lengths and tags of a group or of a member take.
  private static let fieldBytes = 48
  /// The same for a left topic or an offered protocol.
  private static let entryBytes = 12
}

extension StoredGroup {
  /// The group as the coordinator before left it. Its members have all of their session timeout to find this one.
  package init(decoding bytes: ByteBuffer, now: NIODeadline) throws(MalformedFields) {
    self.init()
    var bytes = bytes
    guard let version = bytes.readInteger(as: Int16.self) else { return }
    guard version == Self.version else {
      throw MalformedFields("a group was stored in version \(version), which this program does not know")
    }
    var reader = FieldReader(bytes, version: version, isFlexible: true)
    var (generation, additions) = (Generation(), Additions())
    try reader.code(&generation)
    if reader.bytes.readableBytes > 0 { try reader.code(&additions) }
    var members = generation.members.map { stored in
      let timeout = TimeAmount.milliseconds(stored.sessionTimeoutMilliseconds)
      return ConsumerGroup.Member(
        id: stored.id, instance: stored.instance, client: stored.client, host: stored.host, sessionTimeout: timeout,
        rebalanceTimeout: .milliseconds(stored.rebalanceTimeoutMilliseconds), protocols: stored.protocols,
        assignment: stored.assignment, assignmentBytes: stored.assignment.readableBytes, expiry: now + timeout)
    }
    for (index, offers) in zip(members.indices, additions.offers) {
      let member = members[index]
      members[index].protocols = offers.names.map {
        GroupProtocol($0.value, metadata: member.metadata(for: $0.value) ?? ByteBuffer())
      }
    }
    group = ConsumerGroup(
      generation: generation.number, protocolType: generation.protocolType, protocolName: generation.protocolName,
      leader: generation.leader, members: members)
    group.leftTopics = additions.leftTopics
    owner = additions.owner
  }
}

private struct Generation: Fields {
  var number: Int32 = 0
  var protocolType = ""
  var protocolName = ""
  var leader = ""
  var members: [Member] = []

  mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&number)
    try coder.code(&protocolType)
    try coder.code(&protocolName)
    try coder.code(&leader)
    try coder.code(&members)
  }

  struct Member: Fields {
    var id = ""
    var instance: String?
    var client = ""
    var host = ""
    var sessionTimeoutMilliseconds: Int64 = 0
    var rebalanceTimeoutMilliseconds: Int64 = 0
    var protocols: [GroupProtocol] = []
    var assignment = ByteBuffer()

    mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&instance)
      try coder.code(&client)
      try coder.code(&host)
      try coder.code(&sessionTimeoutMilliseconds)
      try coder.code(&rebalanceTimeoutMilliseconds)
      try coder.code(&protocols)
      try coder.code(&assignment)
    }
  }
}

private struct Additions: Fields {
  var owner: String?
  /// For each member. Without them, a new member that knows only another of the offered protocols would be refused.
  var offers: [Offers] = []
  var leftTopics = LeftTopics()

  mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&owner)
    try coder.code(&offers)
    try leftTopics.code(with: &coder)
  }

  struct Offers: Fields {
    var names: [Text] = []

    mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&names) }
  }
}
