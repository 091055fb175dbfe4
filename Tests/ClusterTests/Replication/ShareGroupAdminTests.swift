import Foundation
import TestSupport
import Testing

extension ReplicationTests {
  /// The cases are in Python/kafka_share_admin.py.
  @Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct ShareGroupAdminTests {
    private static let kafkaHome = ProcessInfo.processInfo.environment["KAFKA_HOME"] ?? ""

    @Test func `Members time out and join a new leader, and any node serves the settings of groups`() async throws {
      try await expectSuccess(of: "Members")
    }

    @Test(.enabled(if: !kafkaHome.isEmpty, "set KAFKA_HOME to an Apache Kafka 4.3"))
    func `Kafka's command-line tools work with share groups`() async throws { try await expectSuccess(of: "Tools") }

    private func expectSuccess(of cases: String) async throws {
      let script = try ChildProcess(
        Python.path,
        ["-B", "\(Python.scripts)/kafka_share_admin.py", Products.path("logd"), Products.path("logctl"), cases],
        environment: ["KAFKA_HOME": Self.kafkaHome])
      let status = try await script.ended(within: .seconds(900))
      #expect(status == 0, "\(script.errors.suffix(6000))")
    }
  }
}
