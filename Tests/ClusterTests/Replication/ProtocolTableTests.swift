import TestSupport
import Testing

extension ReplicationTests {
  /// One table of operations and failures through gRPC, HTTP and Kafka's protocol. The cases are in Python/protocol_cases.py.
  @Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct ProtocolTableTests {
    @Test func `Every protocol answers as was recorded, except for the listed changes`() async throws {
      let script = try ChildProcess(
        Python.path, ["-B", "\(Python.scripts)/protocol_table.py", Products.path("logd"), Products.path("logctl")])
      let status = try await script.ended(within: .seconds(300))
      #expect(status == 0, "\(script.output.prefix(20_000))\(script.errors.suffix(6000))")
    }
  }
}
