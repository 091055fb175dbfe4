/// The queue of a producer for the log.
typealias ProducerQueue = BatchQueue<[UInt8]>

/// An element that can be queued: the value of a record, or a record of a topic.
protocol Batchable: Sendable, Hashable {
  /// Its size, in bytes.
  var byteCount: Int { get }
}

extension [UInt8]: Batchable {
  var byteCount: Int { self.count }
}

/// A producer's unsent and unacknowledged batches, their sequence numbers, and their handling when a stream ends. A
/// value without clock and I/O.
///
/// Batches go to the leader over one stream in their order, with at most five between the oldest that is not acknowledged and
/// the newest, which is what servers remember of a producer. A stream that ends is followed by another one, which begins with
/// the oldest batch again.
struct BatchQueue<Value: Batchable>: Sendable {
  typealias Instant = ContinuousClock.Instant
  typealias Completion = BatchCompletion
  /// Names a batch, in the order in which they were begun.
  typealias BatchID = UInt64

  /// As many as servers remember of a producer (docs/reference/api.md).
  static var maximumInFlight: Int { 5 }
  /// Charged for each record besides its value, so that empty ones are bounded too: what an array of bytes takes.
  static var recordOverheadBytes: Int { 64 }
  /// Left of a server's limit for what a batch has beside its records (docs/internals/formats.md).
  private static var batchOverheadBytes: Int { 128 }

  /// Whether a batch that is to be sent may be in the log already.
  enum Uncertainty: Comparable {
    case none
    /// The stream ended with the refusal of another queue's batch. Servers go no further then, or the batch would be
    /// there.
    case slight
    /// It was sent over a stream that has ended, and not answered.
    case real
  }

  struct Batch: Sendable, Hashable {
    let id: BatchID
    /// The place of its first record in the batch that was begun: one that a server finds too large is sent in parts.
    var firstIndex = 0
    /// It has the last record of the batch that was begun.
    var isLastPart = true
    var values: [Value] = []
    /// The size of the values, including the overhead charged for each.
    var bytes = 0
    /// When the oldest record came.
    let began: Instant
    /// The sequence number of its first record; `nil`: not sent yet.
    var sequence: UInt64?
    var uncertainty = Uncertainty.none
  }

  enum Next: Sendable, Hashable {
    /// It is taken to be sent by that.
    case send(Batch, by: ProducerIdentity)
    /// Nothing is to be sent, or nothing may be before an answer; at that time more may be.
    case wait(until: Instant?)
    /// Nothing will ever be sent.
    case end
  }

  private let configuration: ProducerConfiguration
  /// As configured, or less when the server takes less.
  private var batchBytes: Int
  private(set) var identity: ProducerIdentity
  private var nextID: BatchID
  private var nextSequence: UInt64 = 0
  /// Being filled.
  private var open: Batch?
  /// To be sent, in order; those that were sent before, first.
  private var waiting: ArraySlice<Batch> = []
  /// Sent over the present stream, in order.
  private var inFlight: ArraySlice<Batch> = []
  private(set) var bufferedBytes = 0
  /// The open batch does not wait for more.
  private var isFlushing = false
  private(set) var isClosing = false
  /// The error that ended the producer.
  private(set) var failure: ProgLogError?
  /// The error of the last attempt.
  private var lastError: ProgLogError?

  /// - Parameter firstID: of its batches.
  init(_ configuration: ProducerConfiguration, identity: ProducerIdentity = ProducerIdentity(), firstID: BatchID = 0) {
    self.configuration = configuration
    self.batchBytes = configuration.batchBytes
    self.identity = identity
    self.nextID = firstID
  }

  // MARK: Taking records

  func hasSpace(for bytes: Int) -> Bool {
    self.bufferedBytes == 0 || self.bufferedBytes + bytes + Self.recordOverheadBytes <= self.configuration.bufferBytes
  }

  /// Takes a record in.
  ///
  /// - Returns: its place, and whether there is something to do now for whoever sends.
  mutating func add(_ value: Value, at now: Instant) -> (batch: BatchID, index: Int, wakes: Bool) {
    let valueBytes = value.byteCount
    if let bytes = self.open?.bytes, bytes + valueBytes > self.batchBytes { self.closeBatch() }
    // Taken out, because an array that is held twice would be copied for each record.
    var batch = self.open.take() ?? self.beginBatch(at: now)
    let wasEmpty = batch.values.isEmpty
    batch.values.append(value)
    let charge = valueBytes + Self.recordOverheadBytes
    batch.bytes += charge
    self.bufferedBytes += charge
    self.open = batch
    let place = (batch.id, batch.values.count - 1)
    let isFull = batch.bytes >= self.batchBytes || batch.values.count >= self.configuration.batchRecords
    if isFull { self.closeBatch() }
    return (place.0, place.1, wasEmpty || isFull)
  }

  private mutating func beginBatch(at now: Instant) -> Batch {
    defer { self.nextID += 1 }
    return Batch(id: self.nextID, began: now)
  }

  private mutating func closeBatch() {
    guard let open else { return }
    self.waiting.append(open)
    self.open = nil
    self.isFlushing = false
  }

  /// The batch that is being filled.
  var openBatch: BatchID? { self.open?.id }

  /// The newest batch that is not acknowledged; all before it are done when it is.
  mutating func flush() -> BatchID? {
    self.isFlushing = self.open != nil
    return (self.open ?? self.waiting.last ?? self.inFlight.last)?.id
  }

  mutating func close() {
    self.isClosing = true
  }

  /// Whether a stream is needed.
  var hasWork: Bool { !self.waiting.isEmpty || self.open != nil }
  /// Nothing is left, and nothing will come.
  var isDone: Bool { self.isClosing && !self.hasWork && self.inFlight.isEmpty }
  var inFlightCount: Int { self.inFlight.count }
  /// Until when the oldest record is to be acknowledged.
  var deadline: Instant? {
    (self.inFlight.first ?? self.waiting.first ?? self.open).map { $0.began + self.configuration.deliveryTimeout }
  }

  // MARK: Sending

  mutating func next(at now: Instant) -> Next {
    if self.failure != nil || self.isDone { return .end }
    guard self.inFlight.count < Self.maximumInFlight else { return .wait(until: nil) }
    if self.waiting.isEmpty, let open {
      let due = open.began + self.configuration.linger
      guard self.isFlushing || self.isClosing || due <= now else { return .wait(until: due) }
      self.closeBatch()
    }
    guard var batch = self.waiting.popFirst() else { return .wait(until: nil) }
    if batch.sequence == nil {
      batch.sequence = self.nextSequence
      self.nextSequence += UInt64(batch.values.count)
    }
    self.inFlight.append(batch)
    return .send(batch, by: self.identity)
  }

  /// The number of records in the batch that the next response is for; `nil`: no response is expected.
  var recordsDue: Int? { self.inFlight.first?.values.count }

  /// Takes in an answer, which is that of the oldest.
  mutating func acknowledge(offset: UInt64) -> Completion? {
    guard let batch = self.inFlight.popFirst() else { return nil }
    return self.complete(batch, .success(offset))
  }

  private mutating func complete(_ batch: Batch, _ result: Result<UInt64, ProgLogError>) -> Completion {
    self.bufferedBytes -= batch.bytes
    return Completion(
      batch: batch.id, records: batch.firstIndex..<(batch.firstIndex + batch.values.count),
      isLastPart: batch.isLastPart, bytes: batch.bytes, result: result)
  }

  // MARK: When a stream ends

  /// Takes in that a stream has ended with `failure`, which is the oldest batch's; `nil`: the server has ended it.
  mutating func streamEnded(_ failure: CallFailure?) -> (AfterStream, [Completion]) {
    self.lastError = failure?.error ?? self.lastError
    let sent = self.inFlight.count
    self.waiting = self.inFlight + self.waiting
    self.inFlight = []
    // Whoever is refused before the first batch has left is told so by that batch.
    if failure?.kind == .final { self.closeBatch() }
    guard let failure, let head = self.waiting.first else {
      // It ended well, and yet not all was answered.
      self.mark(sent, .real)
      return (.goOn(afterPause: failure != nil || sent > 0), [])
    }
    let isFinal = failure.kind == .final && !failure.leavesOutcomeUnknown
    switch failure.kind {
    case .sequenceGap where sent > 0 && head.uncertainty < .real:
      // Those before it are acknowledged, so the servers have forgotten this producer.
      self.renumber(from: 0, as: self.identity.next)
      return (.goOn(afterPause: false), [])
    case .final where failure.reason == .producerFenced: return (.failed, self.fail(.fenced))
    case .final where failure.error.isOfUnexpectedCluster && head.uncertainty > .none:
      return (.failed, self.fail(.timedOut))
    case .sequenceGap where sent > 0: return (.failed, self.fail(.sequenceLost))
    case .final where failure.reason == .sequenceTooOld,
      .final where isFinal && head.uncertainty == .real && !failure.isOfMissingPartition:
      self.mark(min(sent, 1), .real)
      return (.failed, self.fail(.sequenceLost))
    case .final where failure.reason == .batchTooLarge && head.values.count > 1:
      let limit = (failure.maximumBytes ?? 0) - Self.batchOverheadBytes
      // Less in any case, or the same would be refused for ever.
      self.shrinkBatches(to: (1..<head.bytes - Self.recordOverheadBytes).contains(limit) ? limit : head.bytes / 2)
      self.renumber(from: head.sequence ?? self.nextSequence, as: self.identity)
      return (.goOn(afterPause: false), [])
    case .final where isFinal:
      // Refused, and so were those behind it, whose numbers come after a gap then.
      self.waiting.removeFirst()
      self.renumber(from: head.sequence ?? self.nextSequence, as: self.identity)
      return (.goOn(afterPause: false), [self.complete(head, .failure(failure.error))])
    case .notLeader, .away, .silent, .stale, .busy, .final, .sequenceGap:
      // A batch is appended once, however often it is sent with the same sequence number. When the oldest was refused,
      // no later one can have been appended, unless the oldest was in the log already.
      self.mark(sent, failure.leavesOutcomeUnknown ? .real : head.uncertainty)
      return (.goOn(afterPause: true), [])
    }
  }

  /// Takes in that a stream has ended with the failure of a batch that is in another queue.
  ///
  /// - Parameter uncertainty: whether the batches of this one that were sent may be in the log.
  mutating func streamEndedElsewhere(_ error: ProgLogError?, _ uncertainty: Uncertainty) {
    self.lastError = error ?? self.lastError
    let sent = self.inFlight.count
    self.waiting = self.inFlight + self.waiting
    self.inFlight = []
    self.mark(sent, uncertainty)
  }

  /// Cuts what is too large for the server into parts that are not, and makes no larger batches from now on.
  private mutating func shrinkBatches(to bytes: Int) {
    self.batchBytes = min(bytes, self.batchBytes)
    self.waiting = self.waiting.flatMap { self.parts(of: $0) }[...]
  }

  private func parts(of batch: Batch) -> [Batch] {
    var parts: [Batch] = []
    for (index, value) in batch.values.enumerated() {
      if parts.isEmpty || parts[parts.count - 1].bytes + value.byteCount > self.batchBytes {
        parts.append(Batch(id: batch.id, firstIndex: batch.firstIndex + index, isLastPart: false, began: batch.began))
      }
      parts[parts.count - 1].values.append(value)
      parts[parts.count - 1].bytes += value.byteCount + Self.recordOverheadBytes
    }
    parts[parts.count - 1].isLastPart = batch.isLastPart
    return parts
  }

  private mutating func mark(_ count: Int, _ uncertainty: Uncertainty) {
    for place in self.waiting.indices.prefix(count) {
      self.waiting[place].uncertainty = max(self.waiting[place].uncertainty, uncertainty)
    }
  }

  private mutating func renumber(from sequence: UInt64, as identity: ProducerIdentity) {
    self.identity = identity
    self.nextSequence = sequence
    for place in self.waiting.indices { self.waiting[place].sequence = nil }
  }

  /// Gives up what is too old. Between streams only.
  mutating func expire(at now: Instant) -> [Completion] {
    precondition(self.inFlight.isEmpty, "batches expire between streams, and \(self.inFlight.count) are in one")
    var completions: [Completion] = []
    if let open, open.began + self.configuration.deliveryTimeout <= now { self.closeBatch() }
    while let head = self.waiting.first, head.began + self.configuration.deliveryTimeout <= now {
      if head.uncertainty > .none { return completions + self.fail(.timedOut) }
      self.waiting.removeFirst()
      if let sequence = head.sequence { self.renumber(from: sequence, as: self.identity) }
      completions.append(self.complete(head, .failure(self.lateness)))
    }
    return completions
  }

  /// The error for a record that could not be sent within the delivery timeout.
  private var lateness: ProgLogError {
    let wait =
      switch self.lastError {
      case .deadlineExceeded(let wait, _)?: wait
      case let error?: "the records to be accepted (\(error.cause))"
      case nil: "a leader to send to"
      }
    return .deadlineExceeded(waitingFor: wait, timeout: self.configuration.deliveryTimeout)
  }

  /// Records that are not acknowledged: whether they may be in the log already, or were not sent.
  var left: (unconfirmed: Int, notSent: Int) {
    let left = self.inFlight + self.waiting + (self.open.map { [$0] } ?? [])
    let all = left.reduce(0) { $0 + $1.values.count }
    let uncertain = left.reduce(0) { $0 + ($1.uncertainty > .none ? $1.values.count : 0) }
    return (uncertain, all - uncertain)
  }

  /// Ends the producer.
  private mutating func fail(_ reason: ProgLogError.ProducerFailure.Reason) -> [Completion] {
    let (uncertain, notSent) = self.left
    let cause = self.lastError?.cause ?? "no server was found"
    let failure = ProgLogError.producerFailed(
      .init(reason: reason, recordsInDoubt: uncertain, recordsNotSent: notSent, cause: cause))
    return self.end(with: failure, uncertainty: .outcomeUnknown(records: uncertain, cause: cause))
  }

  /// Ends it because the client ends, unless it has come to its end.
  mutating func abort() -> [Completion] {
    guard self.failure == nil, !self.isDone else { return [] }
    self.streamEndedElsewhere(nil, .real)
    return self.end(with: .closed, uncertainty: .ofClosedClient(records: self.left.unconfirmed))
  }

  /// Gives up all that is left.
  ///
  /// - Parameter uncertainty: what records fail with that may be in the log.
  mutating func end(with failure: ProgLogError, uncertainty: ProgLogError) -> [Completion] {
    let left = self.waiting + (self.open.map { [$0] } ?? [])
    self.failure = failure
    self.waiting = []
    self.open = nil
    return left.map { self.complete($0, .failure($0.uncertainty > .none ? uncertainty : failure)) }
  }
}

extension ProgLogError {
  static func ofClosedClient(records: Int) -> ProgLogError {
    .outcomeUnknown(records: records, cause: "the client was closed before the answer arrived")
  }
}
