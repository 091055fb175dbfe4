import Authorization
import Basics
package import Broker
import Forwarding
import FoundationEssentials
package import Logging
import NIOCore
import ProgLogAPI
package import ProgLogClient
package import RPCServer
import Raft
import ReplicaInterface
import SwiftProtobuf
import Synchronization

/// Carries questions about one member to that member, for callers that cannot reach it. It needs no leader, because a status
/// matters most when there is none. Both members check the caller's rights.
package final class MemberRelay: Sendable {
  private typealias Request = Proglog_Admin_V1_RelayRequest
  private typealias Response = Proglog_Admin_V1_RelayResponse

  /// The unary methods whose answers describe the member that gives them.
  static let paths: Set = [
    "/\(AdminService.name)/GetStatus", "/\(TopicAdminService.name)/ListTopics", "/\(FileService.name)/GetFiles",
    "/\(FileService.name)/VerifyFile", "/\(FileService.name)/VerifyEntries",
  ]
  /// A request has a few names at most.
  private static let maximumRequestBytes = 64 << 10
  /// A member can read its largest file in this time. The caller's deadline ends a call earlier.
  private static let timeout = Duration.seconds(600)
  /// It allows for one lost SYN.
  private static let connectionTimeout = Duration.milliseconds(1500)

  private let router: RPCRouter
  private let broker: Broker
  private let client: AdminClient
  private let logger: Logger
  private let budget = Mutex(RelayBudget())

  /// - Parameter methods: must not relay, so that no call travels twice.
  package init(
    methods: [RPCMethod], broker: Broker, security: ClientSecurity, connections: MemberConnections, logger: Logger
  ) {
    router = RPCRouter(methods.filter { Self.paths.contains($0.path) })
    client = AdminClient(
      timeout: Self.timeout, connectionTimeout: Self.connectionTimeout, security: security, connections: connections)
    self.broker = broker
    self.logger = logger
  }

  // MARK: The member that the caller has reached

  func pass(_ body: ByteBuffer, of call: RPCCall, to name: String) {
    let status = broker.cluster.nodeStatus
    guard let member = status.configuration?.members.first(where: { $0.peer.id.name == name }),
      let address = try? NodeAddress(parsing: member.address), let clusterID = status.clusterID
    else { return call.finish(Self.unknownMember("\(status.peer.id) knows no member \(name)")) }
    guard body.readableBytes <= Self.maximumRequestBytes else {
      let text = "a request for another member may have \(Self.maximumRequestBytes) bytes: ask for less"
      return call.finish(RPCStatus(.invalidArgument, text))
    }
    let caller = call.caller
    guard budget.withLock({ $0.reserve(for: caller.identity) }) else {
      let text = "too many calls are waiting for other members; try again later"
      return call.finish(RPCStatus(.resourceExhausted, text, details: [RPCStatus.errorInfo("OVERLOADED")]))
    }
    var question = ForwardedCall(.grpc, target: call.method.path, caller: caller, body: body)
    question.deadline = call.deadline
    let request = Request.with {
      $0.clusterID = clusterID
      $0.id = name
      $0.call = Data(question.encoded(now: broker.environment.now).readableBytesView)
    }
    let handle = call.handle
    // The client library is async and the event loop is not; the end of the call cancels the task.
    let task = Task {
      defer { budget.withLock { $0.release(for: caller.identity) } }
      do {
        let response = try await client.relay(request, to: address)
        handle.execute { Self.finish($0, with: response, to: request) }
      } catch {
        handle.finish(RPCStatus(.unavailable, "it cannot relay the call to \(name): \(error)"))
      }
    }
    call.onCancel = { _ in task.cancel() }
  }

  private static func finish(_ call: RPCCall, with response: Response, to request: Request) {
    let code = RPCStatus.Code(rawValue: Int(response.code)) ?? .unknown
    guard code == .ok else {
      return call.finish(RPCStatus(code, response.message, serializedDetails: Array(response.details)))
    }
    call.introduce(request.id, of: request.clusterID)
    call.respond(ByteBuffer(bytes: response.body))
  }

  private static func unknownMember(_ problem: String) -> RPCStatus {
    RPCStatus(
      .notFound, "\(problem): check 'logctl cluster status'",
      details: [RPCStatus.errorInfo(AdminReason.unknownMember.rawValue)])
  }

  // MARK: The member that the question is for

  package var method: RPCMethod { .unary("/proglog.admin.v1.Members/Relay", decoding: serve) }

  @Sendable private func serve(_ request: Request, _ call: RPCCall) throws(RPCStatus) {
    guard !broker.gate.hasAccessRules || call.caller.identity?.profile == .node else {
      throw RPCStatus(.permissionDenied, "only members relay calls, because a call names its own caller")
    }
    guard let question = ForwardedCall(decoding: ByteBuffer(bytes: request.call), now: broker.environment.now),
      let method = router.method(at: question.target), let body = question.body
    else { throw RPCStatus(.invalidArgument, "the call is malformed, or its method cannot be relayed") }
    var response = Response()
    func respond(_ status: RPCStatus) {
      response.code = UInt32(status.code.rawValue)
      response.message = status.message
      response.details = Data(status.details)
      if !call.isEnded { call.respond(with: response) }
    }
    let status = broker.cluster.nodeStatus
    guard status.peer.id.name == request.id, status.clusterID ?? request.clusterID == request.clusterID else {
      return respond(Self.unknownMember("another node has the address of \(request.id)"))
    }
    let context = RPCCallContext(question, method: method)
    for interceptor in broker.gate.interceptors {
      if let refusal = interceptor(context) { return respond(refusal) }
    }
    let remote = RemoteCall(context, span: nil, on: call.eventLoop) { [logger] output in
      switch output {
      case .message(let message): response.body = Data(message.readableBytesView)
      case .credit: break
      case .log(let line): logger.error("\(line)")
      case .finish(let status): respond(status)
      }
    }
    call.onCancel = { _ in remote.cancel() }
    remote.start()
    remote.receive(body)
    remote.receiveEnd()
  }
}
