package import KafkaProtocol
import LogFormat
package import NIOCore
import ReplicatedState

/// Members of the classic protocol, which an application still has while it is rolled from one protocol to the other.
///
/// Such a member is never the leader, and its generation is its epoch. It reports its partitions only when it joins, so it is told to join
/// again whenever it has something to release or to get.
extension AssignedGroup {
  /// Takes over a classic group with the partitions that its members have.
  ///
  /// - Throws: the answer for the member that wants to join.
  package init(converting group: ConsumerGroup, _ topics: GroupTopics, now: NIODeadline) throws(KafkaErrorCode) {
    self.init()
    guard group.subscribedTopics != nil else { throw .groupNotFound }
    // Until then it is not known which member reads what.
    guard group.phase == .stable, group.members.allSatisfy({ $0.joining == nil }) else { throw .coordinatorLoading }
    (header.epoch, header.targetEpoch, header.leftTopics) = (group.generation, group.generation, group.leftTopics)
    var taken: PartitionSet = []
    let assignments = group.members.map { topics.partitions(in: ConsumerProtocol.assignment(in: $0.assignment)) }
    let allAssigned = assignments.reduce(into: PartitionSet()) { $0.formUnion($1) }
    for (old, assignment) in zip(group.members, assignments) {
      // An assignor that passes its own data to the members, as that of Kafka Streams does, cannot be replaced.
      guard !ConsumerProtocol.hasUserData(inAssignment: old.assignment) else { throw .groupNotFound }
      let metadata = old.metadata(for: group.protocolName)
      var member = Member(
        old, protocolName: group.protocolName, ConsumerProtocol.topics(inSubscription: metadata) ?? [])
      (member.epoch, member.previousEpoch) = (group.generation, group.generation)
      // Between the two rounds of a cooperative rebalance, it may still read what is assigned to nobody.
      let reported = topics.partitions(in: ConsumerProtocol.ownedPartitions(inSubscription: metadata))
      member.assigned.add(assignment.subtracting(taken), epoch: group.generation)
      member.revoking.add(reported.subtracting(allAssigned).subtracting(taken), epoch: group.generation)
      taken.formUnion(member.owned)
      update(old.id, to: member, now: now)
      setTarget(of: old.id, to: member.assigned.partitions)
    }
  }

  /// Whether the group is to return to the classic protocol, so that its members' own assignor decides again.
  package var hasOnlyClassicMembers: Bool {
    !members.isEmpty && members.values.allSatisfy { $0.classicProtocol != nil }
  }

  /// The group that takes over if ``hasOnlyClassicMembers``.
  package func returningToClassicProtocol(now: NIODeadline) -> ConsumerGroup {
    let members = members.sorted { $0.key < $1.key }.map { id, member in
      var classic = member.asClassicMember(id, protocolName: member.classicProtocol ?? "")
      classic.expiry = deadlines[id]?.session ?? now + member.sessionTimeout
      classic.formerEpoch = member.epoch
      return classic
    }
    var group = ConsumerGroup(returning: members, epoch: header.epoch, now: now)
    group.leftTopics = header.leftTopics
    return group
  }

  package mutating func join(
    _ request: JoinGroupRequest, version: Int16, client: String, host: String, newID: String, _ topics: GroupTopics,
    now: NIODeadline
  ) -> JoinGroupRequest.Response {
    func refuse(_ error: KafkaErrorCode, member: String? = nil) -> JoinGroupRequest.Response {
      .with { ($0.error, $0.member) = (error, member ?? request.member) }
    }
    guard ConsumerGroup.sessionTimeouts ~= Int(request.sessionTimeoutMilliseconds) else {
      return refuse(.invalidSessionTimeout)
    }
    guard request.protocolType == ConsumerProtocol.type, let offer = request.protocols.first,
      let names = ConsumerProtocol.topics(inSubscription: offer.metadata)
    else { return refuse(.inconsistentGroupProtocol) }
    let id = request.member.isEmpty ? newID : request.member
    if request.member.isEmpty, request.instance == nil, version >= 4 { return refuse(.memberIDRequired, member: id) }
    if let known = members[id], known.classicProtocol == nil || known.instance != request.instance {
      return refuse(.unknownMemberID)
    }
    if let holder = member(withInstance: request.instance), holder != id {
      guard request.member.isEmpty else { return refuse(.fencedInstanceID) }
      rename(holder, to: id)
    }
    var member = Member(ConsumerGroup.member(id, request, client, host), protocolName: offer.name, names)
    if let known = members[id] {
      (member.epoch, member.previousEpoch) = (known.epoch, known.previousEpoch)
      (member.assigned, member.revoking) = (known.assigned, known.revoking)
    }
    update(id, to: member, now: now)
    if member.revoking.isEmpty { deadlines[id]?.release = nil }
    assignIfNeeded(topics, now: now)
    let reported = topics.partitions(in: ConsumerProtocol.ownedPartitions(inSubscription: offer.metadata))
    reconcile(id, reported: reported, isSettled: true, now: now)
    return .with {
      ($0.member, $0.generation) = (id, members[id]?.epoch ?? -1)
      ($0.protocolType, $0.protocolName) = (ConsumerProtocol.type, offer.name)
    }
  }

  /// Also keeps the member's session alive.
  private mutating func check(_ id: String, instance: String?, generation: Int32, now: NIODeadline) -> KafkaErrorCode {
    if let holder = member(withInstance: instance), holder != id { return .fencedInstanceID }
    guard let member = members[id], member.classicProtocol != nil else { return .unknownMemberID }
    guard generation == member.epoch else { return .illegalGeneration }
    deadlines[id]?.session = now + member.sessionTimeout
    return .none
  }

  package mutating func sync(
    _ request: SyncGroupRequest, _ topics: GroupTopics, now: NIODeadline
  ) -> SyncGroupRequest.Response {
    var response = SyncGroupRequest.Response()
    response.error = check(request.member, instance: request.instance, generation: request.generation, now: now)
    guard response.error == .none, let member = members[request.member] else { return response }
    guard [nil, ConsumerProtocol.type].contains(request.protocolType),
      [nil, member.classicProtocol].contains(request.protocolName)
    else {
      return .with { $0.error = .inconsistentGroupProtocol }
    }
    (response.protocolType, response.protocolName) = (ConsumerProtocol.type, member.classicProtocol ?? "")
    response.assignment = ConsumerProtocol.bytes(of: topics.assignment(of: member.assigned.partitions))
    return response
  }

  package mutating func heartbeat(
    _ request: HeartbeatRequest, _ topics: GroupTopics, now: NIODeadline
  ) -> KafkaErrorCode {
    let (id, error) = (
      request.member, check(request.member, instance: request.instance, generation: request.generation, now: now)
    )
    guard error == .none, let member = members[id] else { return error }
    assignIfNeeded(topics, now: now)
    guard canAdvance(member, id) else {
      deadlines[id]?.release = nil
      return .none
    }
    if deadlines[id]?.release == nil { deadlines[id]?.release = now + member.rebalanceTimeout }
    return .rebalanceInProgress
  }

  /// Administrators remove members of either protocol this way.
  package mutating func leave(_ id: String, instance: String?) -> KafkaErrorCode {
    guard let found = instance == nil ? id : member(withInstance: instance), members[found] != nil else {
      return .unknownMemberID
    }
    guard id.isEmpty || id == found else { return .fencedInstanceID }
    remove(found)
    return .none
  }

  /// For what lists groups of both kinds.
  package func asClassicGroup(_ topics: GroupTopics) -> ConsumerGroup {
    let members = members.sorted { $0.key < $1.key }.map { id, member in
      var classic = member.asClassicMember(id, protocolName: UniformAssignor.name)
      classic.assignment = ConsumerProtocol.bytes(of: topics.assignment(of: member.assigned.partitions))
      return classic
    }
    return ConsumerGroup(
      generation: header.epoch, protocolType: ConsumerProtocol.type, protocolName: UniformAssignor.name, leader: "",
      members: members)
  }
}

extension AssignedGroup.Member {
  fileprivate init(_ classic: ConsumerGroup.Member, protocolName: String, _ topics: Set<String>) {
    self.init(
      instance: classic.instance, client: classic.client, host: classic.host,
      subscription: AssignedGroup.Subscription(topics: topics), sessionTimeout: classic.sessionTimeout,
      rebalanceTimeout: classic.rebalanceTimeout, classicProtocol: protocolName)
  }

  fileprivate func asClassicMember(_ id: String, protocolName: String) -> ConsumerGroup.Member {
    ConsumerGroup.Member(
      id: id, instance: instance, client: client, host: host, sessionTimeout: sessionTimeout,
      rebalanceTimeout: rebalanceTimeout,
      protocols: [GroupProtocol(protocolName, metadata: ConsumerProtocol.subscription(to: subscription.all))])
  }
}
