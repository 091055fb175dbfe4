import Foundation
import TestSupport
import Testing

extension ReplicationTests.KafkaTests {
  /// The same requests to logd and to Apache Kafka; docs/reference/kafka-differences.md has the results.
  @Suite struct Oracle {
    private static let kafkaHome = ProcessInfo.processInfo.environment["KAFKA_HOME"] ?? ""

    @Test func `Answers are those that Kafka was recorded to give, except for the documented differences`() async throws
    {
      try await compare(kafkaHome: "")
    }

    @Test(.enabled(if: !kafkaHome.isEmpty, "set KAFKA_HOME to an Apache Kafka 4.3"))
    func `Answers are those of a running Kafka, except for the documented differences`() async throws {
      try await compare(kafkaHome: Self.kafkaHome)
    }

    @Test func `Rights, quotas and passwords mean what they meant in Kafka's recorded answers`() async throws {
      try await compareRights(kafkaHome: "")
    }

    @Test(.enabled(if: !kafkaHome.isEmpty, "set KAFKA_HOME to an Apache Kafka 4.3"))
    func `Rights, quotas and passwords mean what they mean in a running Kafka`() async throws {
      try await compareRights(kafkaHome: Self.kafkaHome)
    }

    private func compareRights(kafkaHome: String) async throws {
      let security = try await ClusterSecurity()
      try "p, root, *, admin\n".write(toFile: security.policyFile, atomically: true, encoding: .utf8)
      _ = try await security.authority.issueAdmin("admin")
      try await LogdCluster.with(1, security: security) { cluster in
        try await expectSuccess(
          of: "kafka_rights_oracle.py", cluster,
          ["KAFKA_HOME": kafkaHome, "CERTIFICATES": security.authority.directory.path])
      }
    }

    private func compare(kafkaHome: String) async throws {
      try await LogdCluster.with(1) { cluster in
        try await expectSuccess(of: "kafka_oracle.py", cluster, ["KAFKA_HOME": kafkaHome])
      }
    }

    private func expectSuccess(of name: String, _ cluster: LogdCluster, _ variables: [String: String]) async throws {
      let script = try ChildProcess(
        Python.path, ["-B", "\(Python.scripts)/\(name)"],
        environment: variables.merging(["BROKERS": "\(cluster.nodes[0].host):9092"]) { $1 })
      let status = try await script.ended(within: .seconds(900))
      #expect(status == 0, "\(script.errors.suffix(20_000))")
      print(script.output, terminator: "")
    }
  }
}
