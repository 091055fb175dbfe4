import HTTPTypes
package import Hummingbird
package import Telemetry
import Tracing

/// Traces requests according to OpenTelemetry's semantic conventions for HTTP. Unlike Hummingbird's own middleware, it includes the method in
/// the span's name, and costs nothing for requests that are not sampled.
package struct TracedRequests<Context: RequestContext>: RouterMiddleware {
  let tracer: SpanTracer

  package init(tracer: SpanTracer) {
    self.tracer = tracer
  }

  @concurrent package func handle(
    _ request: Request, context: Context, next: @concurrent (Request, Context) async throws -> Response
  ) async throws -> Response {
    let parent = request.headers[.traceParent].flatMap {
      TraceContext(parent: $0, state: request.headers[.traceState])
    }
    guard let span = tracer.follow(request.method.rawValue, below: parent, kind: .server) else {
      return try await next(request, context)
    }
    span.updateAttributes { attributes in
      attributes["http.request.method"] = request.method.rawValue
      attributes["url.path"] = request.uri.path
      if let authority = request.head.authority { attributes["server.address"] = authority }
      if let agent = request.headers[.userAgent] { attributes["user_agent.original"] = agent }
    }
    defer { span.end() }
    do {
      let response = try await ServiceContext.withValue(span.context) { try await next(request, context) }
      span.describe(response.status, route: context.endpointPath)
      return response
    } catch {
      span.describe((error as? any HTTPResponseError)?.status ?? .internalServerError, route: context.endpointPath)
      throw error
    }
  }
}

extension RecordedSpan {
  fileprivate func describe(_ status: HTTPResponse.Status, route: String?) {
    if let route { operationName += " \(route)" }
    updateAttributes { attributes in
      attributes["http.response.status_code"] = status.code
      if let route { attributes["http.route"] = route }
    }
    if status.code >= 500 { setStatus(SpanStatus(code: .error)) }
  }
}

extension HTTPField.Name {
  static let traceParent = Self(TraceContext.parentKey)!
  static let traceState = Self(TraceContext.stateKey)!
}
