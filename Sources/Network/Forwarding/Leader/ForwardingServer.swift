import Basics
package import Broker
import LogFormat
package import Logging
package import NIOCore
import Raft
import ReplicaInterface
package import Transport

/// Serves what other members forward. Make and call it on the node's event loop.
package final class ForwardingServer {
  package typealias TunnelEnd = (BridgedChannel) throws -> Void

  /// A member sends this to the gRPC port ahead of TLS.
  package static let protocolByte: UInt8 = 0x02
  /// For the TLS handshake and the greeting together.
  private static let greetingTimeout = TimeAmount.seconds(10)
  /// A member's calls are not read while more than this many bytes of answers wait for it.
  private static let answerWatermark = ChannelOptions.Types.WriteBufferWaterMark(low: 2 << 20, high: 4 << 20)
  /// The largest request is an HTTP body with six bytes of JSON for each byte of text. Kafka's limit covers small batches and headers.
  private static let jsonBytesPerByte = 6

  package var services: [ForwardedCall.API: (IncomingCall) -> Void] = [:]
  /// Finds who takes the connection of a Kafka client that came to a member's listener, if anybody does.
  package var findTunnelEnd: (_ listener: String?) -> TunnelEnd? = { _ in nil }
  private let broker: Broker
  private let logger: Logger
  private var links: [String: MemberLink] = [:]
  /// A member's previous link, while that finishes its calls.
  private var drainingLinks: [String: MemberLink] = [:]
  private var throttle = LogThrottle()

  package init(broker: Broker, logger: Logger) {
    self.broker = broker
    self.logger = logger
  }

  /// - Parameters:
  ///   - isCertified: tells whether the other side has shown the node certificate of that name. A forwarded call names its own
  ///     caller, so nothing else keeps a client from taking another's rights.
  ///   - onGreeted: runs once the connection is known to be a member's, with true if it is a tunnel.
  package func accept(
    _ channel: any Channel, isCertified: @escaping (String) -> Bool, onGreeted: @escaping (Bool) throws -> Void
  ) throws {
    let connection = try FrameHandler(addedTo: channel)
    let timer = channel.eventLoop.startTimer(in: Self.greetingTimeout) { connection.close() }
    connection.onClose = { error in
      timer.cancel()
      self.report(error, of: channel)
    }
    connection.onFrame = { [self] frame in
      timer.cancel()
      guard case .greeting(let greeting) = frame else { throw ForwardingViolation("it has sent no greeting") }
      let tunnelEnd = greeting.client == nil ? nil : findTunnelEnd(greeting.listener)
      let welcome = isCertified(greeting.member) ? welcome(to: greeting, hasTunnelEnd: tunnelEnd != nil) : .notMember
      let namesUser = welcome == .accepted && greeting.wantsLogin
      connection.send(.welcome(namesUser ? .loginFollows : welcome))
      guard welcome != .notMember else { throw ForwardingViolation("it is not a member of this cluster") }
      guard welcome == .accepted else { return connection.close() }
      try onGreeted(greeting.client != nil)
      guard let client = greeting.client else { return try serveCalls(over: connection, greeting) }
      connection.leavePipeline()
      do {
        if namesUser { try channel.pipeline.syncOperations.addHandler(TunnelLoginWriter()) }
        try tunnelEnd?(BridgedChannel(channel, to: channel.eventLoop, from: client, identify: nil))
      } catch {
        channel.close(promise: nil)
      }
    }
  }

  private func welcome(to greeting: ForwardingFrame.Greeting, hasTunnelEnd: Bool) -> ForwardingFrame.Welcome {
    let status = broker.cluster.nodeStatus
    let isServed = greeting.client == nil ? !services.isEmpty : broker.takesWrites
    guard broker.termAsLeader == greeting.term, isServed else { return .notLeader }
    let isMember = status.configuration?.members.contains { $0.peer.id.name == greeting.member } ?? false
    guard isMember, status.clusterID == greeting.clusterID else { return .notMember }
    guard greeting.client != nil, !hasTunnelEnd else { return .accepted }
    // A member would take a refusal of the default listener for a refusal of all its calls.
    return greeting.listener == nil ? .notLeader : .noListener
  }

  private func serveCalls(over connection: FrameHandler, _ greeting: ForwardingFrame.Greeting) throws {
    try connection.channel.syncOptions?.setOption(.writeBufferWaterMark, value: Self.answerWatermark)
    let limits = broker.catalog.batchLimits
    let largest = max(limits.maximumBatchBytes, limits.maximumRecordBytes)
    connection.assembler.maximumFrameBytes =
      Self.jsonBytesPerByte * largest + ClientMemory.Limits.largestRequest(maximumBatchBytes: 0)
    connection.readsOnlyWhileWritable = true
    let link = MemberLink(connection, memory: broker.gate.memory) { [self] call in
      guard broker.takesWrites, broker.termAsLeader == greeting.term, let serve = services[call.request.api] else {
        return false
      }
      serve(call)
      return true
    }
    // A member that dials again unasked has given up its earlier connection.
    if let earlier = links.updateValue(link, forKey: greeting.member) {
      let surplus = earlier.isDraining ? drainingLinks.updateValue(earlier, forKey: greeting.member) : earlier
      surplus?.connection.close()
    }
    connection.onEnding = link.drain
    connection.onFrame = { try link.receive($0) }
    connection.onClose = { [self] error in
      if links[greeting.member] === link { links[greeting.member] = nil }
      if drainingLinks[greeting.member] === link { drainingLinks[greeting.member] = nil }
      link.cancelAll()
      report(error, of: connection.channel)
    }
  }

  private func report(_ error: (any Error)?, of channel: any Channel) {
    guard let error, error is ForwardingViolation || error is FrameAssembler.LengthError,
      let leftOut = throttle.admit(at: broker.environment.now)
    else { return }
    let peer = channel.remoteAddress.map { "\($0)" } ?? "unknown"
    logger.notice(
      "closed a forwarding connection", metadata: ["peer": "\(peer)", "why": "\(error)", "left_out": "\(leftOut)"])
  }

  package func stop() {
    services = [:]
    for (_, link) in links.sorted(by: { $0.key < $1.key }) { link.connection.close() }
    for link in drainingLinks.values { link.connection.close() }
  }
}
