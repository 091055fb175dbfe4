import Broker
import LogFormat
import NIOCore
import ReplicaInterface
import ServiceLifecycle
import Transport

/// Reads that have one answer.
extension Broker {
  /// Larger batches are encoded a few at a time, like compressed ones, because JSON can make six times as much of them.
  private static let ordinaryBatchBytes = 2 << 20

  /// Reads what a Consume call would be answered, and waits as long as the limits require. `limits.bytes` counts keys, values and
  /// headers. A wait for records ends when the server is told to stop.
  ///
  /// - Parameter channel: is closed if the memory of the read is needed. Write the result to it next.
  func records(
    of partition: Partition, in topic: String, from offset: Offset, _ limits: ConsumeLimits, wait: TimeAmount?,
    for caller: Caller, on channel: any Channel, as form: RecordPage.Form
  ) async throws -> ByteBuffer {
    let loop = environment.eventLoop
    let (read, meter) = try await loop.submit { [gate] in
      let session = try ReadSession(partition, of: topic, atEnd: .init(waitingFor: wait), for: caller, gate: gate) {
        channel.closeAtOnce()
      }
      return (NIOLoopBound(SingleRead(session, from: offset, limits, on: loop), eventLoop: loop), session.meter)
    }.get()
    // The session keeps the read counted until the connection gets the answer.
    defer { withExtendedLifetime(read) {} }
    while true {
      let page = try await page(of: read) { [decompressions = gate.decompressions] batches, end in
        try RecordPage(batches, from: offset, end: end, limits, as: form, open: decompressions.window)
      }
      let bytes = page.json.readableBytes
      var hold: MemoryHold?
      if bytes > HeldBytesHandler.smallAnswerBytes {
        hold = try await loop.submit { read.value.admitAnswer(bytes: bytes) }.get()
        if hold == nil { continue }
      }
      try await pause(for: meter.charge(records: page.recordCount, bytes: page.recordBytes))
      channel.expectAnswer(bytes: bytes, countedBy: hold)
      return page.json
    }
  }

  /// The batches are freed when this returns.
  private func page(
    of read: NIOLoopBound<SingleRead>, encode: @escaping @Sendable ([StoredRecords], _ end: Offset) throws -> RecordPage
  ) async throws -> RecordPage {
    let loop = read.eventLoop
    let (batches, end) = try await withTaskCancellationOrGracefulShutdownHandler {
      try await loop.flatSubmit { read.value.start() }.get()
    } onCancelOrGracefulShutdown: {
      loop.execute { read.value.stopWaiting() }
    }
    guard batches.contains(where: { $0.isCompressed || $0.byteCount > Self.ordinaryBatchBytes }) else {
      return try encode(batches, end)
    }
    return try await loop.flatSubmit { () -> EventLoopFuture<RecordPage> in
      read.value.session.process(resultBytes: { $0.json.readableBytes }, { try encode(batches, end) })
    }.get()
  }
}

/// Polls a session until it has an outcome.
private final class SingleRead {
  typealias Batches = (batches: [StoredRecords], end: Offset)

  let session: ReadSession
  private let offset: Offset
  private let limits: ConsumeLimits
  private let loop: any EventLoop
  private var promise: EventLoopPromise<Batches>?
  private var mayWait = true

  init(_ session: ReadSession, from offset: Offset, _ limits: ConsumeLimits, on loop: any EventLoop) {
    self.session = session
    self.offset = offset
    self.limits = limits
    self.loop = loop
  }

  /// Call it again if the answer was not admitted.
  func start() -> EventLoopFuture<Batches> {
    let promise = loop.makePromise(of: Batches.self)
    self.promise = promise
    poll()
    return promise.futureResult
  }

  func admitAnswer(bytes: Int) -> MemoryHold? {
    defer { session.releaseBatches() }
    return session.admitAnswer(bytes: bytes)
  }

  func stopWaiting() {
    mayWait = false
    if session.stopWaiting() { succeed([]) }
  }

  private func poll() {
    switch session.poll(from: offset, maximumBytes: limits.bytes, maximumRecords: limits.records, wake: { self.poll() })
    {
    case .batches(let batches): succeed(batches)
    case .timedOut: succeed([])
    case .failed(let error): promise.take()?.fail(error)
    case nil: if !mayWait { stopWaiting() }
    }
  }

  private func succeed(_ batches: [StoredRecords]) {
    promise.take()?.succeed((batches, session.partition.extent?.end ?? batches.last?.nextOffset ?? offset))
  }
}
