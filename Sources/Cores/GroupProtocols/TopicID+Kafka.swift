package import KafkaProtocol
package import ReplicatedState

extension KafkaID {
  package init(_ id: TopicID) { self.init(high: id.high, low: id.low) }
}

extension TopicID {
  package init(_ id: KafkaID) { self.init(high: id.high, low: id.low) }
}
