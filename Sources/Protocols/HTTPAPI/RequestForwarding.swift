package import Broker
package import Forwarding
import HTTPTypes
package import Hummingbird
package import NIOCore
import ServiceLifecycle
import Telemetry
import Tracing
import Transport

/// Passes the requests that only the leader can serve on to it: those that write, and all about queues.
package struct RequestForwarding: RouterMiddleware {
  private let forwarder: NIOLoopBound<Forwarder>
  private let broker: Broker
  private let answers: HTTPAnswers

  package init(forwarder: NIOLoopBound<Forwarder>, broker: Broker, answers: HTTPAnswers) {
    self.forwarder = forwarder
    self.broker = broker
    self.answers = answers
  }

  @concurrent package func handle(
    _ request: Request, context: APIRequestContext,
    next: @concurrent (Request, APIRequestContext) async throws -> Response
  ) async throws -> Response {
    guard !broker.takesWrites, context.channel != nil,
      request.needsLeader,
      request.headers[.forwardingMode]?.lowercased() != ForwardingHeader.refuse
    else { return try await next(request, context) }
    let caller = await answers.caller(of: request, context)
    var request = request
    do {
      if let refusal = context.lease?.activate(user: caller.user) { throw refusal }
      let body = try await answers.rawBody(request, context, maximumBytes: answers.maximumBodyBytes(.text, of: request))
      switch try await forward(request, body, to: .http, for: caller, context) {
      case .answered(let answer, let leader):
        context.expectAnswer(bytes: answer.body.readableBytes, countedBy: nil)
        return Response(answer, from: leader)
      case .unknown: return answers.failure(.serviceUnavailable, OutgoingCall.unknownOutcomeText)
      case .notForwarded: request.body = RequestBody(buffer: body)
      }
    } catch {
      let refusal = answers.refusal(error, to: caller)
      return answers.failure(refusal.status, refusal.text)
    }
    return try await next(request, context)
  }

  func forward(
    _ request: Request, _ body: ByteBuffer, to api: ForwardedCall.API, for caller: Caller, _ context: APIRequestContext
  ) async throws -> OutgoingCall.Outcome {
    var call = ForwardedCall(api, target: "\(request.method) \(request.head.path ?? "/")", caller: caller, body: body)
    call.traceParent = ServiceContext.current?.traceContext?.parent ?? request.headers[.traceParent]
    call.traceState = request.headers[.traceState]
    let loop = forwarder.eventLoop
    let outcome = loop.makePromise(of: OutgoingCall.Outcome.self)
    let outgoing = loop.submit { [call] in
      let outgoing = forwarder.value.forward(call) { if case .ended(let ending) = $0 { outcome.succeed(ending) } }
      guard let outgoing else { throw Refusal(.tooManyRequests, OutgoingCall.overloadText) }
      return NIOLoopBound(WeakCall(call: outgoing), eventLoop: loop)
    }
    outgoing.cascadeFailure(to: outcome)
    // A client that has closed only its own direction still expects a write to be done, so only a long poll is cancelled.
    if request.uri.path.split(separator: "/").dropFirst(2).first == "receive" {
      context.whenCallerLeaves { outgoing.whenSuccess { $0.value.call?.cancel() } }
    }
    return try await withTaskCancellationOrGracefulShutdownHandler {
      try await outcome.futureResult.get()
    } onCancelOrGracefulShutdown: {
      outgoing.whenSuccess { $0.value.call?.drain() }
    }
  }

  /// A connection keeps its last watcher, which must not keep the request's body.
  private struct WeakCall {
    weak var call: OutgoingCall?
  }
}

extension Request {
  var needsLeader: Bool { method == .post || uri.path.split(separator: "/").first == "queues" }
}

extension Response {
  init(_ answer: ForwardedAnswer, from leader: String) {
    var headers: HTTPFields = [.leader: leader]
    for line in answer.text.split(separator: "\n") {
      let parts = line.split(separator: ":", maxSplits: 1)
      if parts.count == 2, let name = HTTPField.Name(String(parts[0])) { headers[name] = String(parts[1]) }
    }
    let status = (200...599).contains(answer.code) ? HTTPResponse.Status(code: Int(answer.code)) : .badGateway
    // The answer to HEAD has the length of a body that it lacks.
    self.init(
      status: status, headers: headers, body: answer.body.readableBytes == 0 ? .init() : .init(byteBuffer: answer.body))
  }
}

extension HTTPField.Name {
  fileprivate static let forwardingMode = Self(ForwardingHeader.mode)!
  fileprivate static let leader = Self(ForwardingHeader.leader)!
}
