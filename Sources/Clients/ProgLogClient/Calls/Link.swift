import Basics
import NIOCore
import Synchronization

#if os(Linux)
import Glibc
#endif

/// The sockets of one gRPC client, as its calls see them. It measures every wait for an answer, and leaves out the time in which bytes
/// were in transit: the shell of ``TransitClock``.
///
/// So calls carry no deadline of gRPC, which could not be moved once it is sent.
final class Link: Sendable {
  /// The moment at which a wait began.
  struct Mark: Sendable {
    let time: ContinuousClock.Instant
    fileprivate let reading: TransitClock.Reading
  }

  private let clock: Mutex<TransitClock>
  private let unrepeatableCalls = Atomic(0)
  private let wasSilent = Atomic(false)

  /// - Parameter maximumBytes: that can be ahead of a message, together with that message.
  init(maximumBytes: Int) {
    self.clock = Mutex(TransitClock(maximumBytes: maximumBytes))
  }

  var isBusy: Bool { self.clock.withLock { $0.isBusy } }

  // MARK: Waiting

  func mark() -> Mark { Mark(time: .now, reading: self.clock.withLock { $0.reading }) }

  func transit(since mark: Mark) -> Duration { self.clock.withLock { $0.transit(since: mark.reading) } }

  /// The end of a wait, unless more bytes move before it.
  func deadline(_ timeout: Duration, after mark: Mark) -> ContinuousClock.Instant {
    mark.time + timeout + self.transit(since: mark)
  }

  func sleep(for time: Duration) async throws {
    let mark = self.mark()
    repeat {
      try await Task.sleep(until: self.deadline(time, after: mark), clock: .continuous)
    } while self.deadline(time, after: mark) > .now
  }

  /// - Throws: what `call` throws, or ``ProgressWatch/TimedOut``.
  func within<Result: Sendable>(
    _ timeout: Duration, _ call: @escaping @Sendable () async throws -> Result
  ) async throws -> Result {
    try await withThrowingTaskGroup(of: Result.self) { group in
      group.addTask { try await call() }
      group.addTask {
        try await self.sleep(for: timeout)
        throw ProgressWatch.TimedOut()
      }
      defer { group.cancelAll() }
      guard let result = try await group.next() else { preconditionFailure("a group of two tasks has no result") }
      return result
    }
  }

  // MARK: Pauses of the network

  /// Keeps a silent connection open while `call` runs. A call that cannot be repeated gains nothing from another connection.
  func keepingOpen<Result>(_ call: () async throws -> Result) async throws -> Result {
    self.unrepeatableCalls.add(1, ordering: .relaxed)
    defer { self.unrepeatableCalls.subtract(1, ordering: .relaxed) }
    return try await call()
  }

  /// The connection stays open only for the calls that are on it. New ones need another.
  var isGivenUp: Bool { self.wasSilent.load(ordering: .relaxed) }

  private func staysOpenInSilence() -> Bool {
    guard self.unrepeatableCalls.load(ordering: .relaxed) > 0 else { return false }
    self.wasSilent.store(true, ordering: .relaxed)
    return true
  }

  // MARK: Sockets

  /// Call it for each new socket, before that connects.
  func attach(to channel: any Channel, isSecure: Bool, closesWhenSilent: Bool) -> EventLoopFuture<Void> {
    if closesWhenSilent { channel.closeWhenSilent(.grpc, unless: self.staysOpenInSilence) }
    return channel.eventLoop.submit {
      try channel.pipeline.syncOperations.addHandler(TransitHandler(self, isSecure: isSecure), position: .first)
    }
  }

  fileprivate func moved(_ bytes: Int, _ direction: TransitClock.Direction, hasMore: Bool) {
    self.clock.withLock { $0.moved(bytes, direction, hasMore: hasMore, at: .now) }
  }
}

/// Sits next to the socket, and tells its ``Link`` what moves.
private final class TransitHandler: ChannelDuplexHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundIn = IOData

  /// Small requests are always on their way over a long link, also to a server that hangs. The slowest useful link takes about a second
  /// for this much.
  private static let leastBacklogBytes = 16 << 10
  /// Well below any timeout, and rare enough to cost nothing.
  private static let lookInterval = TimeAmount.milliseconds(100)

  private let link: Link
  private var frames: FrameProgress
  /// Bytes that were written, and that the other machine had not acknowledged at the last look.
  private var backlog = 0
  private var nextLook: LoopTimer?

  init(_ link: Link, isSecure: Bool) {
    self.link = link
    self.frames = FrameProgress(isSecure: isSecure)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let buffer = self.unwrapInboundIn(data)
    buffer.withUnsafeReadableBytes { self.frames.take($0) }
    self.link.moved(buffer.readableBytes, .inbound, hasMore: self.frames.isWithinFrame)
    context.fireChannelRead(data)
  }

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    self.backlog += self.unwrapOutboundIn(data).readableBytes
    self.lookLater(at: context.channel)
    context.write(data, promise: promise)
  }

  func channelInactive(context: ChannelHandlerContext) {
    self.nextLook.take()?.cancel()
    self.link.moved(0, .inbound, hasMore: false)
    self.link.moved(0, .outbound, hasMore: false)
    context.fireChannelInactive()
  }

  /// The kernel does not announce acknowledgements, so it is asked.
  private func lookLater(at channel: any Channel) {
    guard self.nextLook == nil, self.backlog >= Self.leastBacklogBytes, channel.isActive else { return }
    self.nextLook = channel.eventLoop.startTimer(in: Self.lookInterval) {
      let left = channel.unacknowledgedBytes
      self.link.moved(max(self.backlog - left, 0), .outbound, hasMore: left >= Self.leastBacklogBytes)
      self.backlog = left
      self.nextLook = nil
      self.lookLater(at: channel)
    }
  }
}

extension Channel {
  /// Call it on the event loop. On other systems than Linux, bytes count as acknowledged once the kernel has them.
  fileprivate var unacknowledgedBytes: Int {
    var inKernel: Int32 = 0
    #if os(Linux)
    _ = try? self.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) { socket in
      withUnsafeMutablePointer(to: &inKernel) { ioctl(socket, UInt(TIOCOUTQ), UnsafeMutableRawPointer($0)) }
    }
    #endif
    return Int(inKernel) + ((try? self.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0)
  }
}
