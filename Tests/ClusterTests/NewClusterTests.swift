import CommitLog
import Foundation
import LogFormat
import TestSupport
import Testing

/// Tests a cluster in its first minutes: its version, and topics that are used before they are created.
@Suite(.enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"))
struct NewClusterTests {
  private func logctl(
    _ command: String, at node: LogdProcess
  ) async throws -> (status: Int32, output: String, errors: String) {
    try await runLogctl(command.split(separator: " ").map(String.init) + ["--addr", node.rpcAddress])
  }

  @Test("a new cluster has topics at once, and raising its version is a success that changes nothing")
  func newestVersion() async throws {
    let directory = try TemporaryDirectory()
    let node = try await LogdProcess(dataDirectory: directory.file("data"))
    #expect(try await logctl("topics create orders", at: node).status == 0)
    let upgrade = try await logctl("cluster upgrade", at: node)
    #expect(upgrade.status == 0)
    #expect(upgrade.output.hasSuffix("version \(newestClusterVersion), the newest that its members support\n"))
    #expect(try await node.stop() == 0)
  }

  @Test("a cluster cannot begin below version 6, and the refusal names the release to upgrade to")
  func lowerVersion() async throws {
    let directory = try TemporaryDirectory()
    let refusal = await #expect(throws: NeverHappened.self) {
      try await LogdProcess(dataDirectory: directory.file("data"), arguments: ["--initial-cluster-version", "5"]).stop()
    }
    let text = refusal?.description ?? ""
    #expect(text.contains("--initial-cluster-version") && text.contains("0.6.0"), "\(text)")
    #expect(!FileManager.default.fileExists(atPath: directory.file("data")))
  }

  @Test("a bootstrap that ended before its version entry has the newest version after the next start")
  func interruptedBootstrap() async throws {
    let directory = try TemporaryDirectory()
    #expect(try await LogdProcess(dataDirectory: directory.file("data")).stop() == 0)
    // The second entry has the version, so this leaves what a crash between the two would.
    let log = try Log(directory: directory.file("data"))
    try log.truncate(from: LogIndex(2))
    try log.close()
    let node = try await LogdProcess(dataDirectory: directory.file("data"))
    #expect(try await logctl("topics create orders", at: node).status == 0)
    let status = try await logctl("cluster status --format json", at: node).output
    #expect(status.contains("\"cluster_version\":\(newestClusterVersion)"), "\(status)")
    #expect(try await node.stop() == 0)
  }

  @Test("with --dev, producers of every protocol create their topic, and consumers do not")
  func firstUse() async throws {
    let directory = try TemporaryDirectory()
    let node = try await LogdProcess(
      dataDirectory: directory.file("data"), arguments: ["--dev", "--kafka-auto-create", "3"])
    #expect(try await logctl("consume --topic misspelt", at: node).status != 0)
    #expect(try await logctl("topics describe misspelt", at: node).status != 0)
    let produced = try await logctl("produce --topic by-grpc --key customer-7 chair table", at: node)
    #expect(produced.status == 0, "\(produced.errors)")
    // All at once: each of them finds the topic missing.
    let posts = try await run(
      "/usr/bin/curl",
      ["-sS", "--parallel", "--parallel-immediate", "--max-time", "60", "-d", #"{"record":{"value":"aGk="}}"#]
        + Array(repeating: "http://\(node.httpAddress)/topics/by-http", count: 8))
    #expect(posts.output.lines(containing: "places").count == 8, "\(posts.output)")
    let kafka = try await run(
      "/usr/bin/kcat", ["-b", try kafkaAddress(of: node), "-P", "-t", "by-kafka"], input: Data("lamp\n".utf8))
    #expect(kafka.status == 0, "\(kafka.errors)")
    let topics = try await logctl("topics list", at: node).output.split(separator: "\n").dropFirst()
    #expect(
      topics.map { $0.split(separator: " ").prefix(3).joined(separator: " ") }
        == ["by-grpc 3 2", "by-http 3 8", "by-kafka 3 1"])
    #expect(node.child.errors.lines(containing: "created a topic on its first use").count == 3)
    #expect(try await node.stop() == 0)
  }

  @Test("without --dev a missing topic is an error, and the log names the client and both remedies once")
  func missingTopic() async throws {
    let directory = try TemporaryDirectory()
    let node = try await LogdProcess(dataDirectory: directory.file("data"))
    #expect(try await logctl("produce --topic orders chair", at: node).status != 0)
    _ = try await askForMissingTopic("orders", at: node)
    let report = try await askForMissingTopic("orders", at: node)
    #expect(report["topic"] == "orders" && report["client_id"] == "shop")
    #expect(
      report["what_to_do"]
        == "create it with 'logctl topics create orders', or start logd with --kafka-auto-create 1 to create topics on first use"
    )
    #expect(try await node.stop() == 0)
    #expect(node.child.errors.lines(containing: Self.missing).count == 1)
  }

  private static let missing = "a Kafka client asked for a topic that does not exist"

  private func kafkaAddress(of node: LogdProcess) throws -> String {
    try #require(LogdProcess.logLine("serving Kafka's clients", in: node.child.errors)?["kafka_addr"])
  }

  /// - Returns: what the server has logged of it.
  private func askForMissingTopic(_ topic: String, at node: LogdProcess) async throws -> [String: String] {
    let listed = try await run(
      "/usr/bin/kcat", ["-b", try kafkaAddress(of: node), "-L", "-t", topic, "-X", "client.id=shop"])
    #expect(listed.output.contains("Unknown topic or partition"), "\(listed)")
    return try await eventually("the topic is logged") { LogdProcess.logLine(Self.missing, in: node.child.errors) }
  }
}
