import Authorization
import CommitLog
import NIOCore

/// A login that has succeeded.
struct KafkaLogin: Equatable {
  /// What it rests on. It ends when that does.
  enum Basis: Equatable {
    case file(PasswordUsers.User)
    case log(ScramMechanism, ScramCredential)
    case token(end: NIODeadline)
  }

  var identity: Identity
  var basis: Basis

  func hasExpired(at now: NIODeadline) -> Bool { if case .token(let end) = basis { now >= end } else { false } }
}
