import Authorization
import FoundationEssentials
import KafkaProtocol
import Logging
import NIOCore
import ProgLogAPI
import ProgLogClient
import RPCServer
import Raft
import SwiftProtobuf

private typealias ForwardedRequest = Proglog_Admin_V1_ForwardKafkaRequestRequest

/// Passes requests on to the leader, as Kafka's brokers do to their controller (KIP-590). Tools rely on it: Java sends a change of settings
/// to any broker, and to the same one again after NOT_CONTROLLER.
///
/// Make and call it on the replica's event loop.
final class KafkaForwarder: Sendable {
  /// Calls to the leader at a time, each with a connection of its own.
  private static let maximumCalls = 64
  /// Java's `request.timeout.ms`, after which nobody waits for the answer.
  private static let timeout = Duration.seconds(30)

  private let client: AdminClient
  private let calls: NIOLoopBoundBox<Int>
  private let logger: Logger

  init(security: ClientSecurity, eventLoop: any EventLoop, logger: Logger) {
    client = AdminClient(timeout: Self.timeout, security: security)
    calls = NIOLoopBoundBox(0, eventLoop: eventLoop)
    self.logger = logger
  }

  /// - Parameter serveHere: runs on the leader. It also runs if the request certainly did not reach the leader, or that is a release
  ///   without forwarding; the client then gets NOT_CONTROLLER.
  func forward(_ call: KafkaCall, _ body: ByteBuffer, _ status: NodeStatus, orElse serveHere: @escaping () -> Void) {
    guard let leader = status.leader, leader.peer != status.peer, calls.value < Self.maximumCalls,
      let address = try? NodeAddress(parsing: status.reached[leader.peer] ?? leader.address)
    else { return serveHere() }
    let request = ForwardedRequest(call, body)
    calls.value += 1
    // The client library is async and the event loop is not; the call's timeout ends the task.
    call.eventLoop.makeFutureWithTask { [client] in
      ByteBuffer(bytes: try await client.forward(request, to: address).frame)
    }.assumeIsolated().whenComplete { [self] result in
      calls.value -= 1
      switch result {
      case .success(let frame): call.finish(.init(parts: [frame]))
      case .failure(let error):
        logger.notice(
          "could not forward a Kafka request to the leader", metadata: ["leader": "\(address)", "why": "\(error)"])
        // Any error code would claim that nothing was done.
        if case .outcomeUnknown? = error as? AdminError { return call.finish(.init(closes: true)) }
        if !call.isEnded { serveHere() }
      }
    }
  }
}

extension KafkaHandlers {
  /// The leader's side of ``KafkaForwarder``.
  var forwardingMethod: RPCMethod {
    .unary("/\(TopicAdminService.name)/ForwardKafkaRequest", decoding: serveForwarded)
  }

  @Sendable private func serveForwarded(_ request: ForwardedRequest, _ rpc: RPCCall) throws(RPCStatus) {
    guard access.control == nil || (rpc.peer.identity as? Principal)?.identity.profile == .node else {
      throw RPCStatus(.permissionDenied, "only members forward requests, because a request names its own caller")
    }
    guard let api = Int16(exactly: request.apiKey).flatMap(KafkaAPI.init), KafkaRoute(api) == .leader,
      let version = Int16(exactly: request.apiVersion), api.versions.contains(version)
    else {
      throw RPCStatus(
        .invalidArgument, "version \(request.apiVersion) of Kafka's API \(request.apiKey) cannot be forwarded")
    }
    let caller = Identity(subject: Subject(request.subject), profile: request.isAdmin ? .admin : .client)
      .map { Principal(identity: $0) }
    let call = KafkaCall(
      header: RequestHeader(api: api, version: version, correlation: request.correlationID),
      session: KafkaSession(number: 0, isExternal: request.isExternal) { caller },
      address: UInt16(exactly: request.clientPort).flatMap {
        try? SocketAddress(ipAddress: request.clientIp, port: Int($0))
      }, eventLoop: rpc.eventLoop, onHandOver: {},
      onAnswer: { answer in
        guard !rpc.isEnded else { return }
        let frame = Data((answer.parts ?? []).joined().readableBytesView)
        rpc.respond(with: Proglog_Admin_V1_ForwardKafkaRequestResponse.with { $0.frame = frame })
      })
    // Not routed again: if leadership has moved meanwhile, the client gets NOT_CONTROLLER.
    do throws(MalformedFields) { try dispatch(api, call, ByteBuffer(bytes: request.body)) } catch {
      throw RPCStatus(.invalidArgument, "\(api.name) is malformed: \(error)")
    }
  }
}

extension ForwardedRequest {
  fileprivate init(_ call: KafkaCall, _ body: ByteBuffer) {
    self.init()
    (apiKey, apiVersion, correlationID) = (Int32(call.header.api), Int32(call.header.version), call.header.correlation)
    self.body = Data(body.readableBytesView)
    subject = call.principal?.identity.subject.text ?? ""
    isAdmin = call.principal?.identity.profile == .admin
    clientIp = call.address?.ipAddress ?? ""
    clientPort = UInt32(clamping: call.address?.port ?? 0)
    isExternal = call.session.isExternal
  }
}
