package import NIOCore
package import NIOSSL
import Synchronization
import X509

#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

/// The verification of one server, in the handshakes of a client's connections to it.
///
/// It replaces NIOSSL's own, which takes a certificate with the address at the other end of the connection for one with the name
/// that was asked for, and which says only that it failed.
package final class ServerVerification: Sendable {
  private let verifier: ServerVerifier
  private let refusal = Mutex<VerificationError?>(nil)

  package init(_ verifier: ServerVerifier) { self.verifier = verifier }

  /// Why the server was refused, if it was when it was called last.
  package var error: VerificationError? { refusal.withLock { $0 } }

  /// For NIOSSL, on the event loop.
  @Sendable package func callback(
    _ shown: [NIOSSLCertificate], _ promise: EventLoopPromise<NIOSSLVerificationResultWithMetadata>
  ) {
    // Unstructured for the reasons of ``PeerVerification``.
    promise.completeWithTask { await self.verify(shown) }
  }

  private func verify(_ shown: [NIOSSLCertificate]) async -> NIOSSLVerificationResultWithMetadata {
    do {
      let path = try await verifier.verify(PeerVerification.parse(shown), now: Date())
      refusal.withLock { $0 = nil }
      return .certificateVerified(VerificationMetadata(try PeerVerification.validated(path)))
    } catch {
      refusal.withLock { $0 = error }
      return .failed
    }
  }
}
