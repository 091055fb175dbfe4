import Certificates

/// Which certificates a node goes by, as SHA-256 fingerprints in lower-case hexadecimal.
package struct NodeFingerprints: Sendable, Hashable {
  package struct Use: Sendable, Hashable {
    /// The fingerprint of the certificate that the node presents.
    package var certificate: String
    /// The fingerprints of the authorities that it trusts.
    package var authorities: [String]

    package init(certificate: String, authorities: [String]) {
      self.certificate = certificate
      self.authorities = authorities
    }
  }

  /// To clients, and of clients.
  package var server: Use
  /// To other nodes, and of other nodes.
  package var peer: Use
  /// Whether each Kafka listener that is given a certificate of its own presents it, by the listener's name.
  package var areListenersLoaded: [String: Bool] = [:]

  package init(server: Use, peer: Use) {
    self.server = server
    self.peer = peer
  }
}

extension NodeFingerprints.Use {
  init(_ material: TLSMaterial) {
    self.init(certificate: material.fingerprint, authorities: material.authorityFingerprints)
  }
}
