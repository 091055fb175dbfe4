import KafkaProtocol
import NIOCore

/// A member of a group, with the consumer protocol (KIP-848). It reads the partitions that the coordinator gives it, commits before it
/// releases one, and changes its subscription; some leave or vanish, and another member takes over.
final class AssignedConsumer {
  private typealias Request = ConsumerGroupHeartbeatRequest

  private let context: ClientContext
  private let client: KafkaClient
  private let reader: GroupReader
  private let group: String
  /// The instance ID of a static member.
  private let instance: String?
  private let claim: OwnerChecker.Claim
  private let assignor: String?
  private let usesPattern: Bool
  private var epoch = Request.joinEpoch
  /// The topics and partitions last sent to the coordinator. A heartbeat omits them unless they have changed. nil: the
  /// last heartbeat failed.
  private var told: (topics: [WorkloadTopic], partitions: [PartitionKey])?

  private var member: String { client.name }

  init(group: String, instance: String?, _ context: ClientContext) {
    (self.group, self.instance, self.context) = (group, instance, context)
    client = KafkaClient("assigned", context, coordinated: (.group, group))
    reader = GroupReader(group: group, instance: instance, client)
    claim = context.owners.add(client.name, topics: WorkloadTopic.allCases)
    (assignor, usesPattern) = (context.pick([nil, nil, "uniform", "range"]), context.oneIn(4))
    subscribe()
  }

  func start() { heartbeat() }

  private func subscribe() {
    // No pattern matches `log`.
    let topics = WorkloadTopic.allCases.filter { !usesPattern || $0 != .log }
    let leftOut = context.oneIn(3) ? context.pick(topics) : nil
    claim.topics = topics.filter { $0 != leftOut }
  }

  // MARK: Heartbeats

  private func makeRequest(epoch: Int32) -> Request {
    .with { ($0.group, $0.member, $0.instance, $0.epoch) = (group, member, instance, epoch) }
  }

  private func heartbeat() {
    var request = makeRequest(epoch: epoch)
    let (topics, partitions, sentAt) = (claim.topics, claim.partitions, context.world.now)
    if told == nil {
      request.rebalanceTimeoutMilliseconds = Int32(OwnerChecker.rebalanceTimeout.milliseconds)
      request.assignor = assignor
    }
    if told?.topics != topics {
      if usesPattern {
        request.pattern = topics.map(\.rawValue).joined(separator: "|")
      } else {
        request.topics = topics.map { Text($0.rawValue) }
      }
    }
    if told?.partitions != partitions { request.owned = listing(partitions) }
    told = nil
    client.send(request, to: .coordinator) { [self] response in
      guard let response, response.error == .none else { return retry(after: response?.error) }
      (epoch, told) = (response.epoch, (topics, partitions))
      reconcile(with: response.assignment.map(keys) ?? claim.partitions, sentAt: sentAt)
    }
  }

  /// - Parameter error: nil if no answer came.
  private func retry(after error: KafkaErrorCode?) {
    switch error {
    case .unknownMemberID?, .fencedMemberEpoch?, .fencedInstanceID?:
      context.world.cover("a member of the consumer protocol is fenced")
      release(claim.partitions)
      epoch = Request.joinEpoch
    case .unreleasedInstanceID?, nil: break
    case let error?: if !error.isTransient { client.unexpected(error, from: .consumerGroupHeartbeat) }
    }
    client.backOff(then: heartbeat)
  }

  private func listing(_ partitions: [PartitionKey]) -> [Request.Topic] {
    partitions.listing { Number($0.index) }.map { topic in
      .with { ($0.id, $0.partitions) = (context.topicIDs[topic.name] ?? .none, topic.partitions) }
    }
  }

  private func keys(in assignment: [Request.Topic]) -> [PartitionKey] {
    assignment.flatMap { topic in
      let name = context.topicIDs.first { $0.value == topic.id }?.key
      context.reporter.require(name != nil, "responses are well-formed", "\(member) was assigned topic \(topic.id)")
      return topic.partitions.map { PartitionKey(topic: name ?? "", index: $0.value) }
    }
  }

  // MARK: Partitions

  private func reconcile(with assignment: [PartitionKey], sentAt: NIODeadline) {
    let lost = claim.partitions.filter { !assignment.contains($0) }
    if !assignment.isEmpty { context.world.cover("a member of the consumer protocol owns partitions") }
    if assignment != claim.partitions { client.note("is assigned \(assignment) in epoch \(epoch)") }
    for partition in assignment {
      context.groups.assigned(.init(group: group, partition: partition), to: instance ?? member, generation: epoch)
    }
    context.owners.confirm(claim, owning: assignment + lost, isSettled: lost.isEmpty, sentAt: sentAt)
    guard !lost.isEmpty else {
      return reader.take(assignment.filter(context.records.partitions.contains), then: consume)
    }
    commit(reader.moved.filter(lost.contains)) { [self] in
      context.world.cover("a member releases a partition and keeps reading")
      release(lost)
      heartbeat()
    }
  }

  private func release(_ partitions: [PartitionKey]) {
    context.owners.release(partitions, of: claim)
    reader.keep(claim.partitions)
  }

  /// A member that stalls commits after the group has gone on without it.
  private func commit(_ partitions: [PartitionKey], then next: @escaping () -> Void) {
    let stalls = !partitions.isEmpty && !context.isFinishing && context.oneIn(10)
    let delay = stalls ? context.milliseconds(0...Int(OwnerChecker.sessionTimeout.milliseconds) * 3 / 2) : .zero
    context.world.schedule(in: delay) { [self] in reader.commit(partitions, as: member, generation: epoch, then: next) }
  }

  private func consume() {
    guard !context.isFinishing else {
      return context.owners.isWatched ? context.pause(then: heartbeat) : leave(epoch: Request.leaveEpoch)
    }
    reader.fetcher.poll { [self] in commit(reader.moved) { self.context.pause(then: self.goOn) } }
  }

  // MARK: Leaving

  private func goOn() {
    if !context.isFinishing, context.oneIn(12) { subscribe() }
    guard !context.isFinishing, context.oneIn(12) else { return heartbeat() }
    context.startMember(of: group, instance: instance)
    if !context.oneIn(3) { return leave(epoch: instance == nil ? Request.leaveEpoch : Request.pauseEpoch) }
    context.owners.remove(claim)
    client.close()
  }

  private func leave(epoch: Int32) {
    context.owners.remove(claim)
    client.send(makeRequest(epoch: epoch), to: .coordinator) { _ in self.client.close() }
  }
}
