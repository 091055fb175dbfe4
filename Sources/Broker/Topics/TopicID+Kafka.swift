package import KafkaProtocol
import LogFormat
package import ReplicatedState

extension KafkaID {
  package init(_ id: TopicID) { self.init(high: id.high, low: id.low) }
}

extension TopicID {
  package init(_ id: KafkaID) { self.init(high: id.high, low: id.low) }
}

extension TopicSettings {
  /// How many replicas clients are told of at most; nil: all members.
  package var listedReplicas: Int? {
    get { replicationFactor.map { Int(clamping: $0) } }
    set { replicationFactor = newValue.map { UInt64(clamping: $0) } }
  }
}
