import Authorization
import Broker
import ConfigFiles
import KafkaProtocol

/// A client is the user that it logged in as, or else the owner of its certificate.
extension KafkaHandlers {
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

  /// Kafka's name for the security of the port.
  var listenerName: String { (users == nil ? "" : "SASL_") + (broker.gate.hasAccessRules ? "SSL" : "PLAINTEXT") }
}
