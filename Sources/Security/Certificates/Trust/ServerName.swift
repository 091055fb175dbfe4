import Basics
import SwiftASN1
import X509

/// The host or address that a client connects to. It must be among the names in the server's certificate.
package enum ServerName: Sendable, Hashable {
  case host(String)
  /// An IPv4 or IPv6 address.
  case address(String)

  /// - Parameter text: a host name or an address, without port and without brackets.
  package init(_ text: String) {
    self = IPAddressText.bytes(of: text) == nil ? .host(text) : .address(text)
  }

  package var text: String {
    switch self {
    case .host(let text), .address(let text): text
    }
  }
}

extension ServerName {
  /// Looks for it among a certificate's names, by RFC 6125: a host among the hosts, an address among the addresses. The common name
  /// counts for nothing, and neither does the address that happens to be at the other end of the connection.
  func check(_ leaf: Certificate, _ names: [AlternativeName]) async throws(VerificationError) {
    let policy =
      switch self {
      case .host(let host): ServerIdentityPolicy(serverHostname: host, serverIP: nil)
      case .address(let address): ServerIdentityPolicy(serverHostname: nil, serverIP: address)
      }
    let hosts = names.filter(\.isHost)
    // The leaf vouches for itself here: whether it is to be believed is known already.
    var verifier = Verifier(rootCertificates: CertificateStore([leaf])) {
      JudgedExtensions(verifyingCriticalExtensions: leaf.extensions.map(\.oid))
      policy
    }
    // Without names the library would take the common name for one, as was done before RFC 6125.
    guard !hosts.isEmpty,
      case .validCertificate = await verifier.validate(leaf: leaf, intermediates: CertificateStore())
    else {
      throw .nameMismatch(expected: text, names: hosts.map { "\($0)" })
    }
  }
}

/// Lets critical extensions pass that others have looked at.
private struct JudgedExtensions: VerifierPolicy {
  let verifyingCriticalExtensions: [ASN1ObjectIdentifier]

  func chainMeetsPolicyRequirements(chain: UnverifiedCertificateChain) -> PolicyEvaluationResult { .meetsPolicy }
}
