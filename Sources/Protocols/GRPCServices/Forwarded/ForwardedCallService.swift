package import Broker
package import Forwarding
package import Logging
import NIOCore
package import RPCServer
import ReplicaInterface

/// Serves the gRPC calls that other members forward, with the checks and handlers of those that arrive directly.
package struct ForwardedCallService: Sendable {
  private let router: RPCRouter
  private let interceptors: [RPCInterceptor]
  private let confirmation: Confirmation
  private let tracer: RPCTracer?
  private let eventLoop: any EventLoop
  private let logger: Logger

  /// - Parameter methods: must not forward, so that no call travels twice.
  package init(methods: [RPCMethod], broker: Broker, tracer: RPCTracer?, logger: Logger) {
    router = RPCRouter(methods.filter { LeaderMethods.paths.contains($0.path) })
    interceptors = broker.gate.interceptors
    confirmation = broker.confirmation
    eventLoop = broker.environment.eventLoop
    self.tracer = tracer
    self.logger = logger
  }

  package func serve(_ incoming: IncomingCall) {
    let request = incoming.request
    guard let method = router.method(at: request.target) else {
      return incoming.finish(RPCStatus(.unimplemented, "the leader does not know the method \(request.target)"))
    }
    let context = RPCCallContext(request, method: method)
    for interceptor in interceptors {
      guard let refusal = interceptor(context) else { continue }
      return confirmation.review(refusalSince: confirmation.mark, for: request.caller) { doubt in
        incoming.finish(doubt.map { RPCStatus($0) } ?? refusal)
      }
    }
    let call = RemoteCall(context, span: tracer?(context), on: eventLoop) { output in
      switch output {
      case .message(let message): incoming.send(message)
      case .credit(let bytes): incoming.credit(bytes)
      case .log(let line): logger.error("\(line)")
      case .finish(let status): incoming.finish(status)
      }
    }
    incoming.onEvent = { event in
      switch event {
      case .message(let message): call.receive(message)
      case .endOfRequest: if request.body == nil { call.receiveEnd() }
      case .cancelled: call.cancel()
      case .draining: call.drain()
      }
    }
    call.start()
    guard let body = request.body else { return }
    call.receive(body)
    call.receiveEnd()
  }
}

extension RPCCallContext {
  init(_ request: ForwardedCall, method: RPCMethod) {
    let principal = request.caller.identity.map { Principal(identity: $0) }
    self.init(
      method: method, authority: request.caller.authority, deadline: request.deadline,
      peer: RPCPeer(remoteAddress: request.caller.address, certificate: nil, identity: principal),
      traceParent: request.traceParent, traceState: request.traceState)
  }
}

extension IncomingCall {
  fileprivate func finish(_ status: RPCStatus) {
    answer(
      ForwardedAnswer(code: UInt16(status.code.rawValue), text: status.message, body: ByteBuffer(bytes: status.details))
    )
  }
}
