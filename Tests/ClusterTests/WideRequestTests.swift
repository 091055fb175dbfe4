import TestSupport
import Testing

/// The cases are in Python/wide_requests.py.
@Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct WideRequestTests {
  @Test func `Requests with thousands of partitions are answered whole and in order`() async throws {
    let result = try await run(
      Python.path, ["-B", "\(Python.scripts)/wide_requests.py", Products.path("logd"), Products.path("logctl")],
      within: .seconds(300))
    #expect(result.status == 0, "\(result.errors.suffix(6000))")
  }
}
