import HTTPServing
import HTTPTypes
package import Hummingbird

/// Decides whether a web page may change something. It is a value.
///
/// A browser sends a page's POST to any server, with the user's certificate, and only hides the answer. It names the page in
/// `Origin`, which other programs do not send.
package struct OriginPolicy: Sendable {
  private let allowed: Set<String>
  private let hasTLS: Bool

  /// - Parameter allowed: origins as browsers write them, or `*` for all.
  package init(allowed: [String], hasTLS: Bool) {
    self.allowed = Set(allowed.map { $0.lowercased() })
    self.hasTLS = hasTLS
  }

  /// Whether the page may read answers too. `*` does not allow that, or any page could read with a visitor's certificate.
  func isListed(_ request: HTTPRequest) -> Bool {
    request.headerFields[.origin].map { allowed.contains($0.lowercased()) } ?? false
  }

  /// - Parameter hasToken: a bearer token has identified the caller. A browser never adds one by itself.
  func permits(_ request: HTTPRequest, hasToken: Bool) -> Bool {
    guard ![.get, .head, .options].contains(request.method), let origin = request.headerFields[.origin]?.lowercased()
    else { return true }
    if hasToken || allowed.contains(origin) || allowed.contains("*") { return true }
    // This survives a proxy that changes the host. Browsers send it only over TLS and to localhost.
    if let site = request.headerFields[.fetchSite] { return site == "same-origin" }
    guard let authority = request.authority?.lowercased() else { return false }
    // Without TLS a name proves nothing, because whoever answers for it can make it resolve to this node.
    return origin == "https://\(authority)" && hasTLS
      || origin == "http://\(authority)" && RequestHost(authority).isLiteral
  }
}

/// Refuses the requests that ``OriginPolicy`` does not permit.
package struct OriginCheck: RouterMiddleware {
  private let policy: OriginPolicy
  private let answers: HTTPAnswers

  package init(_ policy: OriginPolicy, answers: HTTPAnswers) {
    self.policy = policy
    self.answers = answers
  }

  @concurrent package func handle(
    _ request: Request, context: APIRequestContext,
    next: @concurrent (Request, APIRequestContext) async throws -> Response
  ) async throws -> Response {
    guard policy.permits(request.head, hasToken: context.login != nil) else {
      return answers.failure(
        .forbidden,
        "a web page of \(request.headers[.origin] ?? "") may not make changes here; if it is yours, add it to --http-allowed-origins"
      )
    }
    return try await next(request, context)
  }
}

/// Gives the listed origins the headers of CORS. It must come before authentication, because a preflight has no credentials.
package struct CrossOriginAnswers: RouterMiddleware {
  private let policy: OriginPolicy
  private let cors = CORSMiddleware<APIRequestContext>(
    allowOrigin: .originBased, allowHeaders: [.authorization, .contentType, .contentEncoding, .lastEventID],
    allowMethods: [.get, .head, .post, .put, .delete], allowCredentials: true)

  package init(_ policy: OriginPolicy) { self.policy = policy }

  @concurrent package func handle(
    _ request: Request, context: APIRequestContext,
    next: @concurrent (Request, APIRequestContext) async throws -> Response
  ) async throws -> Response {
    guard policy.isListed(request.head) else { return try await next(request, context) }
    return try await cors.handle(request, context: context, next: next)
  }
}

extension HTTPField.Name {
  fileprivate static let fetchSite = Self("Sec-Fetch-Site")!
}
