import TestSupport
import Testing

/// The cases are in Python/http_topics.py.
@Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct HTTPTopicsTests {
  @Test func `Values in JSON come back as they were sent, and streams of events resume and end`() async throws {
    let result = try await run(
      Python.path, ["-B", "\(Python.scripts)/http_topics.py", Products.path("logd"), Products.path("logctl")],
      within: .seconds(300))
    #expect(result.status == 0, "\(result.errors.suffix(6000))")
  }
}
