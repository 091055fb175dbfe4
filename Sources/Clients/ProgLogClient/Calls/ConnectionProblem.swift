import Certificates
import GRPCCore
import X509

#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

/// Why there is no connection to a server, in words; where a reason is known that is none of the network's, they end with what to do.
///
/// Settings go by their names in this library; `logctl` puts its options in their place (`Failure.text`).
struct ConnectionProblem: CustomStringConvertible {
  let description: String

  /// - Parameter tls: `nil`: plaintext, or there was no connection to speak of.
  init(_ error: any Error, tls: ServerTLS?) {
    let root = ProgLogError.root(of: error)
    self.description =
      tls.flatMap { Self.text($0, HandshakeFailure(root)) } ?? Self.text(root, isSecure: tls != nil)
      ?? ProgLogError.rootCause(of: error)
  }

  /// Explains an error from reaching another service, or one that expects TLS. It matches the error's text, because the
  /// libraries have no distinct types for these cases.
  private static func text(_ root: any Error, isSecure: Bool) -> String? {
    let text = "\(root)"
    if text.hasPrefix("UnableToParseFrame") {
      return
        "what answers there is not gRPC: use the gRPC port (8400 by default), not the one for HTTP, gossip or probes"
    }
    guard text.contains("closed the connection before completing") else { return nil }
    // Kafka's port, gossip's and one with TLS all close it without a word.
    let advice = "it closed the connection at once: use the gRPC port (8400 by default), not Kafka's (9092)"
    return isSecure ? advice : "\(advice); if this is the gRPC port and it uses TLS, set ClientSecurity.tls"
  }

  private static func text(_ tls: ServerTLS, _ failure: HandshakeFailure?) -> String? {
    // BoringSSL knows only that our verification failed.
    if let refusal = tls.verification.error { return "its certificate is refused: \(Self.text(refusal))" }
    return switch failure {
    case .refusedByPeer(let alert): Self.text(refusedFor: alert, tls.identity)
    case .notTLS, .closed:
      "it does not speak TLS: leave out the TLS options, or use its gRPC port (8400 by default)"
    case let failure?: "\(failure)"
    case nil: nil
    }
  }

  private static func text(_ refusal: VerificationError) -> String {
    switch refusal {
    case .expired: "\(refusal): renew it there, with 'logctl certs renew'"
    case .unknownIssuer: "\(refusal): trust the cluster's authority (TLSFiles.authorities)"
    case .nameMismatch: "\(refusal): use one of these names in the address or as TLSFiles.serverName"
    default: "\(refusal)"
    }
  }

  /// An alert of TLS says little, and logd's the same for every certificate that it does not believe.
  private static func text(refusedFor alert: String, _ identity: TLSMaterial.Identity?) -> String {
    guard let leaf = identity?.chain.first else {
      return "it requires a client certificate: give yours (TLSFiles.certificate, TLSFiles.privateKey)"
    }
    if leaf.notValidAfter < Date() {
      return "it refuses this client's certificate: \(leaf.subject) has expired: it was valid until "
        + "\(DateText.text(leaf.notValidAfter)): renew it with 'logctl certs renew'"
    }
    return "it refuses this client's certificate (\(alert)): \(leaf.subject) is signed by \(leaf.issuer): is that the "
      + "cluster's authority, and is it a certificate for clients?"
  }
}
