import KafkaProtocol
import NIOCore

extension BrokerConnection {
  /// The share of a login's lifetime in which calls begin; the rest is for their requests to arrive.
  private static let usedLifetime = 0.8

  mutating func logIn(_ login: SaslLogin) async throws {
    let start = ContinuousClock.now
    let name = login.mechanism.rawValue
    let handshake = try await send(SaslHandshakeRequest.with { $0.mechanism = name }, limit: Self.maximumGreetingBytes)
    switch handshake.error {
    case .unsupportedSaslMechanism:
      let offered = handshake.mechanisms.map(\.value).joined(separator: ", ")
      throw refusal(handshake.error, "does not offer \(name), only [\(offered)]: correct sasl.mechanism")
    case .illegalSaslState:
      let security = settings.tls == nil ? "PLAINTEXT" : "SSL"
      throw refusal(
        handshake.error, "takes no logins on this port: set security.protocol=\(security), or name its SASL port")
    default: try check(handshake.error, "a login")
    }
    let last: SaslAuthenticateRequest.Response
    if login.mechanism == .plain {
      last = try await step("\0\(login.user)\0\(login.password)", of: login)
    } else {
      let scram = ScramExchange(login)
      guard let answer = scram.answer(String(buffer: try await step(scram.first, of: login).token)) else {
        throw refusal(
          nil,
          "sent a SCRAM challenge that is malformed or too weak: give the user a credential of 4096 to 16384 iterations"
        )
      }
      last = try await step(answer.message, of: login)
      guard String(buffer: last.token).prefix(while: { $0 != "," }) == answer.signature else {
        throw refusal(
          nil,
          "did not prove that it knows the password of \(login.user): check that the address is that of your broker")
      }
    }
    if last.lifetimeMilliseconds > 0 {
      expiry = start + .milliseconds(Int32(clamping: last.lifetimeMilliseconds)) * Self.usedLifetime
    }
  }

  private mutating func step(_ token: String, of login: SaslLogin) async throws -> SaslAuthenticateRequest.Response {
    let request = SaslAuthenticateRequest.with { $0.token = ByteBuffer(string: token) }
    let response = try await send(request, limit: Self.maximumGreetingBytes)
    guard response.error != .saslAuthenticationFailed else {
      throw refusal(
        response.error,
        "refused the login of \(login.user) with \(login.mechanism.rawValue): correct the user name or the password in sasl.jaas.config or sasl.password, or the mechanism"
      )
    }
    try check(response.error, "a login")
    return response
  }

  private func refusal(_ code: KafkaErrorCode?, _ text: String) -> KafkaClientError {
    KafkaClientError(code: code, isTransient: false, "\(broker) \(text)")
  }
}
