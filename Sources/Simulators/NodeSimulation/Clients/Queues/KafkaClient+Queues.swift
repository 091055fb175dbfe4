import Broker
import CommitLog
import NIOCore
import ReplicaInterface

extension KafkaClient {
  typealias BrokerAnswer<Value> = (Result<Value, BrokerError>) -> Void

  /// One attempt at the run's queue, as a handler of gRPC or HTTP makes it.
  ///
  /// - Parameter completion: gets nil if the node is down, or its process ends first.
  func callQueue<Value>(
    at node: String, _ request: @escaping (Broker, QueueHandle, @escaping BrokerAnswer<Value>) -> Void,
    completion: @escaping (Result<Value, BrokerError>?) -> Void
  ) {
    context.world.call(node) { (broker: Broker, caller: Caller, answer: @escaping BrokerAnswer<Value>) in
      broker.queues.open(QueuePlan.name, for: caller) { opened in
        switch opened {
        case .success(let queue): request(broker, queue, answer)
        case .failure(let error): answer(.failure(error))
        }
      }
    } completion: { [self] (result: Result<Value, BrokerError>?) in
      switch result {
      case .success?, .failure(.queue(.lockEnded))?, .failure(.unexpectedEnds)?: resetBackoff()
      case nil: forgetLeader()
      case .failure(let error)?:
        lastEvent = "is told by \(node): \(error)"
        note(lastEvent)
        if case .notWritten(.refused) = error { context.world.cover("queue: a full disk refuses a worker") }
        context.reporter.require(isExpected(error), "only documented errors", "\(name) \(lastEvent)")
        forgetLeader()
      }
      completion(result)
    }
  }

  private func isExpected(_ error: BrokerError) -> Bool {
    switch error {
    case .notWritten, .unconfirmed, .coordinator(.notCoordinator), .coordinator(.loading): true
    case .partitionDeleted, .queue(.noTopics): context.deletesTopics
    // Object storage is away, or a new leader is still fetching merged files.
    case .unreadable(_, let cause?), .timeNotFound(let cause): (cause as? LogError)?.isTemporary == true
    default: false
    }
  }

  /// Asks until a leader has a snapshot with all changes that were acknowledged before.
  func inspectQueues(_ completion: @escaping (QueueSnapshot) -> Void) {
    withLeader { [self] node in
      callQueue(at: node) { (broker: Broker, _: QueueHandle, answer: @escaping BrokerAnswer<QueueSnapshot?>) in
        broker.catalog.logPartition.confirmEnd { confirmed in
          answer(confirmed.map { broker.queues.snapshot() }.mapError { .unconfirmed($0) })
        }
      } completion: { [self] result in
        if case .success(let snapshot?)? = result { return completion(snapshot) }
        backOff { self.inspectQueues(completion) }
      }
    }
  }
}

extension PartitionKey {
  init(_ name: PartitionName) { self.init(topic: name.topic, index: Int32(name.index)) }
}
