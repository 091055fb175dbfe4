import Broker
package import Forwarding
import HTTPTypes
package import Hummingbird
package import Logging
package import NIOCore
import Synchronization

/// Serves the HTTP requests that other members forward, with the routes of those that arrive directly.
package struct ForwardedRequestService: Sendable {
  private let responder: RouterResponder<APIRequestContext>
  private let eventLoop: any EventLoop
  private let logger: Logger

  package init(responder: RouterResponder<APIRequestContext>, eventLoop: any EventLoop, logger: Logger) {
    self.responder = responder
    self.eventLoop = eventLoop
    self.logger = logger
  }

  package func serve(_ incoming: IncomingCall) {
    let departure = eventLoop.makePromise(of: Void.self)
    let answer = eventLoop.makePromise(of: ForwardedAnswer.self)
    let task = answer.completeWithTask { [call = incoming.request] in
      try await respond(to: call, departure: departure.futureResult)
    }
    incoming.onEvent = { event in
      switch event {
      case .cancelled: departure.succeed()
      // Handlers then stop waiting, as they do when their own server stops.
      case .draining: task.cancel()
      case .message, .endOfRequest: break
      }
    }
    answer.futureResult.assumeIsolated().whenComplete { result in
      departure.fail(CancellationError())
      incoming.answer(
        (try? result.get()) ?? ForwardedAnswer(code: UInt16(HTTPResponse.Status.internalServerError.code)))
    }
  }

  private func respond(to call: ForwardedCall, departure: EventLoopFuture<Void>) async throws -> ForwardedAnswer {
    let target = call.target.split(separator: " ", maxSplits: 1)
    guard target.count == 2, let method = HTTPRequest.Method(String(target[0])), let body = call.body else {
      return ForwardedAnswer(code: UInt16(HTTPResponse.Status.badRequest.code))
    }
    var head = HTTPRequest(method: method, scheme: "http", authority: call.caller.authority, path: String(target[1]))
    head.headerFields[.contentLength] = "\(body.readableBytes)"
    head.headerFields[.traceParent] = call.traceParent
    head.headerFields[.traceState] = call.traceState
    let response = try await responder.respond(
      to: Request(head: head, body: RequestBody(buffer: body)),
      context: APIRequestContext(forwardedFor: call.caller, departure: departure, logger: logger))
    let collector = BodyCollector()
    try await response.body.write(collector)
    return ForwardedAnswer(
      code: UInt16(response.status.code),
      text: response.headers.map { "\($0.name):\($0.value)" }.joined(separator: "\n"),
      body: collector.bytes.withLock { $0 })
  }
}

private final class BodyCollector: ResponseBodyWriter, Sendable {
  let bytes = Mutex(ByteBuffer())

  func write(_ buffer: ByteBuffer) {
    // Most bodies have one part, which need not be copied.
    bytes.withLock { if $0.readableBytes == 0 { $0 = buffer } else { $0.writeImmutableBuffer(buffer) } }
  }

  func finish(_ trailingHeaders: HTTPFields?) {}
}
