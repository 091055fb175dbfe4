import Broker
import CommitLog
import NIOCore
import RPCServer
import ReplicaInterface
import Telemetry
import Tracing

enum ConsumeCallKind {
  /// Consume, which is answered once.
  case unary
  /// ConsumeStream.
  case stream
}

/// One call that reads: Consume, which is answered once, or ConsumeStream, which goes on for as long as its client stays. It
/// reads only while its client keeps up.
///
/// What the log has in memory is answered in the same turn of the event loop.
final class ConsumeCall<Buffer: ConsumeBuffering> {
  /// A tenth of what is left before the deadline, but not more than this, is kept for the answer's way back.
  private static var answerTime: TimeAmount { .milliseconds(100) }

  private let call: RPCCall
  private let kind: ConsumeCallKind
  private let session: ReadSession
  private var buffer: Buffer
  /// A batch is being decompressed, or the client is over a limit.
  private var isPaused = false

  /// The call's callbacks keep the object, so that it lives as long as the call.
  ///
  /// - Parameter wait: of a call that is answered once, at the end of the partition; nil: not at all.
  static func start(
    _ kind: ConsumeCallKind, _ call: RPCCall, on partition: Partition, of topic: String, into buffer: Buffer,
    wait: TimeAmount?, gate: Gate, tracer: SpanTracer?
  ) {
    let atEnd = kind == .stream ? .tail : ReadCursor.AtEnd(waitingFor: wait.map { fitting($0, in: call) })
    let session: ReadSession
    do throws(BrokerError) {
      session = try ReadSession(partition, of: topic, atEnd: atEnd, for: call.caller, gate: gate)
    } catch { return call.finish(RPCStatus(error)) }
    if let tracer {
      session.traceRead = {
        kind == .stream
          ? tracer.followPart("read", of: call)
          : call.trace.flatMap { tracer.follow("read", below: $0, kind: .internal) }
      }
    }
    ConsumeCall(kind, call, session, buffer).start(mayWait: atEnd != .fail)
  }

  private static func fitting(_ wait: TimeAmount, in call: RPCCall) -> TimeAmount {
    guard let deadline = call.deadline else { return wait }
    let left = deadline - .now()
    return min(wait, left - min(answerTime, .nanoseconds(left.nanoseconds / 10)))
  }

  private init(_ kind: ConsumeCallKind, _ call: RPCCall, _ session: ReadSession, _ buffer: Buffer) {
    self.kind = kind
    self.call = call
    self.session = session
    self.buffer = buffer
  }

  private func start(mayWait: Bool) {
    if mayWait { call.onCancel = { _ in self.session.stopWaiting() } }
    if kind == .stream {
      call.onWritabilityChange = { self.advance() }
      call.onDrain = {
        self.session.stopWaiting()
        self.call.finish(RPCStatus(.unavailable, "the server is shutting down; continue at another one"))
      }
    } else if mayWait {
      call.onDrain = { if self.session.stopWaiting() { self.answerEmpty() } }
    }
    advance()
  }

  /// Goes on until something has to be waited for: the client, the disk, or a record.
  private func advance() {
    while !call.isEnded, call.isWritable, !isPaused, !session.isPending {
      do {
        switch try buffer.prepare() {
        case .nothing: answer()
        case .batches: findBatches()
        case .decompression(let batch): decompress(batch)
        }
      } catch {
        call.finish(RPCStatus(.unreadable(buffer.next, error)))
      }
    }
  }

  private func findBatches() {
    let bytes = buffer.bytesToRead(forStream: kind == .stream)
    switch session.poll(from: buffer.next, maximumBytes: bytes, wake: { self.advance() }) {
    case .batches(let batches): buffer.add(batches)
    case .timedOut: answerEmpty()
    case .failed(let error): call.finish(RPCStatus(error))
    case nil: break
    }
  }

  private func decompress(_ batch: StoredRecords) {
    isPaused = true
    session.partition.open(batch).assumeIsolated().whenComplete { [self] result in
      isPaused = false
      guard !call.isEnded else { return }
      switch result {
      case .success(let records):
        buffer.addDecompressed(records)
        advance()
      case .failure(let error): call.finish(RPCStatus(.unreadable(buffer.next, error)))
      }
    }
  }

  private func answer() {
    var (records, bytes) = (0, 0)
    call.send(capacity: buffer.answerCapacity) {
      records = buffer.writeAnswer(to: &$0)
      buffer.writeOffsets(of: session.partition, to: &$0)
      bytes = $0.readableBytes
    }
    let wait = session.meter.charge(records: records, bytes: bytes)
    guard wait > .zero else { return kind == .unary ? call.finish(.ok) : () }
    // Nothing is read until what was sent is within the limits.
    isPaused = true
    call.eventLoop.assumeIsolated().scheduleTask(in: wait) { [self] in
      isPaused = false
      guard !call.isEnded else { return }
      if kind == .unary { call.finish(.ok) } else { advance() }
    }
  }

  private func answerEmpty() {
    guard !call.isEnded else { return }
    call.send(capacity: LogMessages.maximumOverheadBytes) { buffer.writeOffsets(of: session.partition, to: &$0) }
    call.finish(.ok)
  }
}
