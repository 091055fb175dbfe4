import Broker
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

/// Deletes a topic that the queue is using, and undeletes it a little later.
final class TopicHider {
  private typealias Request = (TopicAdmin, Caller, @escaping TopicAdmin.Completion) -> Void

  private let history: QueueHistory
  private let client: KafkaClient
  private let name: TopicName
  private let id: TopicID
  private var context: ClientContext { history.context }

  init?(_ topic: String, _ history: QueueHistory) {
    guard let name = try? TopicName(topic), let id = history.context.topicIDs[topic] else { return nil }
    (self.history, self.name, self.id) = (history, name, TopicID(id))
    client = KafkaClient("hider", history.context)
  }

  /// It calls the broker, because a late copy of Kafka's request would delete the topic again.
  func start() {
    let delete: Request = { [name, id] admin, caller, answer in
      admin.deleteIfPresent(name, id: id, for: caller) { answer($0.map { _ in }) }
    }
    let since = context.world.now
    administer(delete, withinMilliseconds: 0) { [self, name, id] in
      administer({ $0.undelete(name, id: id, as: name, for: $1, completion: $2) }, withinMilliseconds: 400) { [self] in
        context.world.cover("queue: a topic is undeleted")
        history.deletions[name.rawValue] = since...context.world.now
        client.close()
      }
    }
  }

  private func administer(
    _ request: @escaping Request, withinMilliseconds longest: Int,
    then next: @escaping () -> Void
  ) {
    context.world.schedule(in: context.milliseconds(0...longest)) { [self] in
      context.world.call(client.anyNode()) {
        request($0.topicAdmin, $1, $2)
      } completion: { [self] (result: Result<Void, BrokerError>?) in
        client.note("is told \(result.map { "\($0)" } ?? "nothing") of \(name)")
        switch result {
        case .success: next()
        case nil, .failure(.notWritten), .failure(.unconfirmed): administer(request, withinMilliseconds: 50, then: next)
        case .failure(let error): context.reporter.fail("only documented errors", "\(name): \(error)")
        }
      }
    }
  }
}
