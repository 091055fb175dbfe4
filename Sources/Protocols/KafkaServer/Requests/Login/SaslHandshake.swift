import Broker
import KafkaProtocol
import LogFormat
import ReplicaInterface
import ReplicatedState

extension KafkaHandlers {
  func beginLogin(_ request: SaslHandshakeRequest, _ call: KafkaCall) {
    let offered = mechanisms(of: call.session)
    var response = SaslHandshakeRequest.Response()
    response.mechanisms = offered.map { Text($0.rawValue) }
    if let mechanism = offered.first(where: { $0.rawValue == request.mechanism }) {
      call.session.exchange = (SaslExchange(mechanism, nonce: Self.nonce()), isBare: call.header.version == 0)
      call.session.loginDoubt = nil
      if mechanism != .bearer { return confirmUsers(call) { call.answer(SaslHandshakeRequest.self, response) } }
    } else {
      response.error = offered.isEmpty ? .illegalSaslState : .unsupportedSaslMechanism
      report(
        offered.isEmpty
          ? "it wants to log in, but \(absenceOfSASL(on: call.session))"
          : "SASL mechanism \(request.mechanism.prefix(40).debugDescription) is not supported", "login", call.address,
        call.session.attempt)
    }
    call.answer(SaslHandshakeRequest.self, response)
  }

  /// Every login with a password confirms first: SCRAM sends the salt before a failure is known, and a wait for unknown users alone
  /// would tell who they are.
  private func confirmUsers(_ call: KafkaCall, _ next: @escaping () -> Void) {
    func finish(_ doubt: BrokerError?) {
      call.session.loginDoubt = doubt
      next()
    }
    if hasLostLeader { finish(.unconfirmed(.noLeader)) } else { broker.confirmation.confirm(for: call.caller, finish) }
  }

  /// 128 bits that a client must not be able to guess, so they come from the system and not from the environment.
  private static func nonce() -> String { "\(TopicID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max)))" }
}
