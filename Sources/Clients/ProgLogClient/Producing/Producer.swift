import GRPCCore
import ProgLogAPI

/// Appends records in order, each exactly once, in batches of which several can be in flight.
///
/// ```swift
/// let producer = client.makeProducer()
/// let acknowledgement = try await producer.send(value)  // waits only while the buffer is full
/// let offset = try await acknowledgement.offset         // waits until the record is durable
/// try await producer.close()
/// ```
///
/// The producer continues by itself when the leader changes or the connection breaks: unanswered records are sent again
/// under the same number, so that the servers recognize them. If a batch is refused, for example because a record is
/// too large, only its own records fail; later ones are still appended. If the servers' numbering no longer matches,
/// the producer fails with ``ProgLogError/producerFailed(_:)``, which says how many records have an unknown outcome.
public final class Producer: Sendable {
  private let sender: BatchSender<ProducerQueue>

  init(client: ProgLogClient, configuration: ProducerConfiguration) {
    self.sender = BatchSender(client: client, queue: ProducerQueue(configuration))
  }

  /// Queues a record, to be sent after those queued before it. Waits while the buffer is full.
  ///
  /// - Returns: a promise of its offset. You can discard it; the record is sent anyway.
  /// - Throws: the error that the producer failed with, ``ProgLogError/closed``, or `CancellationError`; the record is
  ///   not queued then.
  @discardableResult
  public func send(_ value: [UInt8]) async throws -> Acknowledgement {
    try await self.send(prefixOf: [value])[0]
  }

  /// The same for several records, as far as the buffer has space. They share batches even without a linger.
  ///
  /// - Parameter values: at least one.
  /// - Returns: a promise for each record that was queued, and at least one.
  package func send(prefixOf values: ArraySlice<[UInt8]>) async throws -> [Acknowledgement] {
    try await self.sender.send(prefixOf: values, bytes: \.count) { queue, value, now in queue.add(value, at: now) }
  }

  /// Sends the last batch without waiting for more records, and waits until all records queued so far have been
  /// answered, successfully or not.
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

extension ProgLogClient {
  /// Creates a producer, which sends for as long as the client runs.
  public func makeProducer(_ configuration: ProducerConfiguration = ProducerConfiguration()) -> Producer {
    let producer = Producer(client: self, configuration: configuration)
    if !self.spawn({ await producer.run() }) { producer.end() }
    return producer
  }
}

extension ProducerQueue: SendingQueue {
  mutating func flushAll() -> [BatchID] { self.flush().map { [$0] } ?? [] }

  mutating func nextToSend(at now: Instant) -> SendStep<(batch: Batch, producer: ProducerIdentity)> {
    switch self.next(at: now) {
    case .send(let batch, let identity): .send((batch, identity), batch: batch.id)
    case .wait(let until): .wait(until: until)
    case .end: .end
    }
  }

  mutating func take(_ answer: Log_V1_ProduceResponse) throws(ProgLogError) -> BatchCompletion? {
    guard let records = self.recordsDue else { throw .unaskedAnswer }
    return self.acknowledge(offset: try LogAppendRequest.offsets(in: answer, records: records).lowerBound)
  }

  static func request(
    for sending: (batch: Batch, producer: ProducerIdentity), _ span: CallSpan?
  ) -> Log_V1_ProduceRequest {
    var appending = LogAppendRequest(sending.batch.values, by: sending.producer, sequence: sending.batch.sequence ?? 0)
    if let span { appending.tell(of: span) }
    return appending.request
  }

  static func stream(
    to node: Node, options: CallOptions,
    write: @escaping @Sendable (RPCWriter<Log_V1_ProduceRequest>) async throws -> Void,
    read: @escaping @Sendable (RPCAsyncSequence<Log_V1_ProduceResponse, any Error>) async throws -> Void
  ) async throws {
    try await node.log.produceStream(options: options) {
      try await write($0)
    } onResponse: {
      try await read($0.messages)
    }
  }
}

extension ProgLogError {
  static let unaskedAnswer = protocolViolation("it answered more often than it was asked")
}

/// How a ``Producer`` or a ``TopicProducer`` batches and sends records.
public struct ProducerConfiguration: Sendable, Hashable {
  /// Maximum size of the values in a batch, in bytes; a larger value is sent alone. Larger batches gain little.
  public var batchBytes = 64 << 10
  /// Maximum number of records in a batch.
  public var batchRecords = 10_000
  /// How long a batch waits for more records. With zero, records that arrive while others are in flight form the next
  /// batch.
  public var linger: Duration = .zero
  /// Maximum size of the unacknowledged records, in bytes; ``Producer/send(_:)`` waits while they exceed it.
  public var bufferBytes = 32 << 20
  /// How long to try to deliver a record before giving up.
  public var deliveryTimeout: Duration = .seconds(120)

  /// The default limits.
  public init() {}
}
