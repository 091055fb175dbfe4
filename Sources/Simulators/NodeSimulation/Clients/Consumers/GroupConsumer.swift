import KafkaProtocol
import NIOCore

/// A member of a group, with the classic protocol. It joins, reads its partitions and commits; some leave or vanish, and another member
/// takes over.
final class GroupConsumer {
  /// A new group waits a second for more members, and again for each one that comes.
  private static let longestWait = TimeAmount.seconds(2)
  private static let assignor = "random"

  private let context: ClientContext
  private let client: KafkaClient
  private let reader: GroupReader
  private let group: String
  /// The instance ID of a static member.
  private let instance: String?
  private let claim: OwnerChecker.Claim
  private var member = ""
  private var generation: Int32 = -1
  /// The ID under which it last joined a group whose coordinator assigns the partitions.
  private var assignedAs: String?

  init(group: String, instance: String?, _ context: ClientContext) {
    (self.group, self.instance, self.context) = (group, instance, context)
    client = KafkaClient("member", context, coordinated: (.group, group))
    reader = GroupReader(group: group, instance: instance, client)
    claim = context.owners.add(client.name, topics: WorkloadTopic.allCases)
  }

  // MARK: Joining

  func start() {
    var request = JoinGroupRequest.with { ($0.group, $0.member, $0.instance) = (group, member, instance) }
    request.sessionTimeoutMilliseconds = Int32(OwnerChecker.sessionTimeout.milliseconds)
    request.rebalanceTimeoutMilliseconds = Int32(OwnerChecker.rebalanceTimeout.milliseconds)
    request.protocolType = "consumer"
    request.protocols = [GroupProtocol(Self.assignor, metadata: ConsumerMessages.subscription)]
    client.send(request, to: .coordinator, wait: Self.longestWait) { [self] response in
      guard let response, response.error == .none || response.error == .memberIDRequired else {
        return rejoin(after: response?.error, .joinGroup)
      }
      (member, generation) = (response.member, response.generation)
      if response.error == .none { sync(response) } else { start() }
    }
  }

  private func sync(_ joined: JoinGroupRequest.Response) {
    var request = SyncGroupRequest.with { ($0.group, $0.member, $0.instance) = (group, member, instance) }
    (request.generation, request.protocolType, request.protocolName) = (
      generation, joined.protocolType, joined.protocolName
    )
    if joined.leader.isEmpty {
      assignedAs = member
    } else if assignedAs == member {
      context.world.cover("a group returns to the classic protocol")
    }
    if joined.leader == member, !joined.skipsAssignment {
      var shares = joined.members.map { _ in [PartitionKey]() }
      for key in context.records.partitions { shares[context.world.random(below: shares.count)].append(key) }
      request.assignments = zip(joined.members, shares).map { .init($0.id, ConsumerMessages.assignment(of: $1)) }
      if joined.members.count > 1 { context.world.cover("a group has several members") }
    }
    let sentAt = context.world.now
    client.send(request, to: .coordinator, wait: Self.longestWait) { [self] response in
      guard let response, response.error == .none else { return rejoin(after: response?.error, .syncGroup) }
      do throws(MalformedFields) { own(try ConsumerMessages.partitions(in: response.assignment), sentAt) } catch {
        context.world.fail("responses are well-formed", "the assignment of \(client.name): \(error)")
      }
    }
  }

  private func own(_ partitions: [PartitionKey], _ sentAt: NIODeadline) {
    if !partitions.isEmpty { context.world.cover("a member of the classic protocol owns partitions") }
    client.note("owns \(partitions) in generation \(generation) as \(member)")
    for partition in partitions {
      // A static member keeps its partitions under a new member ID.
      context.groups.assigned(.init(group: group, partition: partition), to: instance ?? member, generation: generation)
    }
    context.owners.confirm(claim, owning: partitions, sentAt: sentAt)
    reader.take(partitions.filter(context.records.partitions.contains), then: consume)
  }

  /// - Parameter error: nil if no answer came.
  private func rejoin(after error: KafkaErrorCode?, _ api: KafkaAPI) {
    context.owners.release(claim.partitions, of: claim)
    reader.keep([])
    switch error {
    case .unknownMemberID?, .fencedInstanceID?:
      context.world.cover("a member is removed from its group")
      member = ""
    case .rebalanceInProgress?, .illegalGeneration?, nil: break
    case let error?: if !error.isTransient { client.unexpected(error, from: api) }
    }
    client.backOff(then: start)
  }

  // MARK: Consuming

  private func consume() {
    guard !context.isFinishing else { return heartbeat() }
    reader.fetcher.poll { [self] in
      let moved = reader.moved
      // A member that stalls commits after the group has gone on without it.
      let stalls = !moved.isEmpty && !context.isFinishing && context.oneIn(10)
      let delay = stalls ? context.milliseconds(0...Int(OwnerChecker.sessionTimeout.milliseconds) * 3 / 2) : .zero
      context.world.schedule(in: delay) { [self] in
        reader.commit(moved, as: member, generation: generation, then: heartbeat)
      }
    }
  }

  private func heartbeat() {
    var request = HeartbeatRequest.with { ($0.group, $0.member, $0.instance) = (group, member, instance) }
    request.generation = generation
    let sentAt = context.world.now
    client.retry(request, to: .coordinator) { [self] _, error, _ in
      guard error == .none else { return rejoin(after: error, .heartbeat) }
      context.owners.confirm(claim, owning: claim.partitions, sentAt: sentAt)
      if context.isFinishing, !context.owners.isWatched { return leave() }
      guard !context.isFinishing, context.oneIn(12) else { return context.pause(then: consume) }
      context.startMember(of: group, instance: instance)
      if instance == nil, context.oneIn(2) { return leave() }
      context.owners.remove(claim)
      client.close()
    }
  }

  private func leave() {
    context.owners.remove(claim)
    let leaving = LeaveGroupRequest.Member.with { ($0.id, $0.instance) = (member, instance) }
    client.send(LeaveGroupRequest.with { ($0.group, $0.members) = (group, [leaving]) }, to: .coordinator) { _ in
      self.client.close()
    }
  }
}
