import Testing
import TraceExport

@inline(never) private func descend(_ depth: Int) -> Int { depth == 0 ? 0 : descend(depth - 1) / 2 + depth }

struct CrashReportTests {
  @Test func `An overflow of the stack is reported`() async throws {
    let crash = try await #require(processExitsWith: .failure, observing: [\.standardErrorContent]) {
      CrashReport.install(program: "logd")
      CrashReport.coverStackOverflow()
      print(descend(.max))
    }
    #expect(String(decoding: crash.standardErrorContent, as: UTF8.self).contains("crashed with SIGSEGV"))
  }
}
