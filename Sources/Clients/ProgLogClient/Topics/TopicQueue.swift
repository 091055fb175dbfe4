import DequeModule
import GRPCCore
import ProgLogAPI

/// The records that a producer of topics has yet to send: a queue for each partition, whose batches share a stream. A
/// value without clock and I/O.
///
/// The partitions are independent of each other: each has its own numbering, and a refusal concerns only its own batch.
/// When the numbering of one of them is lost the producer ends, as one for the log does.
struct TopicQueue: Sendable {
  /// Where a record is to go.
  enum Choice: Sendable, Hashable {
    case partition(Int)
    /// To one of so many. It stays the same until its batch is full or sent; then it is the next one's turn.
    case any(of: Int)
  }

  private struct Lane {
    let place: TopicPartition
    var queue: BatchQueue<TopicRecord>
    /// It is in `ready`.
    var isReady = false
  }

  /// The lane that gets a topic's records without a key, and its batch.
  private struct Turn {
    let lane: Int
    let batch: BatchID
  }

  /// The batches of a lane have names from `lane << batchBits` on.
  private static let batchBits = 40

  private let configuration: ProducerConfiguration
  private let identity: ProducerIdentity
  private let firstTurn: Int
  private var lanes: [Lane] = []
  private var numbers: [TopicPartition: Int] = [:]
  /// Lanes that may have something to send, the one whose turn it is first.
  private var ready: Deque<Int> = []
  /// The lane of each request of the present stream that has no answer yet, in order.
  private var sent: Deque<Int> = []
  private var turns: [String: Turn] = [:]
  private(set) var bufferedBytes = 0
  private(set) var isClosing = false
  private(set) var failure: ProgLogError?

  /// - Parameter firstTurn: whose turn it is first in each topic: producers that begin together should not all begin
  ///   with the same one.
  init(
    _ configuration: ProducerConfiguration, identity: ProducerIdentity = ProducerIdentity(),
    firstTurn: Int = .random(in: 0..<1 << 16)
  ) {
    self.configuration = configuration
    self.identity = identity
    self.firstTurn = firstTurn
  }

  // MARK: Taking records

  /// Takes a record in.
  ///
  /// - Returns: its place, and whether there is something to do now for whoever sends.
  mutating func add(
    _ record: TopicRecord, to topic: String, _ choice: Choice, at now: Instant
  ) -> (partition: Int, batch: BatchID, index: Int, wakes: Bool) {
    let number =
      switch choice {
      case .partition(let partition): self.lane(of: TopicPartition(topic: topic, partition: partition))
      case .any(let count): self.laneInTurn(of: topic, among: count)
      }
    let before = self.lanes[number].queue.bufferedBytes
    let (batch, index, wakes) = self.lanes[number].queue.add(record, at: now)
    self.bufferedBytes += self.lanes[number].queue.bufferedBytes - before
    self.makeReady(number)
    if case .any = choice { self.turns[topic] = Turn(lane: number, batch: batch) }
    return (self.lanes[number].place.partition, batch, index, wakes)
  }

  private mutating func laneInTurn(of topic: String, among count: Int) -> Int {
    var next = self.firstTurn
    if let turn = self.turns[topic] {
      let partition = self.lanes[turn.lane].place.partition
      if self.lanes[turn.lane].queue.openBatch == turn.batch, partition < count { return turn.lane }
      next = partition + 1
    }
    return self.lane(of: TopicPartition(topic: topic, partition: next % count))
  }

  private mutating func lane(of place: TopicPartition) -> Int {
    if let number = self.numbers[place] { return number }
    let number = self.lanes.count
    let queue = BatchQueue<TopicRecord>(
      self.configuration, identity: self.identity, firstID: BatchID(number) << Self.batchBits)
    self.lanes.append(Lane(place: place, queue: queue))
    self.numbers[place] = number
    return number
  }

  private mutating func makeReady(_ number: Int) {
    guard !self.lanes[number].isReady else { return }
    self.lanes[number].isReady = true
    self.ready.append(number)
  }

  /// The lane whose turn it is; it keeps it if it has more.
  private mutating func popReady() -> Int? {
    guard let number = self.ready.popFirst() else { return nil }
    self.lanes[number].isReady = false
    return number
  }
}

extension TopicQueue: SendingQueue {
  func hasSpace(for bytes: Int) -> Bool {
    self.bufferedBytes == 0
      || self.bufferedBytes + bytes + BatchQueue<TopicRecord>.recordOverheadBytes <= self.configuration.bufferBytes
  }

  var hasWork: Bool { self.ready.contains { self.lanes[$0].queue.hasWork } }
  var isDone: Bool { self.isClosing && self.sent.isEmpty && !self.hasWork }
  var inFlightCount: Int { self.sent.count }
  var deadline: Instant? { (self.ready + self.sent).compactMap { self.lanes[$0].queue.deadline }.min() }

  mutating func flushAll() -> [BatchID] {
    Set(self.ready + self.sent).compactMap { self.lanes[$0].queue.flush() }
  }

  mutating func close() {
    self.isClosing = true
    for number in self.lanes.indices { self.lanes[number].queue.close() }
  }

  // MARK: Sending

  mutating func nextToSend(at now: Instant) -> SendStep<OutgoingBatch> {
    if self.failure != nil || self.isDone { return .end }
    var until: Instant?
    for _ in 0..<self.ready.count {
      guard let number = self.popReady() else { break }
      let next = self.lanes[number].queue.next(at: now)
      // Behind the others: each partition gets its turn, however much there is for one of them.
      if self.lanes[number].queue.hasWork { self.makeReady(number) }
      switch next {
      case .send(let batch, let producer):
        self.sent.append(number)
        return .send(OutgoingBatch(place: self.lanes[number].place, batch: batch, producer: producer), batch: batch.id)
      case .wait(let time?): until = min(until ?? time, time)
      case .wait(nil), .end: break
      }
    }
    return .wait(until: until)
  }

  mutating func take(_ answer: Log_V2_ProduceResponse) throws(ProgLogError) -> BatchCompletion? {
    guard let number = self.sent.first, let records = self.lanes[number].queue.recordsDue else { throw .unaskedAnswer }
    let partition = self.lanes[number].place.partition
    let offsets = try TopicAppendRequest.offsets(in: answer, records: records, partition: partition)
    self.sent.removeFirst()
    let completion = self.lanes[number].queue.acknowledge(offset: offsets.lowerBound)
    self.bufferedBytes -= completion?.bytes ?? 0
    return completion
  }

  // MARK: When a stream ends

  mutating func streamEnded(_ failure: CallFailure?) -> (AfterStream, [BatchCompletion]) {
    let sent = self.sent
    self.sent = []
    for number in sent { self.makeReady(number) }
    // Whoever is refused before the first batch has left is told so by the lane whose turn it is.
    let head = sent.first ?? self.ready.first { self.lanes[$0].queue.hasWork }
    for number in self.ready where number != head {
      self.lanes[number].queue.streamEndedElsewhere(failure?.error, Self.uncertainty(behind: failure))
    }
    guard let head else { return (.goOn(afterPause: failure != nil), []) }
    let (after, completions) = self.lanes[head].queue.streamEnded(failure)
    return (after, self.settled(completions, of: head))
  }

  /// Whether batches may be in the log that were sent behind the one that failed.
  private static func uncertainty(behind failure: CallFailure?) -> BatchQueue<TopicRecord>.Uncertainty {
    guard let failure, !failure.leavesOutcomeUnknown else { return .real }
    return switch failure.kind {
    case .stale, .busy, .sequenceGap, .final: .slight
    // Nobody there appends.
    case .notLeader, .away, .silent: .none
    }
  }

  mutating func expire(at now: Instant) -> [BatchCompletion] {
    precondition(self.sent.isEmpty, "batches expire between streams, and \(self.sent.count) are in one")
    var completions: [BatchCompletion] = []
    for number in self.ready where self.failure == nil {
      completions += self.settled(self.lanes[number].queue.expire(at: now), of: number)
    }
    return completions
  }

  mutating func abort() -> [BatchCompletion] {
    guard self.failure == nil, !self.isDone else { return [] }
    for number in self.sent { self.makeReady(number) }
    self.sent = []
    for number in self.ready { self.lanes[number].queue.streamEndedElsewhere(nil, .real) }
    let uncertain = self.ready.reduce(0) { $0 + self.lanes[$1].queue.left.unconfirmed }
    return self.end(with: .closed, uncertainty: .ofClosedClient(records: uncertain))
  }

  /// Takes in what became of a lane's batches. If the lane has failed, so do the others.
  private mutating func settled(_ completions: [BatchCompletion], of number: Int) -> [BatchCompletion] {
    self.bufferedBytes -= completions.reduce(0) { $0 + $1.bytes }
    guard case .producerFailed(let failure) = self.lanes[number].queue.failure else { return completions }
    let others = self.ready.filter { $0 != number }.map { self.lanes[$0].queue.left }
    let total = ProgLogError.ProducerFailure(
      reason: failure.reason, recordsInDoubt: others.reduce(failure.recordsInDoubt) { $0 + $1.unconfirmed },
      recordsNotSent: others.reduce(failure.recordsNotSent) { $0 + $1.notSent }, cause: failure.cause)
    let uncertainty = ProgLogError.outcomeUnknown(records: total.recordsInDoubt, cause: failure.cause)
    // The lane knew only of its own records.
    let own = completions.map { completion in
      switch completion.result {
      case .failure(.producerFailed): completion.with(.failure(.producerFailed(total)))
      case .failure(.outcomeUnknown): completion.with(.failure(uncertainty))
      default: completion
      }
    }
    return own + self.end(with: .producerFailed(total), uncertainty: uncertainty)
  }

  private mutating func end(with failure: ProgLogError, uncertainty: ProgLogError) -> [BatchCompletion] {
    self.failure = failure
    let completions = self.ready.flatMap { self.lanes[$0].queue.end(with: failure, uncertainty: uncertainty) }
    self.bufferedBytes -= completions.reduce(0) { $0 + $1.bytes }
    return completions
  }

  // MARK: Messages

  /// A batch and where it goes.
  struct OutgoingBatch: Sendable, Hashable {
    let place: TopicPartition
    let batch: BatchQueue<TopicRecord>.Batch
    let producer: ProducerIdentity
  }

  static func request(for sending: OutgoingBatch, _ span: CallSpan?) -> Log_V2_ProduceRequest {
    var appending = TopicAppendRequest(
      sending.batch.values, to: sending.place, by: sending.producer, sequence: sending.batch.sequence ?? 0)
    span?.tell(with: &appending.request)
    return appending.request
  }

  static func stream(
    to node: Node, options: CallOptions,
    write: @escaping @Sendable (RPCWriter<Log_V2_ProduceRequest>) async throws -> Void,
    read: @escaping @Sendable (RPCAsyncSequence<Log_V2_ProduceResponse, any Error>) async throws -> Void
  ) async throws {
    try await node.topics.produceStream(options: options) {
      try await write($0)
    } onResponse: {
      try await read($0.messages)
    }
  }
}

extension BatchCompletion {
  fileprivate func with(_ result: Result<UInt64, ProgLogError>) -> BatchCompletion {
    BatchCompletion(
      batch: self.batch, records: self.records, isLastPart: self.isLastPart, bytes: self.bytes, result: result)
  }
}

/// A request that appends records to one partition.
struct TopicAppendRequest: Sendable {
  var request = Log_V2_ProduceRequest()

  init(_ records: [TopicRecord], to place: TopicPartition, by producer: ProducerIdentity, sequence: UInt64) {
    self.request.topic = place.topic
    // A partition that does not fit is one that no topic has, and the server says so.
    self.request.partition = UInt32(clamping: place.partition)
    self.request.records = records.map(\.message)
    self.request.producer.id = producer.id
    self.request.producer.epoch = UInt32(producer.epoch)
    self.request.producer.sequence = UInt32(truncatingIfNeeded: sequence) & UInt32(Int32.max)
  }

  /// - Throws: ``ProgLogError/protocolViolation(_:)``.
  static func offsets(
    in response: Log_V2_ProduceResponse, records: Int, partition: Int
  ) throws(ProgLogError) -> Range<UInt64> {
    guard response.places.count == 1, let place = response.places.first, Int(place.partition) == partition,
      place.count == UInt32(records)
    else {
      let places = response.places.map { "\($0.count) in partition \($0.partition)" }.joined(separator: ", ")
      throw .protocolViolation(
        "it was to append \(records) records to partition \(partition), and answered: "
          + (places.isEmpty ? "none" : places)
      )
    }
    let (end, overflows) = place.offset.addingReportingOverflow(UInt64(records))
    guard !overflows else { throw .protocolViolation("it answered with offset \(place.offset)") }
    return place.offset..<end
  }
}
