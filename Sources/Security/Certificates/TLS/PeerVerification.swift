import NIOCore
import NIOSSL
import SwiftASN1
import Synchronization
import X509

/// The verification of one connection's peer, in its handshake.
///
/// It replaces NIOSSL's own, because that says only that it failed; what the operator of a cluster needs to know is
/// why. Both follow RFC 5280; this one is swift-certificates' and knows our profiles.
final class PeerVerification: Sendable {
  private let verifier: CertificateVerifier
  private let requirement: PeerRequirement
  private let issuers: KnownIssuers
  private let clock: WallClock
  private let revocation: @Sendable (CertificateIdentity) -> String?
  private let verified = Mutex<[Certificate]?>(nil)
  private let failure = Mutex<VerificationError?>(nil)

  init(
    _ verifier: CertificateVerifier, _ requirement: PeerRequirement, issuers: KnownIssuers, clock: WallClock,
    revocation: @escaping @Sendable (CertificateIdentity) -> String?
  ) {
    self.issuers = issuers
    self.revocation = revocation
    self.verifier = verifier
    self.requirement = requirement
    self.clock = clock
  }

  /// Why the peer was refused, if it was.
  var error: VerificationError? { failure.withLock { $0 } }

  /// For NIOSSL, on the event loop.
  func callback(_ shown: [NIOSSLCertificate], _ promise: EventLoopPromise<NIOSSLVerificationResultWithMetadata>) {
    // Unstructured, as the library verifies asynchronously and an event loop waits for nobody. It does no I/O and ends by
    // itself soon; the handshake goes on when it does, or is given up before.
    promise.completeWithTask { await self.verify(shown) }
  }

  private func verify(_ shown: [NIOSSLCertificate]) async -> NIOSSLVerificationResultWithMetadata {
    do {
      let chain = try await verifier.verify(Self.parse(shown), for: requirement, now: clock.now())
      issuers.note(chain.certificates)
      verified.withLock { $0 = chain.certificates }
      return .certificateVerified(VerificationMetadata(try Self.validated(chain.certificates)))
    } catch {
      failure.withLock { $0 = error }
      return .failed
    }
  }

  static func parse(_ shown: [NIOSSLCertificate]) throws(VerificationError) -> [Certificate] {
    guard shown.count <= CertificateVerifier.maximumChain else {
      throw .tooManyCertificates(count: shown.count, limit: CertificateVerifier.maximumChain)
    }
    do { return try shown.map { try Certificate(derEncoded: $0.toDERBytes()) } } catch { throw .invalid("\(error)") }
  }

  static func validated(_ path: [Certificate]) throws(VerificationError) -> NIOSSL.ValidatedCertificateChain {
    do { return try .init(path.map { try NIOSSLCertificate($0) }) } catch { throw .invalid("\(error)") }
  }

  /// Who the peer is, once the handshake is over.
  ///
  /// A resumed session has no handshake in which certificates are verified. It was made under this very context, whose key
  /// alone opens its ticket, so the authorities are the same; what has changed since is the time.
  func peer(with leaf: NIOSSLCertificate) throws(VerificationError) -> (CertificateIdentity, ChainValidity) {
    let certificate = try Self.parse([leaf])[0]
    let identity = try CertificateVerifier.identity(of: certificate, for: requirement)
    guard let path = verified.withLock({ $0.take() }) ?? issuers.path(from: certificate) else {
      throw .invalid("its session was resumed, but its issuer is unknown")
    }
    for link in path { try CertificateVerifier.check(datesOf: link, now: clock.now()) }
    if let reason = revocation(identity) { throw .revoked(reason) }
    return (identity, ChainValidity(path))
  }
}
