import SwiftASN1
package import X509
@_spi(FixedExpiryValidationTime) package import X509

#if canImport(FoundationEssentials)
package import FoundationEssentials
#else
package import Foundation
#endif

/// Says whether a chain of certificates is to be believed, and if not, why.
package struct CertificateVerifier: Sendable {
  /// Certificates that a peer may show: enough for every hierarchy, too few to keep us busy with.
  package static let maximumChain = 8

  package let trust: TrustBundle

  package init(trust: TrustBundle) { self.trust = trust }

  /// - Parameters:
  ///   - chain: the leaf, and what leads from it to an authority of the bundle, in any order.
  ///   - now: the time at which all of it has to be valid.
  package func verify(
    _ chain: [Certificate], for requirement: PeerRequirement, now: Date
  ) async throws(VerificationError) -> VerifiedChain {
    guard let leaf = chain.first else { throw .noCertificate }
    guard chain.count <= Self.maximumChain else {
      throw .tooManyCertificates(count: chain.count, limit: Self.maximumChain)
    }
    let path = try await CertificatePath.find(
      from: leaf, through: chain.dropFirst(), to: trust.authorities, now: now)
    // Read the leaf's identity only now that a trusted authority vouches for it.
    let identity = try Self.identity(of: leaf, for: requirement)
    if let name = requirement.serverName { try await name.check(leaf, identity.names) }
    return VerifiedChain(certificates: path, identity: identity)
  }

  /// Who a leaf says that somebody is, if that is enough.
  static func identity(
    of leaf: Certificate, for requirement: PeerRequirement
  ) throws(VerificationError) -> CertificateIdentity {
    let subject = "\(leaf.subject)"
    let identity: CertificateIdentity
    do { identity = try CertificateIdentity(leaf) } catch { throw .unusable(subject: subject, error) }
    guard identity.satisfies(requirement.profile) else {
      throw .wrongProfile(subject: subject, is: identity.role, needed: requirement.profile)
    }
    return identity
  }

  static func check(datesOf certificate: Certificate, now: Date) throws(VerificationError) {
    let subject = "\(certificate.subject)"
    if now > certificate.notValidAfter {
      throw .expired(subject: subject, notAfter: certificate.notValidAfter, now: now)
    }
    if now < certificate.notValidBefore {
      throw .notYetValid(subject: subject, notBefore: certificate.notValidBefore, now: now)
    }
  }

  /// - Throws: ``VerificationError/keyMismatch(subject:)``.
  package static func check(_ key: Certificate.PrivateKey, belongsTo leaf: Certificate) throws(VerificationError) {
    guard key.publicKey == leaf.publicKey else { throw .keyMismatch(subject: "\(leaf.subject)") }
  }
}

/// Certificates that are believed: from the leaf to the authority.
package struct VerifiedChain: Sendable, Hashable {
  package let certificates: [Certificate]
  package let identity: CertificateIdentity
}

/// Why somebody's certificate is not believed.
package enum VerificationError: Error, Hashable {
  case noCertificate
  case tooManyCertificates(count: Int, limit: Int)
  /// No authority that is trusted has signed it.
  case unknownIssuer(issuer: String, trusted: [String])
  case expired(subject: String, notAfter: Date, now: Date)
  case notYetValid(subject: String, notBefore: Date, now: Date)
  /// It is believed, but does not say who somebody is.
  case unusable(subject: String, IdentityError)
  case wrongProfile(subject: String, is: CertificateProfile, needed: CertificateProfile)
  /// It is for other hosts.
  case nameMismatch(expected: String, names: [String])
  /// Somebody else has its key.
  case keyMismatch(subject: String)
  /// The server's administrator has revoked it, with this explanation.
  case revoked(String)
  /// It breaks another rule of RFC 5280.
  case invalid(String)
}

extension VerificationError {
  /// For metrics: few, and always the same.
  package var label: String {
    switch self {
    case .noCertificate: "no_certificate"
    case .tooManyCertificates: "too_many_certificates"
    case .unknownIssuer: "unknown_issuer"
    case .expired: "expired"
    case .notYetValid: "not_yet_valid"
    case .unusable: "unusable"
    case .wrongProfile: "wrong_profile"
    case .nameMismatch: "name_mismatch"
    case .keyMismatch: "key_mismatch"
    case .revoked: "revoked"
    case .invalid: "invalid"
    }
  }
}

extension VerificationError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .noCertificate: "there is no certificate"
    case .tooManyCertificates(let count, let limit): "the chain has \(count) certificates, and the limit is \(limit)"
    case .unknownIssuer(let issuer, let trusted):
      "signed by \(issuer), which is not one of the trusted authorities (\(trusted.joined(separator: "; ")))"
    case .expired(let subject, let notAfter, let now):
      "\(subject) has expired: it was valid until \(DateText.text(notAfter)), and it is \(DateText.text(now))"
    case .notYetValid(let subject, let notBefore, let now):
      "\(subject) is not valid until \(DateText.text(notBefore)), and it is \(DateText.text(now)): is the clock right?"
    case .unusable(let subject, let error): "\(subject) does not identify anyone: \(error)"
    case .wrongProfile(let subject, let role, let needed):
      """
      \(subject) is \(role.title), where \(needed.title) is needed: make one by 'logctl certs issue --profile \
      \(needed.rawValue) --name NAME\(needed.isForServing ? " --dns HOST" : "") --dir DIRECTORY-OF-CA.PEM'
      """
    case .nameMismatch(let expected, let names):
      "it is not for '\(expected)', but for \(names.isEmpty ? "no host" : names.joined(separator: ", "))"
    case .keyMismatch(let subject): "the key does not belong to the certificate of \(subject)"
    case .revoked(let reason): reason
    case .invalid(let reason): "it is invalid: \(reason)"
    }
  }
}

/// The way from a leaf to an authority that is trusted.
enum CertificatePath {
  /// - Parameters:
  ///   - others: what the peer has shown beside the leaf, in any order.
  ///   - authorities: `nil`: the system's.
  ///   - now: the time at which all of it has to be valid.
  /// - Returns: the leaf first.
  static func find(
    from leaf: Certificate, through others: ArraySlice<Certificate>, to authorities: [Certificate]?, now: Date
  ) async throws(VerificationError) -> [Certificate] {
    let roots = authorities.map { CertificateStore($0) } ?? .systemTrustRoots
    var verifier = Verifier(rootCertificates: roots) {
      RFC5280Policy(fixedExpiryValidationTime: now)
      IssuerPolicy()
    }
    switch await verifier.validate(leaf: leaf, intermediates: CertificateStore(others)) {
    case .validCertificate(let path): return Array(path)
    case .couldNotValidate(let failures):
      guard let failure = failures.first else {
        let issuer = others.last?.issuer ?? leaf.issuer
        throw .unknownIssuer(issuer: "\(issuer)", trusted: authorities?.map { "\($0.subject)" } ?? ["the system's"])
      }
      throw error(failure, now)
    }
  }

  /// The library says in text only why it refuses a chain.
  private static func error(
    _ failure: CertificateValidationResult.PolicyFailure, _ now: Date
  ) -> VerificationError {
    do {
      for certificate in failure.chain { try CertificateVerifier.check(datesOf: certificate, now: now) }
    } catch { return error }
    return .invalid("\(failure.policyFailureReason)")
  }
}

/// Checks that issuers may sign (RFC 5280 §6.1.4 n), which `RFC5280Policy` omits. The code that verifies the leaf reads
/// the extensions that `RFC5280Policy` does not know.
private struct IssuerPolicy: VerifierPolicy {
  let verifyingCriticalExtensions: [ASN1ObjectIdentifier] = [
    .X509ExtensionID.subjectAlternativeName, .X509ExtensionID.extendedKeyUsage,
  ]

  func chainMeetsPolicyRequirements(chain: UnverifiedCertificateChain) -> PolicyEvaluationResult {
    for issuer in chain.dropFirst() {
      // An authority of version 1 has no place to say that it is one; who trusts it has said so.
      if issuer == chain.last, issuer.version == .v1 { continue }
      if let reason = TrustBundle.reasonNotToSign(issuer) {
        return .failsToMeetPolicy(reason: "\(issuer.subject) signed a certificate, but must not: \(reason)")
      }
    }
    return .meetsPolicy
  }
}
