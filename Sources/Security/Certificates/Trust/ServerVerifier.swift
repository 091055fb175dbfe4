package import X509

#if canImport(FoundationEssentials)
package import FoundationEssentials
#else
package import Foundation
#endif

/// Verifies a client's server, which may be a proxy in front of the cluster. The certificate must come from a trusted
/// authority, be valid for servers, and have the requested name. ``CertificateVerifier`` has further requirements,
/// which only a cluster's own certificates meet.
package struct ServerVerifier: Sendable {
  /// `nil`: the system's.
  private let authorities: [Certificate]?
  /// `nil`: the caller checks the name.
  private let name: ServerName?

  package init(authorities: [Certificate]?, name: ServerName?) {
    self.authorities = authorities
    self.name = name
  }

  /// - Parameter chain: as the server has shown it, the leaf first.
  /// - Returns: the way to the authority.
  package func verify(_ chain: [Certificate], now: Date) async throws(VerificationError) -> [Certificate] {
    guard let leaf = chain.first else { throw .noCertificate }
    let path = try await path(leaf, chain.dropFirst(), now)
    guard Self.isForServing(leaf) else {
      throw .invalid("\(leaf.subject) is not a server certificate: its extended key usage has no serverAuth")
    }
    let names = (try? leaf.extensions.subjectAlternativeNames).map { $0.compactMap { AlternativeName($0) } }
    try await name?.check(leaf, names ?? [])
    return path
  }

  private func path(
    _ leaf: Certificate, _ others: ArraySlice<Certificate>, _ now: Date
  ) async throws(VerificationError) -> [Certificate] {
    // A server's own certificate among the authorities is trusted as it is, whether it may sign or not.
    if let authorities, authorities.contains(leaf) {
      try CertificateVerifier.check(datesOf: leaf, now: now)
      return [leaf]
    }
    return try await CertificatePath.find(from: leaf, through: others, to: authorities, now: now)
  }

  /// One without the extension is for everything (RFC 5280 §4.2.1.12).
  private static func isForServing(_ leaf: Certificate) -> Bool {
    guard let usages = try? leaf.extensions.extendedKeyUsage else { return true }
    return usages.contains(.serverAuth) || usages.contains(.any)
  }
}
