import TestSupport
import Testing

/// The cases are in Python/logins.py.
@Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct LoginTests {
  @Test func `Tokens open every port until they expire, with the keys that their issuer has now`() async throws {
    let result = try await run(
      Python.path, ["-B", "\(Python.scripts)/logins.py", Products.path("logd"), Products.path("logctl")],
      within: .seconds(600))
    #expect(result.status == 0, "\(result.errors.suffix(6000))")
  }
}
