import NIOCore

/// One instance of a transactional producer. A later epoch fences all earlier ones.
package struct ProducerEpoch: Hashable, Sendable {
  package var id: Int64
  package var epoch: Int16

  package init(id: Int64, epoch: Int16) {
    self.id = id
    self.epoch = epoch
  }
}

/// Ends a producer's transaction in a partition. It takes one offset, and clients hide it from their users.
package struct TransactionMarker: Hashable, Sendable {
  package var producer: ProducerEpoch
  package var commits: Bool

  package init(producer: ProducerEpoch, commits: Bool) {
    self.producer = producer
    self.commits = commits
  }
}

/// Kafka's control batch has one record. Its key is an i16 version and an i16 type; its value is an i16 version and the i32 epoch of the
/// coordinator, which only Kafka's brokers read.
extension TopicBatch {
  private static let abortType: Int16 = 0
  private static let commitType: Int16 = 1

  package init(_ marker: TransactionMarker, timestamp: Timestamp) {
    var (key, value) = (ByteBuffer(), ByteBuffer())
    key.writeMultipleIntegers(Int16(0), marker.commits ? Self.commitType : Self.abortType)
    value.writeMultipleIntegers(Int16(0), Int32(0))
    var builder = Builder(producer: TopicProducer(id: marker.producer.id, epoch: marker.producer.epoch, sequence: 0))
    builder.append(key: key, value: value, timestamp: timestamp)
    var bytes = builder.finish().buffer
    bytes.setInteger(TopicBatchLayout.noSequence, at: TopicBatchLayout.sequence)
    self = TopicBatch(wellFormed: bytes).adding([.transactional, .control])
  }

  /// The same records as part of their producer's transaction.
  package var transactional: TopicBatch { adding(.transactional) }

  package var outsideTransaction: TopicBatch { isTransactional ? with(attributes.subtracting(.transactional)) : self }

  private func adding(_ more: TopicBatchAttributes) -> TopicBatch { with(attributes.union(more)) }

  private func with(_ attributes: TopicBatchAttributes) -> TopicBatch {
    var bytes = buffer.slice()
    bytes.setInteger(attributes.rawValue, at: TopicBatchLayout.attributes)
    Self.seal(&bytes)
    return TopicBatch(wellFormed: bytes)
  }

  /// nil for a batch of ordinary records.
  package var marker: TransactionMarker? {
    guard isControl, var records = try? records, var key = records.next()?.record.key,
      let (_, type) = key.readMultipleIntegers(as: (Int16, Int16).self)
    else { return nil }
    let producer = ProducerEpoch(
      id: field(at: TopicBatchLayout.producerID), epoch: field(at: TopicBatchLayout.producerEpoch))
    return TransactionMarker(producer: producer, commits: type == Self.commitType)
  }
}
