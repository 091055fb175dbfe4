import Authorization
import Broker
import LogFormat
import ReplicaInterface

/// Appends at any member, as `curl` does behind a load balancer. It has no timeout, so a call that hangs keeps the run from ending.
final class BalancedProducer {
  /// No ACL names this user.
  private static let stranger = "stranger"

  private let context: ClientContext
  private let client: KafkaClient
  private let wait: WaitChecker

  init(_ context: ClientContext) {
    self.context = context
    client = KafkaClient("balanced", context)
    wait = WaitChecker(of: "a forwarded call", context.reporter)
  }

  func start() {
    guard !context.isFinishing || wait.isWaiting else { return client.close() }
    wait.begin()
    let node = context.pick(context.world.bootstrapServers)
    let user = context.world.checksAccess && context.oneIn(4) ? Self.stranger : nil
    let partition = PartitionKey(.orders, 0)
    let records = context.makeRecords(for: partition, count: 1)
    let name = PartitionName(topic: partition.topic, index: Int(partition.index))
    let request = ConditionalAppend(parts: [.init(name, expectedEnd: nil, records: records.map(\.encoded))])
    client.lastEvent = "sends \(records) to \(node)"
    client.note(client.lastEvent)
    context.world.callAnyMember(node, as: user) { broker, caller, answer in
      broker.conditionalAppender.append(request, by: caller, completion: answer)
    } completion: { [self] (result: Result<[Offset], BrokerError>?) in
      if result != nil { wait.end() }
      conclude(records, of: user, result)
      context.pause(then: start)
    }
  }

  private func conclude(_ records: [SentRecord], of user: String?, _ result: Result<[Offset], BrokerError>?) {
    let check = "a call has its caller's rights"
    switch result {
    case .success(let offsets):
      context.reporter.require(user == nil, check, "\(Self.stranger) has appended \(records)")
      context.records.acknowledged(records, at: Int64(offsets[0].rawValue))
    case nil, .failure(.notWritten(.leadershipLost)): break
    case .failure(.denied(let denial)):
      context.reporter.require(denial.subject.text == user, check, "\(user ?? "an administrator") is told: \(denial)")
      context.records.refused(records)
    case .failure(.notWritten), .failure(.unconfirmed): context.records.refused(records)
    case .failure(let error): context.reporter.fail("only documented errors", "\(client.name): \(error)")
    }
  }
}
