import ConfigFiles
import KafkaProtocol
import NIOCore

extension KafkaHandlers {
  /// Before a failed login is answered, to slow guessing down: Kafka's `connection.failed.authentication.delay.ms`.
  private static let failureDelay = TimeAmount.milliseconds(100)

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
