import Broker
import GroupProtocols
import KafkaProtocol
import NIOCore

/// After the faults, waits until a group of the consumer protocol is stable, replaces the leader, and checks that nothing has moved.
final class GroupWatcher {
  private struct Picture: Equatable {
    var epoch: Int32
    /// By member, as the members see it.
    var partitions: [String: Set<PartitionKey>]
  }

  private let context: ClientContext
  private let client: KafkaClient
  private let group: String

  init(group: String, _ context: ClientContext) {
    (self.group, self.context) = (group, context)
    client = KafkaClient("watcher", context, coordinated: (.group, group))
  }

  func start() {
    context.owners.isWatched = true
    context.whenFinishing { [self] in
      // A request of a member that has left may still be on its way.
      let arrival = max(context.world.lastArrival, context.world.now) + BrokerConnection.longestRetransmission
      context.world.schedule(in: arrival - context.world.now) { [self] in
        whenStable(since: context.world.now, replaceLeader)
      }
    }
  }

  private func replaceLeader(_ before: Picture) {
    let began = context.world.now
    context.world.replaceLeader()
    // Long enough for an election, and for the new coordinator to look at the topics.
    whenStable(since: began + .milliseconds(600) + NodeSettings.groupTiming.assignmentInterval) { [self] after in
      if !context.owners.mayHaveExpiredMember(since: began) {
        context.world.cover("a stable group gets a new leader")
        context.reporter.require(
          after == before, "a new leader moves nothing", "\(group) was \(before), and is \(after)")
      }
      finish()
    }
  }

  /// Waits until the coordinator and all members agree, and each member has been heard since `time`.
  private func whenStable(since time: NIODeadline, _ next: @escaping (Picture) -> Void) {
    client.retry(ConsumerGroupDescribeRequest.with { $0.groups = [Text(group)] }, to: .coordinator) {
      [self] response, error, _ in
      // It has only members of the classic protocol.
      guard error != .groupNotFound else { return finish() }
      guard error == .none, let found = response.groups.first else {
        return client.unexpected(error, from: .consumerGroupDescribe)
      }
      if let reason = instability(of: found, since: time) {
        client.lastEvent = reason
        return context.world.schedule(in: .milliseconds(100)) { self.whenStable(since: time, next) }
      }
      if Set(found.members.map(\.type)).count > 1 { context.world.cover("a group has members of both protocols") }
      let partitions = context.owners.claims.map { ($0.name, Set($0.partitions)) }
      next(Picture(epoch: found.epoch, partitions: Dictionary(uniqueKeysWithValues: partitions)))
    }
  }

  private func instability(of found: ConsumerGroupDescribeRequest.Group, since time: NIODeadline) -> String? {
    let claims = context.owners.claims
    guard found.state == "Stable" else { return "the group is \(found.state)" }
    guard found.members.contains(where: { $0.type == 1 }) else { return "it has not returned to the classic protocol" }
    guard found.members.map(\.client).sorted() == claims.map(\.name).sorted() else {
      return "the group has \(found.members.map(\.client))"
    }
    guard !context.isAddingPartition else { return "a partition is being added" }
    if let silent = claims.first(where: { $0.heardAt < time }) { return "\(silent.name) has not been heard" }
    for claim in claims {
      let assigned = found.members.first { $0.client == claim.name }?.assignment.topics ?? []
      let keys = assigned.flatMap { topic in topic.partitions.map { PartitionKey(topic: topic.name, index: $0.value) } }
      guard Set(keys) == Set(claim.partitions) else { return "\(claim.name) has not taken its assignment" }
    }
    return context.owners.disagreement(over: context.records.partitions)
  }

  private func finish() {
    context.owners.isWatched = false
    client.close()
  }
}
