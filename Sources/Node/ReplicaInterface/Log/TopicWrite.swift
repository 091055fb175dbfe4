package import LogFormat
import NIOCore

/// Records for one partition.
package struct TopicWrite: Sendable {
  package enum Contents: Sendable {
    case records([TopicRecord])
    /// As a client of Kafka made it; it goes to the disk as it is.
    case batch(TopicBatch)
  }

  package var partition: PartitionNumber
  package var contents: Contents
  /// The producer, if it numbers its records.
  package var producer: TopicProducer?
  /// The transactional ID, if the batch is part of a transaction.
  package var transactionalID: String?
  /// The authenticated user, for a producer that numbers its records: see ``ProducerShares``.
  package var user: String?

  package init(partition: PartitionNumber, records: [TopicRecord], producer: TopicProducer? = nil, user: String? = nil)
  {
    self.partition = partition
    self.user = user
    contents = .records(records)
    self.producer = producer
  }

  /// - Parameter batch: whose records were checked, if they are compressed.
  package init(partition: PartitionNumber, batch: TopicBatch, transactionalID: String? = nil, user: String? = nil) {
    self.partition = partition
    self.user = user
    self.transactionalID = transactionalID
    contents = .batch(batch)
    producer = batch.producer
  }

  package var count: UInt32 {
    switch contents {
    case .records(let records): UInt32(records.count)
    case .batch(let batch): batch.count
    }
  }
}

extension TopicRecord {
  /// About what a record without headers takes in a batch beside that: lengths, time and offset, of one to five bytes each.
  package static let overheadBytes = 16
}
