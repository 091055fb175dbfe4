import Algorithms
import Broker
import Certificates
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

extension KafkaHandlers {
  func describeUsers(_ request: DescribeUserScramCredentialsRequest, _ call: KafkaCall) {
    readAccess(.users, request, call, named: request.users?.count ?? 0) { table, response in
      let named = request.users?.map { ExactText($0.name) } ?? []
      let counts = Dictionary(named.map { ($0, 1) }, uniquingKeysWith: +)
      response.results = (named.isEmpty ? table.users : named.uniqued(on: \.self).map(\.text)).map { user in
        var result = DescribeUserScramCredentialsRequest.Result.with { $0.user = user }
        let credentials = table.credentials(of: user)
        if counts[ExactText(user), default: 1] > 1 {
          result.refuse(KafkaFailure(.duplicateResource, "the request names this user twice"))
        } else if credentials.isEmpty {
          result.refuse(KafkaFailure(.access(.noCredential(user: user, nil))))
        } else {
          result.credentials = credentials.map { mechanism, credential in
            .with { ($0.mechanism, $0.iterations) = (mechanism.rawValue, Int32(clamping: credential.iterations)) }
          }
        }
        return result
      }
    }
  }

  /// Each user is changed as a whole, or not at all.
  func alterUsers(_ request: AlterUserScramCredentialsRequest, _ call: KafkaCall) {
    call.work.compute(rows: request.deletions.count + request.upsertions.count) {
      Self.changes(in: request)
    } then: { users, changes in
      self.alter(users, changes, call)
    }
  }

  private static func changes(
    in request: AlterUserScramCredentialsRequest
  ) -> (users: [ExactText], changes: [Result<AccessAdmin.UserChange, KafkaFailure>]) {
    let parts: [UserPart] =
      request.deletions.map { (ExactText($0.user), $0.mechanism, nil) }
      + request.upsertions.map { (ExactText($0.user), $0.mechanism, $0) }
    let (users, byUser) = (parts.map(\.user).uniqued(on: \.self), Dictionary(grouping: parts, by: \.user))
    let changes = users.map { user in
      Result { () throws(KafkaFailure) in try Self.change(of: user, byUser[user] ?? []) }
    }
    return (users, changes)
  }

  private func alter(_ users: [ExactText], _ changes: [Result<AccessAdmin.UserChange, KafkaFailure>], _ call: KafkaCall)
  {
    broker.accessAdmin.changeUsers(changes.compactMap { try? $0.get() }, for: call.caller) { outcome in
      var (response, refusals) = (AlterUserScramCredentialsRequest.Response(), ((try? outcome.get()) ?? [])[...])
      for (user, change) in zip(users, changes) {
        var result = AlterUserScramCredentialsRequest.Result.with { $0.user = user.text }
        result.refuse(ifFailed: outcome, or: change)
        if result.error == .none, case let refusal?? = refusals.popFirst() {
          result.refuse(KafkaFailure(.access(refusal)))
        }
        response.results.append(result)
      }
      call.answer(AlterUserScramCredentialsRequest.self, response)
    }
  }

  /// A deletion has no upsertion.
  private typealias UserPart = (
    user: ExactText, mechanism: Int8, upsertion: AlterUserScramCredentialsRequest.Upsertion?
  )

  private static func change(of user: ExactText, _ parts: [UserPart]) throws(KafkaFailure) -> AccessAdmin.UserChange {
    var credentials: [ScramMechanism: ScramCredential?] = [:]
    for part in parts {
      guard let mechanism = ScramMechanism(rawValue: part.mechanism) else {
        throw KafkaFailure(
          .unsupportedSaslMechanism, "mechanism \(part.mechanism) is neither SCRAM-SHA-256 nor SCRAM-SHA-512")
      }
      let credential = try part.upsertion.map { upsertion throws(KafkaFailure) in
        try ScramCredential(upsertion, mechanism)
      }
      guard credentials.updateValue(credential, forKey: mechanism) == nil else {
        throw KafkaFailure(.duplicateResource, "the request changes this user's \(mechanism) password twice")
      }
      if let problem = AccessChange.credential(user: user, mechanism, credential).problem {
        throw KafkaFailure(.unacceptableCredential, problem)
      }
    }
    return (user.text, credentials)
  }
}

extension ScramCredential {
  fileprivate init(
    _ upsertion: AlterUserScramCredentialsRequest.Upsertion, _ mechanism: ScramMechanism
  ) throws(KafkaFailure) {
    let salted = Array(upsertion.saltedPassword.readableBytesView)
    guard salted.count == mechanism.keyBytes else {
      throw KafkaFailure(
        .unacceptableCredential,
        "the salted password has \(salted.count) bytes, and \(mechanism) needs \(mechanism.keyBytes)")
    }
    let keys = ScramKeys(saltedPassword: salted, ScramHash(mechanism))
    self.init(
      salt: Array(upsertion.salt.readableBytesView), iterations: Int(upsertion.iterations),
      storedKey: keys.stored, serverKey: keys.server)
  }
}
