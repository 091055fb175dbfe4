import Foundation
import ProgLogClient
import TestSupport
import Testing

@Suite(.enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"))
struct ExternalKafkaCertificateTests {
  @Test("Kafka's external port presents its own certificate once that exists, renews it, and admits only our clients")
  func certificate() async throws {
    let (security, files) = (try await ClusterSecurity(), try TemporaryDirectory())
    let (chain, key, addresses) = (files.file("tls.crt"), files.file("tls.key"), files.file("addresses.yaml"))
    try "members: {node-1: \"127.0.0.1:1\"}\n".write(toFile: addresses, atomically: true, encoding: .utf8)
    let node = try await LogdProcess(
      dataDirectory: files.file("data"),
      arguments: try await security.arguments(of: "node-1", host: "127.0.0.1")
        + ["--kafka-external-port", "0", "--kafka-addresses-file", addresses],
      environment: ["PROGLOG_KAFKA_EXTERNAL_TLS_CERT_FILE": chain, "PROGLOG_KAFKA_EXTERNAL_TLS_KEY_FILE": key])
    let listening = try #require(LogdProcess.logLine("serving Kafka's clients", in: node.child.errors))
    let inside = try #require(listening["kafka_addr"])
    let outside = "127.0.0.1:" + (try #require(listening["external_port"]))
    try "members: {node-1: \"\(outside)\"}\n".write(toFile: addresses, atomically: true, encoding: .utf8)
    let (ours, client) = (security.authority.bundle, try await security.authority.issueClient("root"))
    let admin = try await security.authority.issueAdmin("admin")

    func connects(_ address: String, trusting root: String, as client: TLSPaths) async throws -> Bool {
      let settings = [
        "security.protocol=ssl", "ssl.ca.location=\(root)", "ssl.certificate.location=\(client.certificate)",
        "ssl.key.location=\(client.key)",
      ]
      let kcat = try ChildProcess(
        "/usr/bin/kcat", ["-b", address, "-L", "-m", "60"] + settings.flatMap { ["-X", $0] })
      defer { kcat.send(SIGKILL) }
      return try await eventually("kcat gets metadata or fails") { () -> Bool? in
        if kcat.output.contains("1 brokers") { return true }
        return kcat.errors.contains("FAIL") ? false : nil
      }
    }
    func reload(until message: String) async throws {
      let before = node.child.errors.lines(containing: message).count
      node.child.send(SIGHUP)
      try await eventually(message) { node.child.errors.lines(containing: message).count > before ? () : nil }
    }
    func install(_ certificate: PublicCertificate) async throws {
      try await run("/bin/cp", [certificate.chain, certificate.key, files.path])
      try await reload(until: "certificates replaced")
    }
    func reported() async throws -> String? {
      let tls = TLSFiles(authorities: ours, certificate: admin.certificate, privateKey: admin.key)
      let report = try await AdminClient(timeout: .seconds(60), connectionTimeout: .seconds(60), security: .tls(tls))
        .status(
          of: NodeAddress(parsing: node.rpcAddress))
      return report.settings["kafka-external-certificate"]
    }

    let fallback = "a Kafka listener presents the node's own certificate"
    #expect(LogdProcess.logLine(fallback, in: node.child.errors)?["error"]?.contains(chain) == true)
    #expect(try await connects(outside, trusting: ours, as: client))
    #expect(try await reported() == "missing")
    let metrics = try await run("/usr/bin/curl", ["-s", "http://\(node.opsAddress)/metrics"]).output
    #expect(metrics.contains("proglog_tls_certificate_expiry_timestamp_seconds{use=\"kafka-external\"} 0"))

    let first = try await PublicCertificate(names: "IP:127.0.0.1")
    try await install(first)
    #expect(try await reported() == "loaded")
    #expect(try await connects(outside, trusting: first.root, as: client))
    #expect(try await connects(inside, trusting: ours, as: client))
    #expect(try await !connects(outside, trusting: ours, as: client))
    let other = try await TestAuthority()
    let stranger = try await other.issueClient("root")
    #expect(try await !connects(outside, trusting: first.root, as: stranger))

    let renewed = try await PublicCertificate(names: "IP:127.0.0.1")
    try await install(renewed)
    try FileManager.default.removeItem(atPath: key)
    try await reload(until: "certificates not replaced")
    #expect(try await connects(outside, trusting: renewed.root, as: client))

    // The set that was kept must not outlive a change of the authorities.
    let both = try String(contentsOfFile: ours, encoding: .utf8) + String(contentsOfFile: other.bundle, encoding: .utf8)
    try both.write(toFile: ours, atomically: true, encoding: .utf8)
    try await reload(until: fallback)
    #expect(try await connects(outside, trusting: ours, as: stranger))
    #expect(try await node.stop() == 0)
  }
}
