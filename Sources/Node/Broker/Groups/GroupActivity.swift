import GroupProtocols

/// The metrics of a group's membership.
package struct GroupActivity: Sendable, Equatable {
  package var members = 0
  /// Since the group was created: each one begins a generation.
  package var rebalances = 0
}

extension GroupActivity {
  init(_ group: ConsumerGroup) { self.init(members: group.members.count, rebalances: Int(group.generation)) }
}
