extension ClientContext {
  /// Starts a member of either protocol, so that a group is rolled from one to the other, and back.
  func startMember(of group: String, instance: String?) {
    guard world.random(below: 100) < consumerProtocolPercent else {
      return GroupConsumer(group: group, instance: instance, self).start()
    }
    groups.groupsWithEpochs.insert(group)
    AssignedConsumer(group: group, instance: instance, self).start()
  }
}
