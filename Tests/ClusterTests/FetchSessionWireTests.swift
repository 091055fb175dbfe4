import TestSupport
import Testing

@Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct FetchSessionWireTests {
  @Test func `A fetch session tells its client of every change, and of nothing else`() async throws {
    let result = try await run(
      Python.path, ["-B", "\(Python.scripts)/fetch_sessions.py", Products.path("logd"), Products.path("logctl")],
      within: .seconds(600))
    #expect(result.status == 0, "\(result.errors.suffix(6000))")
  }
}
