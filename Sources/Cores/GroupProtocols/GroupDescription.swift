package import NIOCore

/// A group as tools show it.
package struct GroupDescription: Sendable {
  package struct Member: Sendable {
    package let id: String
    package let instance: String?
    /// The name that its client gives itself.
    package let client: String
    /// As Kafka shows it: `/10.0.0.1`.
    package let host: String
    /// Both are empty unless the group is stable.
    package let metadata: ByteBuffer
    package let assignment: ByteBuffer
  }

  package let name: String
  /// Kafka's `classic`, `consumer` or `share`.
  package private(set) var type = "classic"
  package private(set) var state: String
  package let protocolType: String
  /// Empty unless the group is stable.
  package private(set) var protocolName: String
  package private(set) var members: [Member]

  package var withoutMembers: Self {
    var group = self
    group.members = []
    return group
  }

  /// Whether the coordinator assigns its partitions.
  package var isAssigned: Bool { type != "classic" }

  package init(_ group: AssignedGroup, name: String, _ topics: GroupTopics) {
    self.init(group.asClassicGroup(topics), name: name)
    (type, state, protocolName) = ("consumer", group.state, members.isEmpty ? "" : group.assignor)
  }

  /// Describes a share group for a list, without its members.
  package init(_ group: ShareGroup, name: String) {
    (self.name, state, protocolType, protocolName, members) = (name, group.state, "share", "", [])
    type = "share"
  }

  package init(_ group: ConsumerGroup, name: String) {
    // During a rebalance, the protocol and the assignments are those of a generation that is over.
    let isStable = group.phase == .stable && !group.members.isEmpty
    (self.name, state, protocolType) = (name, group.state, group.protocolType)
    protocolName = isStable ? group.protocolName : ""
    members = group.members.map { member in
      Member(
        id: member.id, instance: member.instance, client: member.client, host: member.host,
        metadata: (isStable ? member.metadata(for: group.protocolName) : nil) ?? ByteBuffer(),
        assignment: isStable ? member.assignment : ByteBuffer())
    }
  }
}
