import Basics

/// Appends records to topics, each exactly once, in batches of which several can be in flight.
///
/// ```swift
/// let producer = client.makeTopicProducer()
/// let order = TopicRecord(key: "customer-7", value: "2 chairs")
/// let acknowledgement = try await producer.send(order, to: "orders")  // waits only while the buffer is full
/// let offset = try await acknowledgement.offset                       // waits until the record is durable
/// try await producer.close()
/// ```
///
/// Records with the same key go to the same partition, which is the one that Kafka's Java client chooses; those without a
/// key go to one partition per batch, in turns. The order of records is kept within each partition. One producer can
/// write to any number of topics.
///
/// Otherwise it works as a ``Producer``: it continues by itself when the leader changes or the connection breaks, and
/// appends nothing twice. If a batch is refused, for example because a record is too large or its topic does not exist,
/// only its own records fail.
public final class TopicProducer: Sendable {
  private let client: ProgLogClient
  private let sender: BatchSender<TopicQueue>

  init(client: ProgLogClient, configuration: ProducerConfiguration) {
    self.client = client
    self.sender = BatchSender(client: client, queue: TopicQueue(configuration))
  }

  /// Queues a record, to be sent after those queued before it for the same partition. Waits while the buffer is full.
  ///
  /// - Parameters:
  ///   - record: what to append.
  ///   - topic: its name.
  ///   - partition: from 0; `nil`: by the record's key. To choose, the producer asks the cluster how many
  ///     partitions the topic has, the first time before it queues the record.
  /// - Returns: a promise of its offset. You can discard it; the record is sent anyway.
  /// - Throws: the error that the producer failed with, ``ProgLogError/closed``, the errors of every call, or
  ///   `CancellationError`; the record is not queued then.
  @discardableResult
  public func send(
    _ record: TopicRecord, to topic: String, partition: Int? = nil
  ) async throws -> TopicAcknowledgement {
    try await self.send(prefixOf: [(record, partition)], to: topic)[0]
  }

  /// The same for several records, as far as the buffer has space. They share batches even without a linger.
  ///
  /// - Parameter records: at least one.
  /// - Returns: a promise for each record that was queued, and at least one.
  package func send(
    prefixOf records: ArraySlice<(record: TopicRecord, partition: Int?)>, to topic: String
  ) async throws -> [TopicAcknowledgement] {
    let count = records.contains { $0.partition == nil } ? try await self.client.partitionCount(of: topic) : 0
    var partitions: [Int] = []
    let acknowledgements = try await self.sender.send(prefixOf: records, bytes: \.record.byteCount) {
      queue, item, now in
      let partition = item.partition ?? item.record.key.map { Partitioner.index(of: $0, among: count) }
      let added = queue.add(item.record, to: topic, partition.map { .partition($0) } ?? .any(of: count), at: now)
      partitions.append(added.partition)
      return (added.batch, added.index, added.wakes)
    }
    return zip(partitions, acknowledgements).map { TopicAcknowledgement(partition: $0, acknowledgement: $1) }
  }

  /// Sends all records queued so far without waiting for more, and waits until they have been answered, successfully or
  /// not.
  ///
  /// - Throws: the error that the producer failed with, or `CancellationError`.
  public func flush() async throws { try await self.sender.flush() }

  /// Accepts no more records, and waits until all queued ones have been answered.
  ///
  /// - Throws: the error that the producer failed with, or `CancellationError`.
  public func close() async throws { try await self.sender.close() }

  /// Sends until it is closed or fails, or the task is cancelled.
  func run() async { await self.sender.run() }

  /// Nothing is sent any more.
  func end() { self.sender.end() }
}

/// The pending answer for a record of a topic.
public struct TopicAcknowledgement: Sendable {
  /// The partition that the record goes to.
  public let partition: Int
  package let acknowledgement: Acknowledgement

  /// The offset of the record in its partition, once it is durable.
  ///
  /// - Throws: ``ProgLogError/outcomeUnknown(records:cause:)`` if the record may or may not be in the partition; any
  ///   other ``ProgLogError`` if it is not; `CancellationError` if the waiting task is cancelled.
  public var offset: UInt64 {
    get async throws { try await self.acknowledgement.offset }
  }
}

extension ProgLogClient {
  /// Creates a producer for topics, which sends for as long as the client runs.
  public func makeTopicProducer(
    _ configuration: ProducerConfiguration = ProducerConfiguration()
  ) -> TopicProducer {
    let producer = TopicProducer(client: self, configuration: configuration)
    if !self.spawn({ await producer.run() }) { producer.end() }
    return producer
  }
}
