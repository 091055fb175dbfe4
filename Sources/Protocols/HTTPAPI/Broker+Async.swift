import Broker
import Hummingbird
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import ServiceLifecycle
import Transport

/// The broker for handlers that run as tasks.
extension Broker {
  /// Runs a call of the broker on its event loop, and waits for its completion.
  func perform<Value: Sendable>(
    _ call: @escaping @Sendable (@escaping (Result<Value, BrokerError>) -> Void) -> Void
  ) async throws -> Value {
    let promise = environment.eventLoop.makePromise(of: Value.self)
    environment.eventLoop.execute { call { promise.completeWith($0.mapError { $0 }) } }
    return try await promise.futureResult.get()
  }

  /// Reads what a Consume call would be answered, and waits as long as the limits require. `limits.bytes` counts keys, values and
  /// headers. A wait for records ends when the server is told to stop.
  ///
  /// - Parameters:
  ///   - channel: is closed if the memory of the read is needed.
  ///   - encode: runs with the decompression, if there is one, so that only the answer stays in memory.
  func records(
    of partition: Partition, in topic: String, from offset: Offset, _ limits: ConsumeLimits, wait: TimeAmount?,
    for caller: Caller, on channel: any Channel, encode: @escaping @Sendable (ConsumedRecords) -> Response
  ) async throws -> Response {
    let loop = environment.eventLoop
    let (read, meter) = try await loop.submit { [gate] in
      let session = try ReadSession(partition, of: topic, atEnd: .init(waitingFor: wait), for: caller, gate: gate) {
        channel.closeAtOnce()
      }
      let read = SingleRead(session, from: offset, maximumBytes: limits.bytes, on: loop)
      return (NIOLoopBound(read, eventLoop: loop), session.meter)
    }.get()
    let (batches, end) = try await withTaskCancellationOrGracefulShutdownHandler {
      try await loop.flatSubmit { read.value.start() }.get()
    } onCancelOrGracefulShutdown: {
      loop.execute { read.value.stopWaiting() }
    }
    let answer = { @Sendable [gate] in
      let consumed = try ConsumedRecords(batches, from: offset, end: end, limits, gate.decompressions)
      let bytes = consumed.records.reduce(0) { $0 + $1.record.byteCount }
      return (response: encode(consumed), wait: meter.charge(records: consumed.records.count, bytes: bytes))
    }
    let held = batches.reduce(0) { $0 + $1.byteCount }
    let (response, wait) =
      batches.contains(where: \.isCompressed)
      ? try await gate.decompressions.runOpeningWindows(for: caller.user, holding: held, answer).get() : try answer()
    // The session keeps the read counted until the connection gets the answer.
    defer { withExtendedLifetime(read) {} }
    try await pause(for: wait)
    return response
  }

  /// Appends within the limits: the answer waits as long as they require.
  ///
  /// - Parameter bytes: of the records' keys, values and headers.
  func append<Appended: Sendable>(
    bytes: Int, to topic: String, for caller: Caller,
    _ append: @escaping @Sendable (@escaping (Result<Appended, BrokerError>) -> Void) -> Void
  ) async throws -> Appended {
    let wait = try appender.charge(bytes: bytes, on: topic, to: caller)
    let appended = try await perform(append)
    // The records are stored: if the task is cancelled, the answer is still the right one.
    try? await pause(for: wait)
    return appended
  }

  private func pause(for wait: TimeAmount) async throws {
    if wait > .zero { try await environment.sleep(until: environment.now + wait) }
  }
}

/// Polls a session until it has an outcome.
private final class SingleRead {
  typealias Batches = (batches: [StoredRecords], end: Offset)

  private let session: ReadSession
  private let offset: Offset
  private let maximumBytes: Int
  private let promise: EventLoopPromise<Batches>
  private var mayWait = true

  init(_ session: ReadSession, from offset: Offset, maximumBytes: Int, on loop: any EventLoop) {
    self.session = session
    self.offset = offset
    self.maximumBytes = maximumBytes
    promise = loop.makePromise()
  }

  func start() -> EventLoopFuture<Batches> {
    poll()
    return promise.futureResult
  }

  func stopWaiting() {
    mayWait = false
    if session.stopWaiting() { succeed([]) }
  }

  private func poll() {
    switch session.poll(from: offset, maximumBytes: maximumBytes, wake: { self.poll() }) {
    case .batches(let batches): succeed(batches)
    case .timedOut: succeed([])
    case .failed(let error): promise.fail(error)
    case nil: if !mayWait { stopWaiting() }
    }
  }

  private func succeed(_ batches: [StoredRecords]) {
    promise.succeed((batches, session.partition.extent?.end ?? batches.last?.nextOffset ?? offset))
  }
}
