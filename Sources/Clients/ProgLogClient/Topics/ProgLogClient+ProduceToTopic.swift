import Basics
import ProgLogAPI

extension ProgLogClient {
  /// Appends one record to a topic, and returns its partition and offset once the record is durable.
  ///
  /// For many records, a ``TopicProducer`` is many times faster.
  ///
  /// - Parameters:
  ///   - record: what to append.
  ///   - topic: its name.
  ///   - partition: from 0; `nil`: by the record's key, as a ``TopicProducer`` does.
  /// - Throws: ``ProgLogError/outcomeUnknown(records:cause:)`` if no answer arrived in time, and the errors of every
  ///   call.
  @discardableResult
  public func produce(
    _ record: TopicRecord, to topic: String, partition: Int? = nil
  ) async throws -> (partition: Int, offset: UInt64) {
    let chosen = if let partition { partition } else { try await self.partition(for: record, in: topic) }
    return (chosen, try await self.produce(records: [record], to: topic, partition: chosen).lowerBound)
  }

  func partition(for record: TopicRecord, in topic: String) async throws -> Int {
    let count = try await self.partitionCount(of: topic)
    return record.key.map { Partitioner.index(of: $0, among: count) } ?? self.catalog.nextTurn() % count
  }

  /// Appends records to a partition as one batch, all of them or none, and returns their offsets once they are durable.
  /// The offsets are consecutive: no other record comes in between.
  ///
  /// - Parameters:
  ///   - records: at least one; by default, logd accepts batches of up to 1 MiB.
  ///   - topic: its name.
  ///   - partition: from 0.
  /// - Throws: ``ProgLogError/outcomeUnknown(records:cause:)`` if no answer arrived in time, and the errors of every
  ///   call.
  @discardableResult
  public func produce(
    records: [TopicRecord], to topic: String, partition: Int
  ) async throws -> Range<UInt64> {
    precondition(!records.isEmpty, "a batch has at least one record")
    let place = TopicPartition(topic: topic, partition: partition)
    return try await self.numbered(records.count, in: place) { producer, sequence in
      let appending = TopicAppendRequest(records, to: place, by: producer, sequence: sequence)
      return try await self.routed(.leader, appends: records.count) { node, options in
        let response = try await node.topics.produce(appending.request, options: options)
        return try TopicAppendRequest.offsets(in: response, records: records.count, partition: partition)
      }
    }
  }
}
