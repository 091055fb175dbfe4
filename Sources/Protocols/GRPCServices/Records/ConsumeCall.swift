import Broker
import LogFormat
import NIOCore
import RPCServer
import ReplicaInterface
import ReplicatedState
import Telemetry
import Tracing

enum ConsumeCallKind {
  /// Consume, which is answered once.
  case unary
  /// ConsumeStream.
  case stream
}

/// One call that reads: Consume, which is answered once, or ConsumeStream, which goes on for as long as its client
/// stays. It reads only while its client keeps up.
///
/// Records that the log has in memory are sent in the same turn of the event loop.
final class ConsumeCall<Buffer: ConsumeBufferProtocol> {
  /// After an answer of more bytes than this, it is worth a turn of the event loop to count memory exactly.
  private static var largeAnswerBytes: Int { 64 << 10 }

  private let call: RPCCall
  private let kind: ConsumeCallKind
  private let session: ReadSession
  private let pacer: (any RPCPacer)?
  private var buffer: Buffer
  /// A batch is being decompressed, the client is over a limit, or the event loop has no time.
  private var isPaused = false

  /// The call's callbacks keep the object, so that it lives as long as the call.
  ///
  /// - Parameter wait: of a call that is answered once, at the end of the partition; nil: not at all.
  static func start(
    _ kind: ConsumeCallKind, _ call: RPCCall, on partition: Partition, of topic: String, into buffer: Buffer,
    wait: TimeAmount?, gate: Gate, pacer: (any RPCPacer)?, tracer: SpanTracer?
  ) {
    let atEnd = kind == .stream ? .tail : ReadCursor.AtEnd(waitingFor: wait.map(call.fitting))
    let session: ReadSession
    do throws(BrokerError) {
      session = try ReadSession(partition, of: topic, atEnd: atEnd, for: call.caller, gate: gate) {
        [handle = call.handle] in
        handle.finish(RPCStatus(.memory(MemoryShortage())))
      }
    } catch { return call.finish(RPCStatus(error)) }
    if let tracer {
      session.traceRead = {
        kind == .stream
          ? tracer.followPart("read", of: call)
          : call.trace.flatMap { tracer.follow("read", below: $0, kind: .internal) }
      }
    }
    ConsumeCall(kind, call, session, buffer, pacer).start(mayWait: atEnd != .fail)
  }

  private init(
    _ kind: ConsumeCallKind, _ call: RPCCall, _ session: ReadSession, _ buffer: Buffer, _ pacer: (any RPCPacer)?
  ) {
    self.pacer = pacer
    self.kind = kind
    self.call = call
    self.session = session
    self.buffer = buffer
  }

  private func start(mayWait: Bool) {
    call.onCancel = { _ in self.session.close() }
    if kind == .stream {
      call.sendHeaders { [weak session] in session?.isIdle == true }
      call.onWritabilityChange = {
        if self.call.isWritable { self.session.noteProgress() }
        self.advance()
      }
      call.onDrain = {
        self.session.close()
        self.call.finish(RPCStatus(.unavailable, "the server is shutting down or replacing a connection; call again"))
      }
    } else if mayWait {
      call.onDrain = { if self.session.stopWaiting() { self.answerEmpty() } }
    }
    advance()
  }

  /// Goes on until something has to be waited for: the client, the disk, or a record.
  ///
  /// - Parameter hasTurn: the pacer has called, so one step is taken whatever it says.
  private func advance(hasTurn: Bool = false) {
    var hasTurn = hasTurn
    while !call.isEnded, call.isWritable, !isPaused, !session.isPending {
      if !exchange(&hasTurn, with: false), let pacer, !pacer.hasTime { return wait(for: pacer) }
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

  private func wait(for pacer: any RPCPacer) {
    isPaused = true
    // The queue must not keep the batches of a call that has ended.
    pacer.schedule(for: call.peer) { [weak self] in
      self?.isPaused = false
      self?.advance(hasTurn: true)
    }
  }

  private func findBatches() {
    let bytes = buffer.bytesToRead(forStream: kind == .stream)
    // A stream sends the other records in its next answers.
    let records = kind == .stream ? nil : buffer.limits.records
    switch session.poll(from: buffer.next, maximumBytes: bytes, maximumRecords: records, wake: { self.advance() }) {
    case .batches(let batches): buffer.add(batches)
    case .timedOut: answerEmpty()
    case .failed(let error): call.finish(RPCStatus(error))
    case nil: break
    }
  }

  private func decompress(_ batch: StoredRecords) {
    isPaused = true
    session.window(of: batch, from: buffer.next).assumeIsolated().whenComplete { [self] result in
      isPaused = false
      guard !call.isEnded else { return }
      switch result {
      case .success(let window):
        if let window { buffer.addDecompressed(window) } else { buffer.dropBatches() }
        advance()
      case .failure(let error): call.finish(RPCStatus(BrokerError(reading: buffer.next, error)))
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
    if bytes > Self.largeAnswerBytes {
      // The batches stay counted until then, when a connection on another event loop is about to count the answer.
      call.eventLoop.assumeIsolated().execute { [self] in if buffer.isEmpty { session.releaseBatches() } }
    }
    let wait = session.meter.charge(records: records, bytes: bytes)
    guard wait > .zero else { return kind == .unary ? call.finish(.ok) : () }
    // Nothing is read until what was sent is within the limits.
    isPaused = true
    call.eventLoop.assumeIsolated().scheduleTask(in: wait) { [weak self] in
      // The timer must not keep the batches of a call that has ended.
      guard let self, !call.isEnded else { return }
      isPaused = false
      if kind == .unary { call.finish(.ok) } else { advance() }
    }
  }

  private func answerEmpty() {
    guard !call.isEnded else { return }
    call.send(capacity: LogMessages.maximumOverheadBytes) { buffer.writeOffsets(of: session.partition, to: &$0) }
    call.finish(.ok)
  }
}
