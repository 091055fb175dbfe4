import Foundation
import TestSupport
import Testing

extension ReplicationTests {
  /// Kafka's producers when requests are late, refused or of unknown outcome. The checks are the classes of `kafka_producers.py`.
  @Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct KafkaProducerTests {
    /// - Parameters:
    ///   - files: the contents of the files that these variables name.
    ///   - meanwhile: runs beside the checks.
    private func check(
      _ name: String, nodes: Int, arguments: [String], files: [String: String] = [:],
      meanwhile: (LogdCluster, ChildProcess) async throws -> Void = { _, _ in }
    ) async throws {
      let directory = try TemporaryDirectory()
      var environment: [String: String] = [:]
      for (variable, contents) in files {
        environment[variable] = directory.file(variable)
        try contents.write(toFile: directory.file(variable), atomically: true, encoding: .utf8)
      }
      try await LogdCluster.with(nodes, arguments: arguments, environment: environment) { cluster in
        let upgrade = try await runLogctl(["cluster", "upgrade", "--yes", "--addr", cluster.addresses])
        try #require(upgrade.status == 0, "\(upgrade.errors)")
        let brokers = cluster.nodes.map { "\($0.host):9092" }.joined(separator: ",")
        let client = try ChildProcess(
          Python.path, ["-B", "\(Python.scripts)/kafka_producers.py", name],
          environment: ["BROKERS": brokers, "LOGCTL": Products.path("logctl")])
        try await meanwhile(cluster, client)
        guard try await client.ended(within: .seconds(900)) == 0 else {
          throw NeverHappened(description: "the client ended with \(client.errors.suffix(6000))")
        }
      }
      withExtendedLifetime(directory) {}
    }

    @Test func `Late, refused and oversized requests lose and duplicate nothing`() async throws {
      try await check("Requests", nodes: 3, arguments: ["--election-timeout", "10s"])
    }

    @Test func `A team gets only its share of the producer table`() async throws {
      let files = [
        "LOGD_LIMITS_FILE": "topics:\n  shop.*: {partitions: 2000}\n",
        "LOGD_KAFKA_USERS_FILE": "users: {ann: sesame}\n",
      ]
      try await check("Teams", nodes: 1, arguments: [], files: files) { cluster, client in
        try await eventually("the log names the team", within: .seconds(900)) { () -> Void? in
          let lines = cluster.nodes[0].log.split(whereSeparator: \.isNewline)
          if lines.contains(where: { $0.contains("used up its share") && $0.contains("topics shop.*") }) { return () }
          guard client.isRunning else { throw NeverHappened(description: "no line names the team: \(client.errors)") }
          return nil
        }
      }
    }

    @Test func `A consumer reaches the end of a partition whose last marker or tombstone is gone`() async throws {
      try await check(
        "Compaction", nodes: 1,
        arguments: ["--max-store-bytes", "128KiB", "--max-record-bytes", "32KiB", "--retention-interval", "1s"])
    }

    @Test func `A leader without a quorum reports a write's outcome as unknown, and judges no sequence`() async throws {
      try await check("WithoutQuorum", nodes: 3, arguments: ["--election-timeout", "3s"]) { cluster, client in
        try await eventually("the client is connected", within: .seconds(120)) {
          client.output.contains("connected\n") || !client.isRunning ? () : nil
        }
        let followers = cluster.others(than: try await cluster.leader())
        for follower in followers { follower.send(SIGSTOP) }
        defer { for follower in followers { follower.send(SIGCONT) } }
        client.send(SIGUSR1)
        _ = try await client.ended()
      }
    }
  }
}
