import TestSupport
import Testing

/// The cases are in Python/queue_workers.py.
@Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct QueueWorkerTests {
  private func runCases(_ arguments: String...) async throws -> (status: Int32, errors: String) {
    let result = try await run(
      Python.path,
      ["-B", "\(Python.scripts)/queue_workers.py", Products.path("logd"), Products.path("logctl")] + arguments,
      within: .seconds(900))
    return (result.status, String(result.errors.suffix(6000)))
  }

  @Test func `Workers over gRPC and HTTP finish each record once, whatever happens to its topic or leader`()
    async throws
  {
    let result = try await runCases()
    #expect(result.status == 0, "\(result.errors)")
  }

  @Test(.enabled(if: SmallDisk.isAvailable, "needs root, to mount a small file system"))
  func `A full disk refuses a result with its acknowledgement, and the queue goes on when there is space`() async throws
  {
    let disk = try await SmallDisk(bytes: 24 << 20)
    let result = try await runCases("--small-disk", disk.path, "FullDisk")
    try await disk.unmount()
    #expect(result.status == 0, "\(result.errors)")
  }
}
