import Authorization
import Broker
import ConfigFiles
import KafkaProtocol
import LogFormat
import ReplicaInterface
import ReplicatedState

/// A client is the user that it logged in as, or else the owner of its certificate, or else anonymous.
extension KafkaHandlers {
  func mechanisms(of session: KafkaSession) -> [SaslExchange.Mechanism] {
    SaslExchange.Mechanism.allCases.filter { session.security.logins.contains($0 == .bearer ? .token : .password) }
  }

  /// Explains why a client that tries SASL cannot log in.
  func absenceOfSASL(on session: KafkaSession) -> String {
    "the listener \(session.listener.name) takes no passwords and no tokens: use "
      + "security.protocol=\(session.security.protocolName), or another listener"
  }

  var accounts: Accounts {
    Accounts(
      file: users?.contents, table: broker.gate.accessTable, firstCredentials: broker.gate.firstCredentials,
      gate: broker.gate)
  }

  /// Whether the client has shown as much as its listener asks for.
  func knows(_ session: KafkaSession) -> Bool { session.security.admitsAnybody || session.principal != nil }

  /// Throws if the user that the client logged in as has been removed.
  func checkLogin(of session: KafkaSession) throws(Refusal) {
    guard let login = session.login else { return }
    guard let renewed = accounts.renewed(login) else {
      throw Refusal(reason: "user \(login.identity.subject) was removed", label: "login")
    }
    session.login = renewed
  }

  /// Until a client is known, it may only ask for versions and log in. It may log in again at any time (KIP-368), and has to once its token
  /// has expired.
  func admit(_ api: KafkaAPI, _ session: KafkaSession) throws(Refusal) {
    try checkLogin(of: session)
    switch (api, session.exchange) {
    case (.apiVersions, _), (.saslHandshake, nil), (.saslAuthenticate, _?): return
    case (.saslAuthenticate, nil) where !session.security.usesSASL: return
    case (.saslAuthenticate, nil), (_, _?):
      throw Refusal(reason: "\(api.name) is not allowed at this stage of a login", label: "login")
    default:
      if let login = session.login, login.hasExpired(at: environment.now) {
        throw Refusal(
          reason: "the token of \(login.identity.subject) has expired, and it did not log in again", label: "login")
      }
      // Here and not by each request's rights: some need none, and the leader does not see the certificate of a forwarded one.
      if let identity = session.principal?.identity, let reason = broker.gate.revocation(of: identity) {
        throw Refusal(reason: reason, label: "login")
      }
      if knows(session) { return }
      let logins = session.security.logins.map { $0 == .certificate ? "a certificate that names its owner" : "a \($0)" }
      throw Refusal(
        reason:
          "\(api.name) needs a login on the listener \(session.listener.name): \(logins.joined(separator: " or "))",
        label: "login")
    }
  }
}
