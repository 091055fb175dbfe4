import TestSupport
import Testing

/// The cases are in Python/logins.py.
@Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct LoginTests {
  @Test func `Tokens, and passwords in the log, admit clients for as long as they are valid`() async throws {
    let result = try await run(
      Python.path, ["-B", "\(Python.scripts)/logins.py", Products.path("logd"), Products.path("logctl")],
      within: .seconds(600))
    #expect(result.status == 0, "\(result.errors.suffix(6000))")
  }
}
