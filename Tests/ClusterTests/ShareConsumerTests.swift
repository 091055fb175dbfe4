import TestSupport
import Testing

@Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct ShareConsumerTests {
  @Test func `A share session holds its user's locks, within rights and limits`() async throws {
    try await expectSuccess(of: "share_sessions.py")
  }

  @Test func `The share consumers of Java and librdkafka work through a queue, and through killed leaders`()
    async throws
  {
    try await expectSuccess(of: "share_consumers.py")
  }

  private func expectSuccess(of script: String) async throws {
    let result = try await run(
      Python.path, ["-B", "\(Python.scripts)/\(script)", Products.path("logd"), Products.path("logctl")],
      within: .seconds(900))
    #expect(result.status == 0, "\(result.errors.suffix(6000))")
  }
}
