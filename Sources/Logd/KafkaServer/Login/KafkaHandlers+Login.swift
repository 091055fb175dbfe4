import Authorization
import CommitLog
import KafkaProtocol
import NIOCore

/// Who a client is: the user it logged in as, or else the owner of its certificate.
extension KafkaHandlers {
  /// Before a failed login is answered, to slow guessing down: Kafka's `connection.failed.authentication.delay.ms`.
  private static let failureDelay = TimeAmount.milliseconds(100)

  /// Whether the client has shown as much as this node asks for.
  func knows(_ session: KafkaSession) -> Bool {
    session.principal != nil || !broker.gate.hasAccessRules && users == nil
  }

  /// Until a client is known, it may only ask for versions and log in.
  func admit(_ api: KafkaAPI, _ session: KafkaSession) throws(Refusal) {
    if case .done(let user) = session.login, users?.contents.users[user.identity.subject.text] != user {
      throw Refusal(reason: "user \(user.identity.subject) was removed or has a new password", label: "login")
    }
    switch (api, session.login) {
    case (.apiVersions, _), (.saslHandshake, .none), (.saslAuthenticate, .underWay): return
    case (.saslAuthenticate, .none) where users == nil: return
    case (.saslHandshake, _), (.saslAuthenticate, _), (_, .underWay):
      throw Refusal(reason: "\(api.name) is not allowed at this stage of a login", label: "login")
    default:
      // Here and not by each request's rights: some need none, and the leader does not see the certificate of a forwarded one.
      if let identity = session.principal?.identity, let reason = broker.gate.revocation(of: identity) {
        throw Refusal(reason: reason, label: "login")
      }
      if knows(session) { return }
      throw Refusal(reason: "\(api.name) needs a login by SASL, or a certificate that names its owner", label: "login")
    }
  }

  func beginLogin(_ request: SaslHandshakeRequest, _ call: KafkaCall) {
    var response = SaslHandshakeRequest.Response()
    if users != nil { response.mechanisms = SaslExchange.Mechanism.allCases.map { Text($0.rawValue) } }
    if users != nil, let mechanism = SaslExchange.Mechanism(rawValue: request.mechanism) {
      call.session.login = .underWay(
        SaslExchange(mechanism, nonce: Self.nonce()), isBare: call.header.version == 0)
    } else {
      response.error = users == nil ? .illegalSaslState : .unsupportedSaslMechanism
      report(
        users == nil
          ? "it wants to log in, but this node has no --kafka-users-file"
          : "SASL mechanism \(request.mechanism.prefix(40).debugDescription) is not supported", "login", call.address)
    }
    call.answer(SaslHandshakeRequest.self, response)
  }

  /// 128 bits that a client must not be able to guess, so they come from the system and not from the environment.
  private static func nonce() -> String { "\(TopicID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max)))" }

  func authenticate(_ request: SaslAuthenticateRequest, _ call: KafkaCall) {
    guard case .underWay(var exchange, let isBare) = call.session.login, let users else {
      return call.answer(
        SaslAuthenticateRequest.self,
        .with {
          ($0.error, $0.message) = (.illegalSaslState, "this node takes no passwords: it has no --kafka-users-file")
        })
    }
    func answer(_ token: String) {
      let bytes = ByteBuffer(string: token)
      if isBare { return call.finish(.init(parts: [ByteBuffer(integer: Int32(bytes.readableBytes)), bytes])) }
      call.answer(SaslAuthenticateRequest.self, .with { $0.token = bytes })
    }
    switch exchange.take(Array(buffer: request.token), users.contents) {
    case .challenge(let token):
      call.session.login = .underWay(exchange, isBare: isBare)
      answer(token)
    case .success(let user, let token):
      call.session.login = .done(user)
      answer(token)
    case .failure(let reason):
      report("login failed: \(reason)", "login", call.address)
      let parts = SaslAuthenticateRequest.encode(
        .with { ($0.error, $0.message) = (.saslAuthenticationFailed, reason) }, to: call.header)
      call.eventLoop.assumeIsolated().scheduleTask(in: Self.failureDelay) {
        call.finish(.init(parts: isBare ? nil : parts, closes: true))
      }
    }
  }
}
