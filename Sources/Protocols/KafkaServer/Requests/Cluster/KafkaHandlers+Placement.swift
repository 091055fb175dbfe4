import Authorization
import Broker
import KafkaProtocol

/// Requests about where partitions are. Every member has all of them and one leads them all, so there is nothing to move or to elect.
extension KafkaHandlers {
  /// Why the whole request is refused, as in Kafka. The policy file gives this right by topic, so its users are judged by topic.
  func placementRefusal(_ call: KafkaCall) -> KafkaFailure? {
    broker.gate.hasRightsInFile(call.caller) ? nil : refusal(of: .administerCluster, call)
  }

  /// - Parameter refusal: asked if the partition exists and the caller administers it.
  func administer(
    _ index: Int32, of topic: String, _ call: KafkaCall, unconfirmed: BrokerError?, refusal: () -> KafkaFailure?
  ) -> ExplainedPartition {
    var result = ExplainedPartition.with { $0.index = index }
    do throws(KafkaFailure) {
      _ = try partition(index, of: topic, for: .placeTopic, call, unconfirmed: unconfirmed)
      if let refusal = refusal() { throw refusal }
    } catch { result.refuse(error) }
    return result
  }
}
