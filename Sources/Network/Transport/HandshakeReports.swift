import Basics
import Certificates
import CoreMetrics
package import Logging
import NIOCore
import NIOTLS
import Synchronization

/// TLS handshakes that failed: counted by port and reason, and told in the log, now and then.
package final class HandshakeReports: Sendable {
  enum Port: String, Hashable, Sendable, CaseIterable {
    /// Clients of the gRPC API.
    case rpc
    /// Clients of the HTTP API.
    case http
    /// Clients of the schema registry.
    case registry
    /// Clients of Kafka.
    case kafka
    /// Nodes that called this one.
    case peer
    /// Nodes that this one called.
    case dialed
  }

  private struct Key: Hashable {
    var port: Port
    var reason: String
  }

  private struct State {
    var throttles: [[String?]: LogThrottle] = [:]
    /// Made when first needed: most of the reasons never come.
    var counters: [Key: Counter] = [:]
  }

  /// Between lines of one port or listener.
  private static let interval = TimeAmount.seconds(10)

  private let logger: Logger
  private let state = Mutex(State())

  package init(logger: Logger) {
    self.logger = logger
  }

  func failed(_ failure: HandshakeFailure, _ port: Port, listener: String?, _ address: SocketAddress?) {
    let key = Key(port: port, reason: failure.label)
    // A connection that only ends is a probe's, most likely.
    let level: Logger.Level = failure == .closed ? .debug : .notice
    let leftOut = state.withLock { state -> Int? in
      let counter = state.counters[key] ?? Self.counter(key)
      state.counters[key] = counter
      counter.increment()
      // Frequent probes must not use up the lines that real failures need.
      guard level >= logger.logLevel else { return nil }
      return state.throttles[[port.rawValue, listener], default: LogThrottle(interval: Self.interval)].admit(at: .now())
    }
    guard let leftOut else { return }
    var metadata: Logger.Metadata = [
      "port": "\(port.rawValue)", "reason": "\(failure)", "peer": "\(address.map { "\($0)" } ?? "unknown")",
    ]
    metadata["listener"] = listener.map { "\($0)" }
    if leftOut > 0 { metadata["left_out"] = "\(leftOut)" }
    logger.log(level: level, "refused a TLS handshake", metadata: metadata)
  }

  private static func counter(_ key: Key) -> Counter {
    Counter(
      label: "proglog_tls_refused_handshakes_total", dimensions: [("port", key.port.rawValue), ("reason", key.reason)])
  }
}

/// Behind TLS: counts a handshake that failed, and tells of it. It is gone once the handshake is through.
final class HandshakeWatcher: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer

  private let port: HandshakeReports.Port
  private let listener: String?
  private let reports: HandshakeReports
  private let lease: ConnectionLease?
  private let onCompleted: () -> Void

  init(
    port: HandshakeReports.Port, listener: String?, reports: HandshakeReports, lease: ConnectionLease?,
    onCompleted: @escaping () -> Void
  ) {
    self.onCompleted = onCompleted
    self.port = port
    self.listener = listener
    self.reports = reports
    self.lease = lease
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    // First: a handler that is removed has no next one.
    context.fireUserInboundEventTriggered(event)
    if case TLSUserEvent.handshakeCompleted = event {
      onCompleted()
      context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    guard let failure = error as? HandshakeFailure else { return context.fireErrorCaught(error) }
    reports.failed(failure, port, listener: listener, lease?.client ?? context.channel.remoteAddress)
    context.fireErrorCaught(error)
    context.close(promise: nil)
  }
}
