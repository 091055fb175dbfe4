import Certificates
import FoundationEssentials
import KubernetesClient
import X509

/// The credentials that a copier presents to the servers: an administrator's certificate, which needs no line in the
/// access list.
enum CopierCredentials {
  /// Nothing revokes it when its mirror is deleted, so it is short; its last third outlasts a weekend without an operator.
  private static let lifetime = Duration.seconds(9 * 24 * 60 * 60)
  /// In the servers' audit logs.
  private static let commonName = "proglog-mirror"

  /// Those of `secret` while they are good, or new ones; nil when the servers speak plaintext.
  static func current(
    in secret: KubernetesObject?, _ log: Situation
  ) throws(CertificateIssuerError) -> AdminCredentials? {
    // Without an authority of its own, the operator can only share what it was given.
    guard log.builder.inputs.tlsMode == .managed else {
      return try AdminCertificates().credentials(log.builder, log.observation)
    }
    let time = log.observation.time
    let authority = AuthorityState(
      CertificateSecret(log.observation[.secret, Names.authoritySecret(log.name)], time: time), time: time)
    guard let issuer = authority.issuer, let trust = try? TrustBundle(authority.trusted).text() else {
      throw CertificateIssuerError(what: "the copier's certificate", problem: "there is no authority yet")
    }
    let now = Date(seconds: time)
    let signers = authority.signing.map { [$0.certificate] } ?? authority.trusted
    if let pair = try? KeyPair(SecretContents(secret), certificate: Names.certificateKey, key: Names.privateKeyKey),
      (try? pair.identity())?.role == .admin, !Lifetime.isRenewalDue(pair.leaf, now: now),
      signers.contains(where: { $0.hasSigned(pair.leaf) })
    {
      return AdminCredentials(authorities: trust, certificate: pair.certificateText, privateKey: pair.keyText)
    }
    do {
      let issued = try issuer.issue(CertificateRequest(profile: .admin, name: commonName, lifetime: lifetime), now: now)
      return AdminCredentials(
        authorities: trust, certificate: try issued.certificateText(), privateKey: try issued.privateKeyText())
    } catch { throw CertificateIssuerError(what: "the copier's certificate", problem: "\(error)") }
  }
}
