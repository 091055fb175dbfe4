package import Basics
package import NIOSSL
package import X509

#if canImport(FoundationEssentials)
package import FoundationEssentials
#else
package import Foundation
#endif

/// The material for one end of mutual TLS: its certificate chain, its key, and the authorities that it trusts.
package struct TLSMaterial: Sendable {
  /// The leaf first.
  package let chain: [Certificate]
  package let privateKey: Certificate.PrivateKey
  package let trust: TrustBundle
  /// Who this end is.
  package let identity: CertificateIdentity
  /// The earliest end among the certificates that lead from the leaf to its authority.
  package let end: Date
  /// The fingerprints of the leaf, and of the authorities in order. They are computed once, because they are read
  /// often.
  package let fingerprint: String
  package let authorityFingerprints: [String]
  package let sources: TLSSources

  package var leaf: Certificate { chain[0] }

  /// - Parameters: PEM.
  ///   - profile: what the leaf has to pass for.
  ///   - now: when it has to be valid.
  package init(
    certificate: String, key: String, trust: String, sources: TLSSources, profile: CertificateProfile, now: Date
  ) async throws(TLSMaterialError) {
    do {
      chain = try PEM.certificates(in: certificate)
    } catch { throw TLSMaterialError(source: sources.certificate, problem: .pem(error)) }
    do {
      privateKey = try PEM.privateKey(in: key)
    } catch { throw TLSMaterialError(source: sources.key, problem: .pem(error)) }
    do {
      self.trust = try TrustBundle(pem: trust)
    } catch { throw TLSMaterialError(source: sources.trust, problem: .pem(error)) }
    self.sources = sources
    fingerprint = chain[0].fingerprint
    authorityFingerprints = self.trust.authorities.map(\.fingerprint)
    // First of all, because a set that is replaced file by file shows itself by this.
    guard privateKey.publicKey == chain[0].publicKey else {
      throw TLSMaterialError(source: sources.key, problem: .keyMismatch(certificate: sources.certificate))
    }
    do {
      let verified = try await Self.check(chain, self.trust, profile, now)
      identity = verified.identity
      end = ChainValidity(verified.certificates).end
    } catch { throw TLSMaterialError(source: sources.certificate, problem: .leaf(error)) }
  }

  /// Everybody in a cluster has the same authorities. A leaf that our own do not vouch for is one that the others will not
  /// believe either: the old authority was dropped before the leaf was made anew. Only a server that is no node may have
  /// its certificate from elsewhere: its clients trust a public authority then, and it trusts ours.
  private static func check(
    _ chain: [Certificate], _ trust: TrustBundle, _ profile: CertificateProfile, _ now: Date
  ) async throws(VerificationError) -> VerifiedChain {
    let requirement = PeerRequirement(profile)
    do {
      return try await CertificateVerifier(trust: trust).verify(chain, for: requirement, now: now)
    } catch .unknownIssuer where profile == .server {
      let identity = try CertificateVerifier.identity(of: chain[0], for: requirement)
      try CertificateVerifier.check(datesOf: chain[0], now: now)
      return VerifiedChain(certificates: chain, identity: identity)
    }
  }
}

extension TLSMaterial {
  /// When what is in use ends, for a metric.
  package var expiry: TLSExpiry {
    TLSExpiry(
      leaf: leaf.notValidAfter,
      authorities: trust.authorities.map { .init(name: "\($0.subject)", notAfter: $0.notValidAfter) })
  }
}

/// A problem with a set of certificate, key and trusted authorities, and the file that has it.
package struct TLSMaterialError: Error, Hashable {
  /// The file, or what stands for it.
  package let source: String
  package let problem: Problem

  package enum Problem: Hashable, Sendable {
    /// It cannot be read.
    case file(FileError.Problem)
    case pem(PEMError)
    /// The leaf is not what this end needs, or not believed by its own trust bundle, so that its like would not believe it.
    case leaf(VerificationError)
    /// The certificate is the other one's name.
    case keyMismatch(certificate: String)
    /// TLS does not take it.
    case tls(String)
  }
}

extension TLSMaterialError: CustomStringConvertible {
  package var description: String {
    switch problem {
    case .file(let problem): "\(source): \(problem)"
    case .pem(let error): "\(source): \(error)"
    case .leaf(let error): "\(source): \(error)"
    case .keyMismatch(let certificate):
      "\(source): the key does not belong to the certificate in \(certificate): were both replaced?"
    case .tls(let reason): "\(source): \(reason)"
    }
  }
}

extension TLSMaterial {
  /// For TLS 1.2, by ECDHE and with authenticated encryption only: what HTTP/2 allows (RFC 9113 §9.2.2, appendix A). The
  /// suites of TLS 1.3 are all good, and BoringSSL does not let them be chosen.
  package static let cipherSuites = [
    "ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384",
    "ECDHE-RSA-AES256-GCM-SHA384", "ECDHE-ECDSA-CHACHA20-POLY1305", "ECDHE-RSA-CHACHA20-POLY1305",
  ].joined(separator: ":")

  /// For a server whose clients must show a certificate of an authority that is trusted.
  ///
  /// - Parameter applicationProtocols: for ALPN, the best first; `h2` for gRPC.
  package func serverConfiguration(applicationProtocols: [String]) throws(TLSMaterialError) -> TLSConfiguration {
    let parts = try nioSSL()
    var configuration = TLSConfiguration.makeServerConfigurationWithMTLS(
      certificateChain: parts.chain, privateKey: .privateKey(parts.key), trustRoots: .certificates(parts.roots))
    configuration.applicationProtocols = applicationProtocols
    return configuration.strict
  }

  /// For a client that shows its certificate, and looks for the server's name in the server's.
  package func clientConfiguration(applicationProtocols: [String]) throws(TLSMaterialError) -> TLSConfiguration {
    let parts = try nioSSL()
    var configuration = TLSConfiguration.makeClientConfiguration()
    configuration.certificateChain = parts.chain
    configuration.privateKey = .privateKey(parts.key)
    configuration.trustRoots = .certificates(parts.roots)
    configuration.applicationProtocols = applicationProtocols
    return configuration.strict
  }

  private func nioSSL() throws(TLSMaterialError) -> (
    chain: [NIOSSLCertificateSource], key: NIOSSLPrivateKey, roots: [NIOSSLCertificate]
  ) {
    let certificates: [NIOSSLCertificate]
    do { certificates = try chain.map { try NIOSSLCertificate($0) } } catch {
      throw TLSMaterialError(source: sources.certificate, problem: .tls("\(error)"))
    }
    let key: NIOSSLPrivateKey
    do { key = try NIOSSLPrivateKey(bytes: Array(PEM.text(of: privateKey).utf8), format: .pem) } catch {
      throw TLSMaterialError(source: sources.key, problem: .tls("\(error)"))
    }
    do {
      return (certificates.map { .certificate($0) }, key, try trust.authorities.map { try NIOSSLCertificate($0) })
    } catch {
      throw TLSMaterialError(source: sources.trust, problem: .tls("\(error)"))
    }
  }
}

extension TLSConfiguration {
  fileprivate var strict: TLSConfiguration {
    var configuration = self
    configuration.minimumTLSVersion = .tlsv12
    configuration.cipherSuites = TLSMaterial.cipherSuites
    configuration.renegotiationSupport = .none
    return configuration
  }
}

extension NIOSSLCertificate {
  convenience init(_ certificate: Certificate) throws {
    try self.init(bytes: certificate.derBytes, format: .der)
  }
}
