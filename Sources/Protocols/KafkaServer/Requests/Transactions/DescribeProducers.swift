import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func describeProducers(_ request: DescribeProducersRequest, _ call: KafkaCall) {
    broker.transactions.inspectProducers(for: call.caller) { rows, snapshot in
      call.answer(DescribeProducersRequest.self, rows: rows + request.topics.partitionCount(), from: snapshot) {
        var producers = $0
        let topics = request.topics.map { topic in
          topic.map { index in
            var result = DescribeProducersRequest.PartitionResult.with { $0.index = index.value }
            do throws(BrokerError) {
              let found = try producers.take(of: PartitionName(topic: topic.name, index: Int(index.value)))
              result.producers = found.map { producer in
                .with {
                  ($0.id, $0.epoch) = (producer.last.id, Int32(producer.last.epoch))
                  $0.lastSequence = producer.last.sequence
                  if let first = producer.transactionStart { $0.transactionStart = Int64(first.rawValue) }
                }
              }
            } catch { result.refuse(Self.failure(error, ofPartition: index.value)) }
            return result
          }
        }
        return .with { $0.topics = topics }
      }
    }
  }

  private static func failure(_ error: BrokerError, ofPartition index: Int32) -> KafkaFailure {
    if case .invalidName(let error) = error { return KafkaFailure(.invalidTopic, error.description) }
    return KafkaFailure(error, ofPartition: index)
  }
}
