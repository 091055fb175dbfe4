/// Partitions of a topic, which most messages list by its name: what is asked of each, or what came of it.
package struct TopicPartitions<Partition: Fields & Hashable>: Fields, Hashable {
  package var name = ""
  package var partitions: [Partition] = []

  package init() {}

  package init(name: String, partitions: [Partition]) { (self.name, self.partitions) = (name, partitions) }

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&name)
    try coder.code(&partitions)
    try coder.checkTopic(named: name, partitionCount: partitions.count)
  }

  /// Maps each partition to its result, keeping the order.
  package func map<Result: Fields & Hashable>(_ result: (Partition) -> Result) -> TopicPartitions<Result> {
    TopicPartitions<Result>(name: name, partitions: partitions.map(result))
  }
}

/// The result for one partition, in responses that give only an error code.
package struct PartitionOutcome: Fields, Hashable {
  package var index: Int32 = 0
  package var error = KafkaErrorCode.none

  package init() {}
  package init(_ index: Int32, _ error: KafkaErrorCode) { (self.index, self.error) = (index, error) }

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&index)
    try error.code(with: &coder)
  }
}

extension [TopicPartitions<PartitionOutcome>] {
  /// With that error for each partition that has none of its own.
  package func failing(with error: KafkaErrorCode) -> Self {
    map { $0.map { $0.error == .none ? PartitionOutcome($0.index, error) : $0 } }
  }
}
