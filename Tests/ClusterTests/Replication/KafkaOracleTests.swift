import Foundation
import LogFormat
import TestSupport
import Testing

extension ReplicationTests.KafkaTests {
  /// The same requests to logd and to Apache Kafka; docs/reference/kafka-differences.md has the results.
  @Suite struct Oracle {
    private static let kafkaHome = ProcessInfo.processInfo.environment["KAFKA_HOME"] ?? ""
    /// The older cluster versions that have topics. In the tests' arguments, `nil` stands for a node with default settings.
    private static let olderVersions: [UInt32?] = (ClusterVersion.topics.rawValue..<ClusterVersion.newest.rawValue)
      .map { $0 }
    /// These two use every file of recorded answers once.
    private static let recordedVersions: [UInt32?] = [nil, ClusterVersion.topics.rawValue]

    @Test(arguments: [nil] + olderVersions)
    func `Answers are those that Kafka was recorded to give, except for the documented differences`(
      version: UInt32?
    ) async throws {
      try await compare(at: version, kafkaHome: "")
    }

    @Test(.enabled(if: !kafkaHome.isEmpty, "set KAFKA_HOME to an Apache Kafka 4.3"), arguments: recordedVersions)
    func `Answers are those of a running Kafka, except for the documented differences`(version: UInt32?) async throws {
      try await compare(at: version, kafkaHome: Self.kafkaHome)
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

    private func compare(at version: UInt32?, kafkaHome: String) async throws {
      let arguments = version.map { ["--initial-cluster-version", "\($0)"] } ?? []
      try await LogdCluster.with(1, arguments: arguments) { cluster in
        try await expectSuccess(
          of: "kafka_oracle.py", cluster, ["KAFKA_HOME": kafkaHome, "CLUSTER_VERSION": version?.description ?? ""])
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
