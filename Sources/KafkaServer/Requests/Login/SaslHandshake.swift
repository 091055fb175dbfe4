import CommitLog
import KafkaProtocol

extension KafkaHandlers {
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
}
