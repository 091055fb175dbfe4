import Foundation
import TestSupport
import Testing

extension ReplicationTests.KafkaTests {
  /// The same requests to logd and to Apache Kafka; docs/kafka-differences.md has the results.
  @Suite struct Oracle {
    private static let kafkaHome = ProcessInfo.processInfo.environment["KAFKA_HOME"] ?? ""

    @Test(arguments: [2, 3])
    func `Answers are those that Kafka was recorded to give, except for the documented differences`(
      version: Int
    ) async throws {
      try await compare(at: version, kafkaHome: "")
    }

    @Test(.enabled(if: !kafkaHome.isEmpty, "set KAFKA_HOME to an Apache Kafka 4.3"), arguments: [2, 3])
    func `Answers are those of a running Kafka, except for the documented differences`(version: Int) async throws {
      try await compare(at: version, kafkaHome: Self.kafkaHome)
    }

    private func compare(at version: Int, kafkaHome: String) async throws {
      try await LogdCluster.with(1, arguments: ["--initial-cluster-version", "\(version)"]) { cluster in
        let script = try ChildProcess(
          Python.path, ["-B", "\(Python.scripts)/kafka_oracle.py"],
          environment: [
            "BROKERS": "\(cluster.nodes[0].host):9092", "KAFKA_HOME": kafkaHome, "CLUSTER_VERSION": "\(version)",
          ])
        let status = try await script.ended(within: .seconds(900))
        #expect(status == 0, "\(script.errors.suffix(20_000))")
        print(script.output, terminator: "")
      }
    }
  }
}
