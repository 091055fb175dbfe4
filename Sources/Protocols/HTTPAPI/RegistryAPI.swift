package import Authorization
package import Broker
import Forwarding
import FoundationEssentials
import HTTPTypes
package import Hummingbird
package import NIOCore
import RegistryCore
import Transport

/// Confluent's API of a schema registry, on a port of its own. It takes every path, because ``RegistryRequest`` has the routes.
package struct RegistryAPI: RouterMiddleware {
  /// Returns nil for a wrong password, and throws if the node cannot tell now.
  package typealias PasswordLogin =
    @Sendable (_ user: String, _ password: String, SocketAddress?) async throws -> Identity?

  private let broker: Broker
  private let answers: HTTPAnswers
  private let forwarding: RequestForwarding?
  private let tokens: BearerAuthentication?
  private let logIn: PasswordLogin

  package init(
    broker: Broker, answers: HTTPAnswers, forwarding: RequestForwarding?, tokens: BearerAuthentication?,
    logIn: @escaping PasswordLogin
  ) {
    self.broker = broker
    self.answers = answers
    self.forwarding = forwarding
    self.tokens = tokens
    self.logIn = logIn
  }

  @concurrent package func handle(
    _ request: Request, context: APIRequestContext,
    next: @concurrent (Request, APIRequestContext) async throws -> Response
  ) async throws -> Response {
    let words = request.headers[.authorization]?.split(separator: " ") ?? []
    if let tokens, words.first?.lowercased() == "bearer" {
      return try await tokens.handle(request, context: context) { await respond(to: $0, $1) }
    }
    var context = context
    if broker.gate.hasAccessRules, words.count == 2, words[0].lowercased() == "basic" {
      let pair = String(decoding: Data(base64Encoded: String(words[1])) ?? Data(), as: UTF8.self).split(
        separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
      do {
        guard pair.count == 2,
          let identity = try await logIn(String(pair[0]), String(pair[1]), context.lease?.client)
        else {
          return Self.failure(.unauthorized, "the user or the password is wrong")
        }
        context.login = (identity, nil)
      } catch { return Self.failure(.serviceUnavailable, "\(error)") }
    }
    return await respond(to: request, context)
  }

  private func respond(to request: Request, _ context: APIRequestContext) async -> Response {
    let caller = await answers.caller(of: request, context)
    do {
      try broker.gate.authenticate(caller)
      if let refusal = context.lease?.activate(user: caller.user) { throw refusal }
      let response = try await serve(request, for: caller, context)
      return request.method == .head ? response.createHeadResponse() : response
    } catch let refusal as RegistryRefusal {
      return Self.response(RegistryAnswer(refusal))
    } catch {
      let refusal = answers.refusal(error, to: caller)
      // Confluent's clients try again, or their next address, only after 503 and its like.
      return Self.failure(refusal.status == .misdirectedRequest ? .serviceUnavailable : refusal.status, refusal.text)
    }
  }

  private func serve(_ request: Request, for caller: Caller, _ context: APIRequestContext) async throws -> Response {
    let method = request.method == .head ? .get : request.method
    let body = method == .get ? ByteBuffer() : try await answers.body(request, context, values: .text)
    let parsed = try RegistryRequest(
      method: method.rawValue, target: request.head.path ?? "/", body: Array(buffer: body))
    if let known = broker.registry.knownAnswer(to: parsed, for: caller) { return Self.response(known) }
    func serveHere() async throws -> Registry.Outcome {
      try await broker.perform { done in broker.registry.serve(parsed, for: caller) { done(.success($0)) } }
    }
    var outcome = try await serveHere()
    if case .needsLeader = outcome, context.channel != nil, let forwarding {
      switch try await forwarding.forward(request, body, to: .registry, for: caller, context) {
      case .answered(let answer, let leader): return Response(answer, from: leader)
      case .unknown: throw Refusal(.serviceUnavailable, OutgoingCall.unknownOutcomeText)
      case .notForwarded: outcome = try await serveHere()
      }
    }
    switch outcome {
    case .answered(let answer): return Self.response(answer)
    case .needsLeader(let error): throw error
    }
  }

  package static func forbidden(_ text: String) -> Response { failure(.forbidden, text) }

  private static func failure(_ status: HTTPResponse.Status, _ text: String) -> Response {
    var response = response(RegistryAnswer(RegistryRefusal(.init(status.code), text)))
    if status == .unauthorized { response.headers[.wwwAuthenticate] = #"Basic realm="schemas""# }
    return response
  }

  private static func response(_ answer: RegistryAnswer) -> Response {
    Response(
      status: .init(code: answer.status), headers: [.contentType: "application/vnd.schemaregistry.v1+json"],
      body: .init(byteBuffer: ByteBuffer(string: answer.body)))
  }
}
