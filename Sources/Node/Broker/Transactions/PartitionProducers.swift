import Authorization
package import LogFormat
import ReplicatedState

/// The idempotent producers that partitions remember. From any thread.
package struct PartitionProducers: Sendable {
  package struct Producer: Sendable {
    /// With the sequence of its last record.
    package let last: TopicProducer
    /// Where its open transaction begins in the partition.
    package let transactionStart: Offset?
  }

  let catalog: CatalogView
  let producers: TopicProducers
  let transactions: TransactionTable?
  let caller: Caller
  let unconfirmed: BrokerError?
  /// Made at the first use, because that visits all producers.
  var remaining: [PartitionNumber: [TopicProducer]]?

  /// By ID. A partition gives them only once: by naming it again and again, a small request could ask for gigabytes.
  package mutating func take(of partition: PartitionName) throws(BrokerError) -> [Producer] {
    if let unconfirmed { throw unconfirmed }
    do throws(TopicNameError) { _ = try TopicName(partition.topic) } catch { throw .invalidName(error) }
    try catalog.gate.permit(.readTopic, on: partition.topic, to: caller)
    guard let number = catalog.table.number(of: partition.index, in: partition.topic) else {
      throw catalog.absence(of: partition.index, in: partition.topic)
    }
    if remaining == nil { remaining = producers.byPartition }
    return (remaining?.removeValue(forKey: number) ?? []).sorted { $0.id < $1.id }.map {
      Producer(last: $0, transactionStart: transactions?.firstOffset(of: $0.id, in: number))
    }
  }
}
