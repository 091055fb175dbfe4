import TestSupport
import Testing

@Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct LogctlRecordsTests {
  @Test func `logctl decodes, encodes, bounds and trims records, and changes settings`() async throws {
    let result = try await run(
      Python.path, ["-B", "\(Python.scripts)/logctl_records.py", Products.path("logd"), Products.path("logctl")],
      within: .seconds(600))
    #expect(result.status == 0, "\(result.errors.suffix(6000))")
  }
}
