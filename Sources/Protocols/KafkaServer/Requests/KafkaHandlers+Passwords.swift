package import Authorization
import BearerTokens
import Broker
package import NIOCore

extension KafkaHandlers {
  private struct LoginUnavailable: Error, CustomStringConvertible {
    let description: String
  }

  /// Checks a password that comes with every request, as on the schema registry's port. Call it on the event loop.
  ///
  /// - Parameter completion: gets nil for a wrong password, and an error if the node cannot tell now.
  package func logIn(
    _ name: String, password: String, from address: SocketAddress?,
    completion: @escaping (Result<Identity?, any Error>) -> Void
  ) {
    func finish(_ result: Result<KafkaLogin?, any Error>) {
      if case .success(nil) = result {
        let attempt = LoginAttempt(.registry, mechanism: "Basic", user: name)
        report("the user name or the password is wrong", "login", address, attempt)
      }
      completion(result.map { $0?.identity })
    }
    let revision = broker.gate.accessRevision
    check(password, of: name) { [self] result in
      guard case .success(nil) = result else { return finish(result) }
      broker.confirmation.confirm(for: Caller(identity: nil, address: address)) { [self] unconfirmed in
        if let unconfirmed { return finish(.failure(unconfirmed)) }
        if broker.gate.accessRevision == revision { finish(result) } else { check(password, of: name, finish) }
      }
    }
  }

  private func check(_ password: String, of name: String, _ finish: @escaping (Result<KafkaLogin?, any Error>) -> Void)
  {
    switch SaslExchange.step(for: name, password: password, accounts) {
    case .success(let login, _): finish(.success(login))
    case .tryAgain(let reason): finish(.failure(LoginUnavailable(description: reason)))
    case .check(let check):
      guard !passwordChecks.value.addRemembering(check, completion: finish) else { return }
      finish(.failure(LoginUnavailable(description: "too many logins are waiting: try again")))
    case .failure, .challenge, .verify: finish(.success(nil))
    }
  }
}
