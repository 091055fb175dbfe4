import NIOSSL
import TestSupport
import Testing

@testable import KafkaClient

/// As in Java, every certificate of a truststore is trusted, also one that is no root.
@Suite struct TrustTests {
  /// - Returns: why the broker is not trusted.
  private func refusal(of broker: PublicCertificate, trusting file: String) async throws -> KafkaClientError? {
    let tls = TLSConfiguration.makeServerConfiguration(
      certificateChain: try NIOSSLCertificate.fromPEMFile(broker.chain).map { .certificate($0) },
      privateKey: .privateKey(try NIOSSLPrivateKey(file: broker.key, format: .pem)))
    var refusal: KafkaClientError?
    try await ScriptedBroker.with(
      properties: "security.protocol=SSL\nssl.truststore.location=\(file)", tls: try NIOSSLContext(configuration: tls),
      { _, _, _, _ in nil },
      test: { source, _ in
        do { _ = try await source.cluster() } catch let error as KafkaClientError { refusal = error }
      })
    return refusal
  }

  @Test(arguments: 0..<3)
  func `A broker is trusted by any certificate of its chain, and only under its name`(
    depth: Int
  ) async throws {
    func trusted(_ files: PublicCertificate) -> String { [files.leaf, files.intermediate, files.root][depth] }
    let (broker, other) = (
      try await PublicCertificate(names: "IP:127.0.0.1"), try await PublicCertificate(names: "DNS:other.test")
    )
    #expect(try await refusal(of: broker, trusting: trusted(broker)) == nil)
    #expect(try await refusal(of: broker, trusting: trusted(other))?.says("is not trusted") == true)
    #expect(try await refusal(of: other, trusting: trusted(other))?.says("is not for 127.0.0.1") == true)
  }
}
