import Authorization
import CommitLog
import NIOCore
import RPCServer
import Telemetry
import Tracing

/// One call that reads: Consume, which is answered once, or ConsumeStream, which goes on for as long as its client stays. It
/// reads only while its client keeps up, and waits at the end of the log without polling.
///
/// What the log has in memory is answered in the same turn of the event loop.
final class ConsumeCall<Session: ConsumeSession> {
  private let call: RPCCall
  private let topic: String
  private let access: TopicAccess
  private let tracer: SpanTracer?
  /// nil: its client may read as much as it can take.
  private let meter: ConsumeMeter?
  private let kind: ConsumeCallKind
  private var session: Session
  /// A read or a decompression is under way.
  private var isReading = false
  /// The log's end here was not behind what was acknowledged before the call.
  private var hasConfirmedEnd = false
  private var waiter: ReadWaiter?
  private var waitTimer: Scheduled<Void>?

  init(
    _ kind: ConsumeCallKind, _ session: Session, call: RPCCall, topic: String, access: TopicAccess,
    limiter: UsageLimiter?, tracer: SpanTracer?
  ) {
    self.topic = topic
    self.access = access
    meter = limiter.map { ConsumeMeter($0, topic) }
    self.kind = kind
    self.session = session
    self.call = call
    self.tracer = tracer
  }

  /// The call's callbacks keep this object, so that it lives as long as the call.
  func start() {
    // Refuses a client that is already too far over its limit.
    do throws(RPCStatus) { _ = try meter?.charge(0, call) } catch { return call.finish(error) }
    if kind == .stream {
      call.onWritabilityChange = { self.advance() }
      call.onCancel = { _ in self.stopWaiting() }
      call.onDrain = {
        self.stopWaiting()
        self.call.finish(RPCStatus(.unavailable, "the server is shutting down; continue at another one"))
      }
    }
    advance()
  }

  /// Goes on until something has to be waited for: the client, the disk, or a record.
  private func advance() {
    while !call.isEnded, call.isWritable, !isReading, waiter == nil {
      do {
        switch try session.buffer.prepare() {
        case .nothing: answer()
        case .batches: findBatches()
        case .decompression(let batch): decompress(batch)
        }
      } catch {
        call.finish(.readFailure(error, session.next))
      }
    }
  }

  private func answer() {
    var bytes = 0
    call.send(capacity: session.buffer.answerCapacity) {
      session.buffer.writeAnswer(to: &$0)
      session.writeOffsets(to: &$0)
      bytes = $0.readableBytes
    }
    // The answer has been sent, so a charge that is refused means the longest wait.
    guard let wait = meter.map({ (try? $0.charge(bytes, call)) ?? UsageMeter.longestWait }), wait > .zero else {
      return kind == .unary ? call.finish(.ok) : ()
    }
    // Nothing is read until what was sent is within the limits.
    isReading = true
    call.eventLoop.assumeIsolated().scheduleTask(in: wait) {
      self.isReading = false
      guard !self.call.isEnded else { return }
      if self.kind == .unary { self.call.finish(.ok) } else { self.advance() }
    }
  }

  // MARK: Reading

  private func findBatches() {
    if kind == .stream, let refusal = access.withdrawal(of: .consume, on: topic, from: call) {
      return call.finish(refusal)
    }
    guard let extent = session.extent else { return call.finish(.partitionIsGone) }
    let next = session.next
    if extent.contains(next) { return read() }
    switch kind {
    case .stream where next == extent.end:
      // A node that no longer receives entries sends the client elsewhere.
      wait { reason in
        self.waiter = nil
        self.call.finish(RPCStatus(reason))
      }
    case .unary where next == extent.end && session.wait != nil: waitForAWhile()
    case _ where next >= extent.end && !hasConfirmedEnd: confirmEnd()
    default: call.finish(.outOfRange(next, extent))
    }
  }

  /// What is not here may only be on its way from the leader.
  private func confirmEnd() {
    isReading = true
    session.confirmEnd { result in
      self.isReading = false
      guard !self.call.isEnded else { return }
      switch result {
      case .success:
        self.hasConfirmedEnd = true
        self.advance()
      case .failure(let error): self.call.finish(RPCStatus(error))
      }
    }
  }

  private func read() {
    let isStream = kind == .stream
    let span = followRead()
    if let batches = session.readCached(forStream: isStream) {
      span?.end(reading: Session.summary(of: batches), fromMemory: true)
      return session.buffer.add(batches)
    }
    continueWhenDone(session.read(forStream: isStream)) { batches in
      span?.end(reading: Session.summary(of: batches), fromMemory: false)
      if !batches.isEmpty { return self.session.buffer.add(batches) }
      // It was removed meanwhile. What can be read now is looked at again, and has to be something else.
      if self.session.extent?.contains(self.session.next) == true { self.call.finish(.unreadable(self.session.next)) }
    }
  }

  private func followRead() -> RecordedSpan? {
    guard let tracer else { return nil }
    switch kind {
    case .unary: return call.trace.flatMap { tracer.follow("read", below: $0, kind: .internal) }
    case .stream: return tracer.followPart("read", of: call)
    }
  }

  private func decompress(_ batch: Session.Buffer.Batch) {
    continueWhenDone(session.decompress(batch)) { self.session.buffer.addDecompressed($0) }
  }

  private func continueWhenDone<Value: Sendable>(_ work: EventLoopFuture<Value>, _ take: @escaping (Value) -> Void) {
    isReading = true
    work.assumeIsolated().whenComplete { result in
      self.isReading = false
      guard !self.call.isEnded else { return }
      switch result {
      case .success(let value):
        take(value)
        self.advance()
      case .failure(let error): self.call.finish(.readFailure(error, self.session.next))
      }
    }
  }

  // MARK: Waiting

  private func wait(orElse giveUp: ((EndUnconfirmed) -> Void)? = nil) {
    waiter = session.whenReadable(orElse: giveUp) {
      self.stopWaiting()
      self.advance()
    }
  }

  /// A tenth of what is left before the deadline, but not more than this, is kept for the answer's way back.
  private static var answerTime: TimeAmount { .milliseconds(100) }

  private func waitForAWhile() {
    var duration = session.wait ?? .zero
    if let deadline = call.deadline {
      let left = deadline - .now()
      duration = min(duration, left - min(Self.answerTime, .nanoseconds(left.nanoseconds / 10)))
    }
    call.onCancel = { _ in self.stopWaiting() }
    call.onDrain = { self.answerEmpty() }
    waitTimer = call.eventLoop.assumeIsolated().scheduleTask(in: duration) { self.answerEmpty() }
    wait()
  }

  private func answerEmpty() {
    guard !call.isEnded, waiter != nil else { return }
    stopWaiting()
    call.send(capacity: LogMessages.maximumOverheadBytes) { session.writeOffsets(to: &$0) }
    call.finish(.ok)
  }

  private func stopWaiting() {
    waitTimer?.cancel()
    waitTimer = nil
    if let waiter { session.cancel(waiter) }
    waiter = nil
  }
}

/// What a call reads, towards the limits on its topic and its caller.
struct ConsumeMeter {
  private let limiter: UsageLimiter
  private let topic: String

  init(_ limiter: UsageLimiter, _ topic: String) {
    self.limiter = limiter
    self.topic = topic
  }

  /// - Returns: how long to wait until more is read.
  func charge(_ bytes: Int, _ call: RPCCall) throws(RPCStatus) -> TimeAmount {
    try limiter.charge(.consume, bytes: bytes, on: topic, by: call)
  }
}

enum ConsumeCallKind {
  /// Consume, which is answered once.
  case unary
  /// ConsumeStream.
  case stream
}

extension RecordedSpan {
  fileprivate func end(reading read: ReadSummary, fromMemory: Bool) {
    updateAttributes { attributes in
      if let first = read.first { attributes["proglog.offset"] = Int64(first.rawValue) }
      attributes["proglog.batches"] = Int64(read.batches)
      attributes["proglog.bytes"] = Int64(read.bytes)
      attributes["proglog.from_memory"] = fromMemory
    }
    end()
  }
}
