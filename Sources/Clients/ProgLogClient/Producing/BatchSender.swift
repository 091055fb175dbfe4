import DequeModule
import GRPCCore
import Synchronization
import Tracing

/// The result of a batch, or of a part of it. Parts complete in order.
struct BatchCompletion: Sendable, Hashable {
  let batch: UInt64
  /// In the batch.
  let records: Range<Int>
  let isLastPart: Bool
  let bytes: Int
  /// The offset of its first record.
  let result: Result<UInt64, ProgLogError>
}

/// A producer's next step after one of its streams ends.
enum AfterStream: Sendable, Hashable {
  /// Another stream is to be begun; at once, or after a pause.
  case goOn(afterPause: Bool)
  /// The producer has ended.
  case failed
}

/// A producer's unsent batches and the messages that carry them: all that ``BatchSender`` needs to know of the log or
/// of topics. A value without clock and I/O.
protocol SendingQueue: Sendable {
  typealias Instant = ContinuousClock.Instant
  /// Names a batch.
  typealias BatchID = UInt64

  /// A batch and all that belongs into its request.
  associatedtype OutgoingBatch: Sendable
  associatedtype Request: Sendable
  associatedtype Response: Sendable

  /// The error that ended the producer.
  var failure: ProgLogError? { get }
  var isClosing: Bool { get }
  /// Nothing is left, and nothing will come.
  var isDone: Bool { get }
  /// Whether a stream is needed.
  var hasWork: Bool { get }
  var inFlightCount: Int { get }
  /// Until when the oldest record is to be acknowledged.
  var deadline: Instant? { get }
  func hasSpace(for bytes: Int) -> Bool

  /// Sends what is being filled without waiting for more.
  ///
  /// - Returns: batches; all that was queued is done when they are.
  mutating func flushAll() -> [BatchID]
  mutating func close()
  /// Ends it because the client ends, unless it has come to its end.
  mutating func abort() -> [BatchCompletion]
  /// Gives up what is too old. Between streams only.
  mutating func expire(at now: Instant) -> [BatchCompletion]
  mutating func nextToSend(at now: Instant) -> SendStep<OutgoingBatch>
  /// Takes in an answer, which is that of the oldest request.
  mutating func take(_ response: Response) throws(ProgLogError) -> BatchCompletion?
  /// Takes in that a stream has ended with `failure`, which is the oldest request's; `nil`: the server has ended it.
  mutating func streamEnded(_ failure: CallFailure?) -> (AfterStream, [BatchCompletion])

  /// - Parameter span: of the batch.
  static func request(for sending: OutgoingBatch, _ span: CallSpan?) -> Request
  /// One call, which lasts until both closures have ended.
  static func stream(
    to node: Node, options: CallOptions, write: @escaping @Sendable (RPCWriter<Request>) async throws -> Void,
    read: @escaping @Sendable (RPCAsyncSequence<Response, any Error>) async throws -> Void
  ) async throws
}

enum SendStep<OutgoingBatch> {
  /// It is taken to be sent.
  case send(OutgoingBatch, batch: UInt64)
  /// Nothing is to be sent, or nothing may be before an answer; at that time more may be.
  case wait(until: ContinuousClock.Instant?)
  /// Nothing will ever be sent.
  case end
}

/// Sends what a queue has to the leader, over one stream after the other, and tells those who wait what became of it.
final class BatchSender<Queue: SendingQueue>: Sendable {
  private struct State {
    var queue: Queue
    var outcomes: [Queue.BatchID: BatchOutcome] = [:]
    /// Each covers a batch from its first record to its last answer.
    var spans: [Queue.BatchID: CallSpan] = [:]
    /// Waiting for space, the first to come first.
    var senders: Deque<(number: UInt64, continuation: CheckedContinuation<Void, Never>)> = []
    var nextSender: UInt64 = 0
  }

  private let client: ProgLogClient
  private let state: Mutex<State>
  /// There may be something to send, or there will never be.
  private let work = ChangeSignal()
  private let ended = ChangeSignal()
  /// Batches, ever.
  private let answered = Atomic<UInt64>(0)

  init(client: ProgLogClient, queue: Queue) {
    self.client = client
    self.state = Mutex(State(queue: queue))
  }

  // MARK: What callers do

  /// Queues as many of the records as the buffer has space for, and at least one. Waits while the buffer is full.
  ///
  /// They are queued at once, so they fill batches even without a linger.
  ///
  /// - Parameters:
  ///   - records: at least one.
  ///   - bytes: returns the size of a record.
  ///   - add: puts one into the queue, and returns its batch, its place there, and whether there is something to do now
  ///     for whoever sends.
  /// - Returns: one acknowledgement for each record that was queued.
  /// - Throws: the error that the producer failed with, ``ProgLogError/closed``, or `CancellationError`; no record is
  ///   queued then.
  func send<Item: Sendable>(
    prefixOf records: ArraySlice<Item>, bytes: (Item) -> Int,
    _ add: (inout Queue, Item, Queue.Instant) -> (batch: Queue.BatchID, index: Int, wakes: Bool)
  ) async throws -> [Acknowledgement] {
    while true {
      let (acknowledgements, wakes) = try self.state.withLock { state throws -> ([Acknowledgement], Bool) in
        if let failure = state.queue.failure { throw failure }
        if state.queue.isClosing { throw ProgLogError.closed }
        let now = ContinuousClock.now
        var acknowledgements: [Acknowledgement] = []
        var wakes = false
        for record in records {
          guard state.queue.hasSpace(for: bytes(record)) else { break }
          let added = add(&state.queue, record, now)
          let outcome = state.outcomes[added.batch] ?? self.begin(added.batch, in: &state)
          acknowledgements.append(Acknowledgement(batch: outcome, index: added.index))
          wakes = wakes || added.wakes
        }
        return (acknowledgements, wakes)
      }
      if wakes { self.work.bump() }
      if !acknowledgements.isEmpty { return acknowledgements }
      guard !Task.isCancelled else {
        self.passOn()
        throw CancellationError()
      }
      await self.waitForSpace(bytes(records[records.startIndex]))
    }
  }

  private func begin(_ batch: Queue.BatchID, in state: inout State) -> BatchOutcome {
    let outcome = BatchOutcome()
    state.outcomes[batch] = outcome
    if let tracer = self.client.configuration.tracer {
      let span = tracer.startAnySpan("send", context: .current ?? .topLevel, ofKind: .producer)
      state.spans[batch] = CallSpan(span: span, tracer: tracer)
    }
    return outcome
  }

  /// Lets the next one look for space, for this one may have been woken and does not take it.
  private func passOn() {
    self.state.withLock { $0.senders.popFirst() }?.continuation.resume()
  }

  private func waitForSpace(_ bytes: Int) async {
    let number = self.state.withLock { state in
      state.nextSender += 1
      return state.nextSender
    }
    await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let isNeedless = self.state.withLock { state in
          let isOver = state.queue.failure != nil || state.queue.isClosing || Task.isCancelled
          if isOver || state.queue.hasSpace(for: bytes) { return true }
          state.senders.append((number, continuation))
          return false
        }
        if isNeedless { continuation.resume() }
      }
    } onCancel: {
      let sender = self.state.withLock { state in
        state.senders.firstIndex { $0.number == number }.map { state.senders.remove(at: $0) }
      }
      sender?.continuation.resume()
    }
  }

  /// Sends the last batch without waiting for more records, and waits until all records queued so far have been
  /// answered, successfully or not.
  ///
  /// - Throws: the error that the producer failed with, or `CancellationError`.
  public func flush() async throws {
    let last = self.state.withLock { state in state.queue.flushAll().compactMap { state.outcomes[$0] } }
    self.work.bump()
    for outcome in last { await outcome.wait() }
    try Task.checkCancellation()
    if let failure = self.state.withLock({ $0.queue.failure }) { throw failure }
  }

  /// Accepts no more records, and waits until all queued ones have been answered.
  ///
  /// - Throws: the error that the producer failed with, or `CancellationError`.
  public func close() async throws {
    let senders = self.state.withLock { state in
      state.queue.close()
      defer { state.senders = [] }
      return state.senders
    }
    for sender in senders { sender.continuation.resume() }
    self.work.bump()
    await self.ended.wait(past: 0)
    try Task.checkCancellation()
    if let failure = self.state.withLock({ $0.queue.failure }) { throw failure }
  }

  // MARK: What it does

  /// Sends until it is closed or fails, or the task is cancelled.
  func run() async {
    let configuration = self.client.configuration
    var pauses = 0
    var silences = 0
    while !Task.isCancelled {
      let seen = self.work.count
      let (isOver, hasWork) = self.state.withLock { ($0.queue.isDone || $0.queue.failure != nil, $0.queue.hasWork) }
      if isOver { break }
      guard hasWork else {
        await self.work.wait(past: seen)
        continue
      }
      let answered = self.answered.load(ordering: .relaxed)
      let (after, wasSilent) = await self.oneStream(
        answerTimeout: configuration.attemptTimeout * (1 << min(silences, 4)))
      silences = wasSilent ? silences + 1 : 0
      if self.answered.load(ordering: .relaxed) != answered { (pauses, silences) = (0, 0) }
      guard case .goOn(afterPause: true) = after else { continue }
      pauses += 1
      try? await Task.sleep(for: configuration.backOff.pause(after: pauses))
    }
    self.end()
  }

  /// Nothing is sent any more.
  func end() {
    self.settle { $0.abort() }
    self.ended.bump()
  }

  /// - Parameter answerTimeout: how long to wait for an answer; longer after a stream on which none came, for what takes longer
  ///   would else be begun again for ever.
  private func oneStream(answerTimeout: Duration) async -> (AfterStream, wasSilent: Bool) {
    do {
      let deadline = self.state.withLock { $0.queue.deadline } ?? .now
      let node = try await self.client.cluster.node(
        for: .leader, since: .now, until: max(deadline, .now + self.client.configuration.backOff.initial))
      return await self.stream(to: node, answerTimeout: answerTimeout)
    } catch is CancellationError {
      return (.goOn(afterPause: false), false)
    } catch let error as ProgLogError where error.isOfUnexpectedCluster {
      // The cluster was replaced, so no further stream can do better.
      return (self.streamEnded(CallFailure(kind: .final, error: error, leavesOutcomeUnknown: false)), false)
    } catch {
      let failure = CallFailure(
        error, address: self.client.configuration.seeds[0], tls: nil, wasOpened: false, requested: nil, timeout: .zero)
      return (self.streamEnded(failure), false)
    }
  }

  private func stream(
    to node: Node, answerTimeout: Duration
  ) async -> (AfterStream, wasSilent: Bool) {
    let answered = self.answered.load(ordering: .relaxed)
    let watch = ProgressWatch(timeout: answerTimeout, on: node.link)
    do {
      try await self.client.attempt(at: node, requested: nil, timeout: answerTimeout) {
        try await watch.guarding {
          // Until the stream is there, too, the server is to do something.
          watch.expectAnswer()
          try await Queue.stream(to: node, options: self.client.callOptions) { writer in
            watch.relax()
            while let request = await self.nextRequest() {
              if self.state.withLock({ $0.queue.inFlightCount }) == 1 { watch.expectAnswer() }
              try await writer.write(request)
              // The stream ends once its batches are answered, and the next one goes straight.
              if node.isDetour, self.client.cluster.canReachLeader() { break }
            }
          } read: { answers in
            for try await answer in answers {
              let left = try self.take(answer)
              if left > 0 { watch.expectAnswer() } else { watch.relax() }
            }
          }
        } beside: {
          let delay = self.client.configuration.suspicionDelay
          try await self.client.cluster.awaitHang(of: node, .leader) { watch.hasWaited(delay) }
          throw ProgressWatch.TimedOut()
        }
      }
      return (self.streamEnded(nil), false)
    } catch let failure as CallFailure {
      // One that has answered before it failed counts as one that fails for the first time.
      if self.answered.load(ordering: .relaxed) != answered { self.client.cluster.succeeded(node) }
      let canGoOn = self.client.cluster.failed(node, failure.kind)
      let after = self.streamEnded(failure)
      if canGoOn, case .goOn = after { return (.goOn(afterPause: false), false) }
      return (after, failure.kind == .silent)
    } catch {
      return (self.streamEnded(nil), false)
    }
  }

  /// Waits until there is something; `nil`: there will not be.
  private func nextRequest() async -> Queue.Request? {
    while !Task.isCancelled {
      let seen = self.work.count
      switch self.state.withLock({ $0.queue.nextToSend(at: .now) }) {
      case .send(let sending, let batch):
        return Queue.request(for: sending, self.state.withLock { $0.spans[batch] })
      case .wait(let until): await self.work.wait(past: seen, until: until)
      case .end: return nil
      }
    }
    return nil
  }

  /// - Returns: how many batches still wait for their answers.
  private func take(_ answer: Queue.Response) throws -> Int {
    try self.settle { queue throws(ProgLogError) in try queue.take(answer).map { [$0] } ?? [] }
    self.answered.add(1, ordering: .relaxed)
    self.work.bump()
    return self.state.withLock { $0.queue.inFlightCount }
  }

  private func streamEnded(_ failure: CallFailure?) -> AfterStream {
    var after = AfterStream.failed
    self.settle { queue in
      let (next, completions) = queue.streamEnded(failure)
      after = next
      return completions + queue.expire(at: .now)
    }
    return after
  }

  /// Tells those who wait what has become of their batches, and lets in who waits for space.
  private func settle<Failure>(_ step: (inout Queue) throws(Failure) -> [BatchCompletion]) throws(Failure) {
    let (outcomes, senders) = try self.state.withLock { state throws(Failure) in
      let completions = try step(&state.queue)
      let outcomes = completions.map { completion in
        let outcome = state.outcomes[completion.batch]
        if completion.isLastPart { state.outcomes[completion.batch] = nil }
        state.spans[completion.batch]?.took(completion)
        if completion.isLastPart { state.spans.removeValue(forKey: completion.batch)?.span.end() }
        return (outcome, completion)
      }
      var freed = completions.reduce(0) { $0 + $1.bytes }
      let isOver = state.queue.failure != nil
      var senders: [CheckedContinuation<Void, Never>] = []
      // One for each record that may fit: they look for themselves, and the next batch lets in the others.
      while freed > 0 || isOver, let sender = state.senders.popFirst() {
        senders.append(sender.continuation)
        freed -= ProducerQueue.recordOverheadBytes
      }
      return (outcomes, senders)
    }
    for (outcome, completion) in outcomes {
      outcome?.settle(completion.records, completion.result, isLast: completion.isLastPart)
    }
    for sender in senders { sender.resume() }
  }
}

extension CallSpan {
  /// Records the outcome of a batch, or of a part of it.
  fileprivate func took(_ completion: BatchCompletion) {
    switch completion.result {
    case .success(let offset):
      self.span.updateAttributes { attributes in
        attributes["proglog.offset"] = Int64(clamping: offset)
        attributes["proglog.records"] = completion.records.count
      }
    case .failure(let error): self.span.setStatus(SpanStatus(code: .error, message: "\(error)"))
    }
  }
}
