package import NIOCore
import Synchronization

#if os(Linux)
import Glibc
#endif

/// The error of a connection whose packets were dropped without a reset.
package struct SilentConnection: Error, CustomStringConvertible {
  package enum Purpose: String, Sendable {
    case forwarding, gossip, grpc, kafka, kubernetes, s3, traces
  }

  package let purpose: Purpose
  package let peer: String
  package let seconds: Int64

  package var description: String { "no packet has come from \(peer) for \(seconds) s" }
}

extension Channel {
  /// Fails the connection with a ``SilentConnection`` once the other machine has not answered for some seconds.
  ///
  /// Call it on the socket's own channel, from any thread, before or after it connects. The future fits the hooks that the clients
  /// of HTTP and gRPC have for new connections. It does nothing on other systems than Linux.
  ///
  /// - Parameter isAwaited: asked again and again once the connection is silent, which stays open for as long as it returns true.
  @discardableResult
  package func closeWhenSilent(
    _ purpose: SilentConnection.Purpose, unless isAwaited: @escaping @Sendable () -> Bool = { false }
  ) -> EventLoopFuture<Void> {
    #if os(Linux)
    eventLoop.submit { SilenceWatch(self, purpose, isAwaited).start() }
    #else
    eventLoop.makeSucceededVoidFuture()
    #endif
  }
}

#if os(Linux)
/// Asks the kernel every few seconds whether the other machine still answers: the shell of ``TCPStatus``.
///
/// That machine's kernel answers, so this works with any protocol and release, and with a process that is busy or does not read.
/// `TCP_USER_TIMEOUT` would end the connection of such a process too (tcp(7)), and a ping would wait behind the unread bytes.
package final class SilenceWatch {
  package typealias Reporter = @Sendable (SilentConnection, _ leftOut: Int) -> Void

  /// An idle connection is probed this often.
  private static let probeSeconds = 1
  /// The kernel must not give up first, whatever the machine's default is.
  private static let maximumProbes = 30
  /// `TCP_RTO_MAX_MS`, which Linux has had since 6.15. Without it, the probes of a full window become up to two minutes apart.
  private static let longestBackoffOption: Int32 = 44
  private static let longestBackoffMilliseconds = 2000
  /// A connection that is kept although it is silent closes this soon after the last wait for it has ended.
  private static let awaitedCheckInterval = TimeAmount.seconds(1)

  private static let reporter = Mutex<Reporter?>(nil)
  private static let throttles = Mutex<[SilentConnection.Purpose: LogThrottle]>([:])

  private let channel: any Channel
  private let purpose: SilentConnection.Purpose
  private let isAwaited: () -> Bool
  private var timer: LoopTimer?

  fileprivate init(_ channel: any Channel, _ purpose: SilentConnection.Purpose, _ isAwaited: @escaping () -> Bool) {
    self.channel = channel
    self.purpose = purpose
    self.isAwaited = isAwaited
  }

  /// Sets who logs the silent connections of this process. Most are opened by libraries that have no logger.
  package static func report(to reporter: @escaping Reporter) { Self.reporter.withLock { $0 = reporter } }

  fileprivate func start() {
    let options = [
      (TCP_KEEPIDLE, Self.probeSeconds), (TCP_KEEPINTVL, Self.probeSeconds), (TCP_KEEPCNT, Self.maximumProbes),
      (Self.longestBackoffOption, Self.longestBackoffMilliseconds),
    ]
    // A connection that refuses an option still carries its bytes.
    for (name, value) in options {
      try? channel.syncOptions?.setOption(.tcpOption(.init(rawValue: name)), value: value)
    }
    try? channel.syncOptions?.setOption(.socketOption(.so_keepalive), value: 1)
    check(in: TCPStatus.longestSilence)
    channel.closeFuture.assumeIsolated().whenComplete { _ in self.timer.take()?.cancel() }
  }

  private func check(in delay: TimeAmount) {
    timer = channel.eventLoop.startTimer(in: delay) { [self] in
      // An attempt to connect has a timeout of its own.
      guard channel.isActive else { return check(in: TCPStatus.longestSilence) }
      guard let status = TCPStatus(of: channel) else { return }
      if let delay = status.nextCheck { return check(in: delay) }
      // A reset drops the unsent requests, which would otherwise arrive long after their callers have given up or tried again.
      _ = (channel as? any SocketOptionProvider)?.setSoLinger(linger(l_onoff: 1, l_linger: 0))
      guard isAwaited() else { return close(after: status.silence) }
      // With the options above, the kernel would give up after half a minute. This one overrides its limits (tcp(7)).
      try? channel.syncOptions?.setOption(.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: Int(Int32.max))
      check(in: Self.awaitedCheckInterval)
    }
  }

  private func close(after silence: TimeAmount) {
    let address = channel.remoteAddress
    let error = SilentConnection(
      purpose: purpose, peer: "\(HostPort(host: address?.ipAddress ?? "unknown", port: address?.port ?? 0))",
      seconds: Duration(silence).components.seconds)
    if let report = Self.reporter.withLock({ $0 }),
      let leftOut = Self.throttles.withLock({ $0[error.purpose, default: LogThrottle()].admit(at: .now()) })
    {
      report(error, leftOut)
    }
    channel.pipeline.fireErrorCaught(error)
    // This bypasses TLS, which would wait seconds for an answer to its goodbye.
    if channel.isActive { channel._channelCore.close0(error: error, mode: .all, promise: nil) }
  }
}
#endif
