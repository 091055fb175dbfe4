#if canImport(FoundationEssentials)
package import FoundationEssentials
#else
package import Foundation
#endif

/// Why a certificate cannot be made.
package enum IssuingError: Error, Hashable {
  /// The name, and what is wrong with it.
  case invalidName(String, String)
  /// A server whose certificate names no host is refused by every client.
  case noHost(CertificateProfile)
  case invalidLifetime(Duration)
  case authorityExpired(subject: String, notAfter: Date)
  case authorityNotYetValid(subject: String, notBefore: Date)
  /// No certificate in the bundle belongs to the key.
  case keyOfNoAuthority
  /// Not one of our profiles: what is made anew must be known.
  case notRenewable(IdentityError)
  /// A failure of the libraries below.
  case failed(String)
}

extension IssuingError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .invalidName(let name, let problem): "'\(name)' \(problem)"
    case .noHost(let profile):
      """
      \(profile.title) needs the host name or IP address at which clients reach it: they check only these, and not its \
      name
      """
    case .invalidLifetime(let lifetime): "a lifetime of \(lifetime) is too short: it must be at least one second"
    case .authorityExpired(let subject, let notAfter):
      "the authority \(subject) expired at \(DateText.text(notAfter)): create a new one"
    case .authorityNotYetValid(let subject, let notBefore):
      "the authority \(subject) is not valid until \(DateText.text(notBefore)): is the clock right?"
    case .keyOfNoAuthority: "the key belongs to no authority in the bundle"
    case .notRenewable(let error): "it cannot be renewed: \(error)"
    case .failed(let reason): "cannot create the certificate: \(reason)"
    }
  }
}
