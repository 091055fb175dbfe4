package import Authorization
package import NIOCore

/// The requirements that a token's claims must meet.
package struct TokenRules: Hashable, Sendable {
  var issuer: String
  var audience: String
  /// The claim that names the user.
  var subjectClaim: String
  /// By how much the issuer's clock and this node's may differ.
  var clockSkew: Duration

  package init(issuer: String, audience: String, subjectClaim: String, clockSkew: Duration) {
    (self.issuer, self.audience, self.subjectClaim, self.clockSkew) = (issuer, audience, subjectClaim, clockSkew)
  }

  /// - Parameter now: in seconds since 1970.
  func check(_ claims: Claims, now: Double) throws(TokenRefusal) -> Grant {
    // By bytes: Swift's `==` takes different spellings of a letter for the same.
    guard claims.texts["iss"]?.utf8.elementsEqual(issuer.utf8) == true else {
      let found = claims.texts["iss"]?.quoted ?? "missing"
      throw TokenRefusal(.issuer, "the token's issuer (\"iss\") is \(found), which is not the server's --token-issuer")
    }
    guard claims.audiences.contains(where: { $0.utf8.elementsEqual(audience.utf8) }) else {
      let found = claims.audiences.isEmpty ? "missing" : claims.audiences.joined(separator: ", ").quoted
      throw TokenRefusal(
        .audience, "the token's audience (\"aud\") is \(found), which is not the server's --token-audience")
    }
    let skew = clockSkew / .seconds(1)
    guard let expiry = claims.expiry else { throw TokenRefusal(.time, "the token has no expiry (\"exp\")") }
    guard now < expiry + skew else {
      throw TokenRefusal(.time, "the token expired \(Self.text(seconds: now - expiry)) ago; get a new one")
    }
    if let start = claims.notBefore, now < start - skew {
      throw TokenRefusal(
        .time, "the token becomes valid (\"nbf\") in \(Self.text(seconds: start - now)); check the clocks")
    }
    guard let name = claims.texts[subjectClaim], let identity = Identity(subject: Subject(name), profile: .client)
    else {
      throw TokenRefusal(
        .subject,
        "the token's claim \(subjectClaim.quoted) must name its user: a string of 1 to 512 bytes without control characters"
      )
    }
    return Grant(identity: identity, end: expiry + skew)
  }

  private static func text(seconds: Double) -> String {
    Int64(exactly: seconds.rounded(.up)).map { "\($0) s" } ?? "\(seconds) s"
  }
}

/// The identity that an accepted token grants, and when it expires.
struct Grant: Hashable, Sendable {
  var identity: Identity
  /// In seconds since 1970.
  var end: Double

  /// nil: it has ended.
  func login(now: Double) -> TokenLogin? {
    guard now < end else { return nil }
    let milliseconds = (min(end - now, TokenLogin.longestSeconds) * 1000).rounded(.up)
    return TokenLogin(identity: identity, lifetime: .milliseconds(Int64(milliseconds)))
  }
}

/// The user of a token, who is always a client: never a node or an administrator.
package struct TokenLogin: Hashable, Sendable {
  /// A token may be valid for centuries, which overflows the timers of clients. It has to be shown again after this time.
  fileprivate static let longestSeconds = 30.0 * 24 * 3600

  package let identity: Identity
  /// From now on; at least a millisecond.
  package let lifetime: TimeAmount
}
