import Foundation
import TestSupport
import Testing

extension ReplicationTests.KafkaTests {
  /// The same requests to logd and to Apache Kafka; docs/kafka-differences.md has the result.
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

    private func compare(kafkaHome: String) async throws {
      try await LogdCluster.with(1) { cluster in
        let upgrade = try await run(
          Products.path("logctl"), ["cluster", "upgrade", "--yes", "--addr", cluster.addresses])
        try #require(upgrade.status == 0, "\(upgrade.errors)")
        let script = try ChildProcess(
          Python.path, ["-B", "\(Python.scripts)/kafka_oracle.py"],
          environment: ["BROKERS": "\(cluster.nodes[0].host):9092", "KAFKA_HOME": kafkaHome])
        let status = try await script.ended(within: .seconds(900))
        #expect(status == 0, "\(script.errors.suffix(20_000))")
        print(script.output, terminator: "")
      }
    }
  }
}
