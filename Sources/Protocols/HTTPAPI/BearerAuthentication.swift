package import BearerTokens
import HTTPTypes
package import Hummingbird
import NIOCore
import Transport

/// For a port that admits clients without a certificate: each of their requests needs a token, whatever its path.
package struct BearerAuthentication: RouterMiddleware {
  private let tokens: TokenVerifier
  private let answers: HTTPAnswers
  private let attempt: LoginAttempt

  package init(tokens: TokenVerifier, answers: HTTPAnswers, port: LoginAttempt.Port = .http) {
    self.tokens = tokens
    self.answers = answers
    attempt = LoginAttempt(port)
  }

  @concurrent package func handle(
    _ request: Request, context: APIRequestContext,
    next: @concurrent (Request, APIRequestContext) async throws -> Response
  ) async throws -> Response {
    var context = context
    // The member that has forwarded a request has verified its token.
    guard let channel = context.channel else { return try await next(request, context) }
    let address = context.lease?.client
    let eventLoop = channel.eventLoop
    if let token = request.headers[.authorization].flatMap(TokenVerifier.token(inHeader:)) {
      switch try await tokens.verify(token, from: address, for: attempt, on: eventLoop).get() {
      case .success(let login): context.login = (login.identity, eventLoop.now + login.lifetime)
      case .failure(let refusal): return response(to: refusal)
      }
    } else if await context.certificate == nil {
      return response(to: tokens.refuseAnonymous(from: address, for: attempt))
    }
    return try await next(request, context)
  }

  /// RFC 6750 §3.
  private func response(to refusal: TokenRefusal) -> Response {
    guard !refusal.isTemporary else { return answers.failure(.serviceUnavailable, refusal.description) }
    var response = answers.failure(.unauthorized, refusal.description)
    response.headers[.wwwAuthenticate] = refusal.reason == .missing ? "Bearer" : "Bearer error=\"invalid_token\""
    return response
  }
}
