import TestSupport
import Testing

extension ReplicationTests {
  /// The cases are in Python/kafka_assigned_groups.py.
  @Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct KafkaAssignedGroupTests {
    @Test func `Members of the consumer protocol share partitions, and keep them when the leader dies`() async throws {
      let result = try await run(
        Python.path,
        ["-B", "\(Python.scripts)/kafka_assigned_groups.py", Products.path("logd"), Products.path("logctl")],
        within: .seconds(600))
      #expect(result.status == 0, "\(result.errors.suffix(6000))")
    }
  }
}
