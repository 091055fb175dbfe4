import HTTPTypes
package import Hummingbird

extension Router {
  package typealias Handler = @concurrent @Sendable (Request, Context) async throws -> Response

  private static var methods: [HTTPRequest.Method] {
    [.get, .head, .post, .put, .delete, .patch, .options, .trace, .connect, .query]
  }

  /// Routes every method of a path: HEAD is answered as GET without the body, and what is not in `handlers` with 405 and the methods
  /// that are (RFC 9110 §9.3.2, §15.5.6).
  ///
  /// - Parameter refusal: makes an answer of a status and a text.
  package func serve(
    _ path: RouterPath, _ handlers: [HTTPRequest.Method: Handler],
    refusal: @escaping @Sendable (HTTPResponse.Status, String) -> Response
  ) {
    var handlers = handlers
    if let get = handlers[.get] {
      handlers[.head] = { request, context in try await get(request, context).createHeadResponse() }
    }
    let allowed = handlers.keys.map(\.rawValue).sorted().joined(separator: ", ")
    for method in Self.methods {
      let refuse: Handler = { _, _ in
        var response = refusal(.methodNotAllowed, "\(path) supports \(allowed), but not \(method)")
        response.headers[.allow] = allowed
        return response
      }
      on(path, method: method, use: handlers[method] ?? refuse)
    }
  }
}

/// Answers a request for a path that is none with where to look, in the form of all other errors.
struct UnknownPaths<Context: RequestContext>: RouterMiddleware {
  /// Makes the answer.
  let refusal: @Sendable (HTTPResponse.Status, String) -> Response

  @concurrent func handle(
    _ request: Request, context: Context, next: @concurrent (Request, Context) async throws -> Response
  ) async throws -> Response {
    do {
      return try await next(request, context)
    } catch let error as HTTPError where error.status == .notFound {
      // Thrown again, so that it is counted as before.
      throw NotFound(
        answer: refusal(
          .notFound,
          "there is no \(request.uri.path); records are at /, the offset of a time at /offsets, topics at /topics; "
            + "/openapi.yaml describes all paths"))
    }
  }

  private struct NotFound: HTTPResponseError {
    var status: HTTPResponse.Status { .notFound }
    let answer: Response

    func response(from request: Request, context: some RequestContext) throws -> Response { answer }
  }
}
