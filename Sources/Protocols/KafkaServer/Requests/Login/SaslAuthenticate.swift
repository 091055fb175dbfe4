import Authorization
import BearerTokens
import Broker
import KafkaProtocol
import NIOCore
import ReplicaInterface

extension KafkaHandlers {
  /// Before a failed login is answered, to slow guessing down: Kafka's `connection.failed.authentication.delay.ms`.
  private static let failureDelay = TimeAmount.milliseconds(100)

  func authenticate(_ request: SaslAuthenticateRequest, _ call: KafkaCall) {
    guard let step = call.session.exchange?.state.take(Array(buffer: request.token), accounts) else {
      return call.answer(
        SaslAuthenticateRequest.self,
        .with {
          $0.error = .illegalSaslState
          $0.message = absenceOfSASL(on: call.session)
        })
    }
    perform(step, call)
  }

  /// The connection's next request waits until this one is answered, so the exchange does not change meanwhile.
  private func perform(_ step: SaslExchange.Step?, _ call: KafkaCall) {
    guard let step, !call.isEnded else { return }
    if step == SaslExchange.wrongCredentials, let doubt = call.session.loginDoubt {
      return perform(.tryAgain("the user or the password is wrong or new, and \(doubt)"), call)
    }
    switch step {
    case .challenge(let token): answer(token, call)
    case .success(let login, let token): succeed(login, token, call)
    case .failure(let reason): fail(reason, call)
    case .tryAgain(let reason):
      // Clients take any error code for final, and connect again after a closed connection.
      report("login postponed: \(reason)", "login", call.address, call.session.attempt)
      close(call, with: nil)
    case .check(let check):
      let isTaken = passwordChecks.value.add(check) { [self] result in
        switch result {
        case .success(let login): perform(login.map { .success($0, token: "") } ?? SaslExchange.wrongCredentials, call)
        case .failure(let error): perform(.tryAgain("\(error)"), call)
        }
      }
      if !isTaken { perform(.tryAgain("\(PasswordChecks.maximumWaiting) passwords wait to be checked"), call) }
    case .verify(let token):
      let verdict = tokens?.verify(token, from: call.address, for: call.session.attempt, on: call.eventLoop)
      verdict?.assumeIsolated().whenSuccess { [self] result in
        perform(call.session.exchange?.state.verified(result, at: environment.now), call)
      }
    }
  }

  private func answer(_ token: String, lifetime: TimeAmount = .zero, _ call: KafkaCall) {
    let bytes = ByteBuffer(string: token)
    if call.isBare { return call.finish(.init(parts: [ByteBuffer(integer: Int32(bytes.readableBytes)), bytes])) }
    call.answer(
      SaslAuthenticateRequest.self,
      .with { ($0.token, $0.lifetimeMilliseconds) = (bytes, (lifetime.nanoseconds + 999_999) / 1_000_000) })
  }

  private func succeed(_ login: KafkaLogin, _ token: String, _ call: KafkaCall) {
    // Requests that are under way, and the connection's producers and members, belong to the first user.
    if let first = call.session.login?.identity.subject, first != login.identity.subject {
      return fail("this connection is \(first)'s, and cannot log in again as \(login.identity.subject)", call)
    }
    (call.session.login, call.session.exchange) = (login, nil)
    guard case .token(let end) = login.basis else { return answer(token, call) }
    answer(token, lifetime: max(end - environment.now, .milliseconds(1)), call)
  }

  private func fail(_ reason: String, _ call: KafkaCall) {
    report("login failed: \(reason)", "login", call.address, call.session.attempt)
    let parts = SaslAuthenticateRequest.encode(
      .with { ($0.error, $0.message) = (.saslAuthenticationFailed, reason) }, to: call.header)
    close(call, with: call.isBare ? nil : parts)
  }

  /// The delay counts from the request, so that it also hides how long the check took.
  private func close(_ call: KafkaCall, with parts: [ByteBuffer]?) {
    call.eventLoop.assumeIsolated().scheduleTask(deadline: call.began + Self.failureDelay) {
      call.finish(.init(parts: parts, closes: true))
    }
  }
}
