/// Why a token is not accepted. Its text is for the caller and the log, and never has the token in it.
package struct TokenRefusal: Error, Hashable, CustomStringConvertible {
  /// In metrics.
  package enum Reason: String, CaseIterable, Sendable {
    /// The caller has no certificate either.
    case missing
    case malformed
    case algorithm
    case issuer
    case audience
    /// Expired, not valid yet, or without an expiry.
    case time
    case subject
    case unknownKey = "unknown_key"
    case signature
    /// The token may be good: this node cannot check it at the moment.
    case unavailable
  }

  package let reason: Reason
  package let description: String
  /// The user that the token names, unverified. It is only for the log.
  package internal(set) var user: String?

  init(_ reason: Reason, _ description: String) { (self.reason, self.description) = (reason, description) }

  /// Whether the caller should try again with the same token.
  package var isTemporary: Bool { reason == .unavailable }
}

extension String {
  /// For a message about text that a stranger wrote: short, quoted, and on one line.
  var quoted: String { String(unicodeScalars.prefix(200)).debugDescription }
}
