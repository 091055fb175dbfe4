import Authorization
import NIOCore

/// A login that has succeeded.
struct KafkaLogin: Equatable {
  /// A login by password ends when its user is removed, and not when the password changes.
  enum Basis: Equatable {
    case file
    /// The user is the same one while it has this ``AccessTable/incarnation(of:)``, or one of these salts. Only the salts outlast
    /// a table that is decoded anew.
    case log(incarnation: [UInt8], salts: [[UInt8]])
    case token(end: NIODeadline)
  }

  var identity: Identity
  var basis: Basis

  /// nil: the login has no token.
  var expiry: NIODeadline? { if case .token(let end) = basis { end } else { nil } }

  func hasExpired(at now: NIODeadline) -> Bool { expiry.map { now >= $0 } ?? false }
}
