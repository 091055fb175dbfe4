import Foundation
import TestSupport
import Testing

/// One real node with an archive.
@Suite(
  .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"),
  .enabled(if: Python.isInstalled, "run 'make deps'")) struct BackupTests
{
  private static let url = "s3://backups/logs"

  private let s3: S3Server
  private let directory: TemporaryDirectory

  init() async throws { (s3, directory) = (try await S3Server(isFaulty: false), try TemporaryDirectory()) }

  private func start(interval: String, environment: [String: String]? = nil) async throws -> LogdProcess {
    try await LogdProcess(
      dataDirectory: directory.file("data"), arguments: ["--archive-url", Self.url, "--archive-interval", interval],
      environment: environment ?? s3.environment)
  }

  @discardableResult
  private func logctl(_ arguments: [String]) async throws -> String {
    let result = try await runLogctl(arguments, environment: s3.environment)
    guard result.status == 0 else { throw NeverHappened(description: "logctl \(arguments): \(result.errors)") }
    return result.output
  }

  private func restoredValues() async throws -> [String] {
    try await logctl(["restore", Self.url, "--data-dir", directory.file("restored")])
    let node = try await LogdProcess(dataDirectory: directory.file("restored"))
    defer { withExtendedLifetime(node) {} }
    return try await logctl(["consume", "--addr", node.rpcAddress]).split(separator: "\n").map(String.init)
  }

  private func awaitProblem(_ text: String, of node: LogdProcess) async throws {
    try await eventually("the status says '\(text)'", every: .milliseconds(200)) {
      try await logctl(["cluster", "status", "--addr", node.rpcAddress]).contains(text) ? () : nil
    }
    #expect(node.child.errors.lines(containing: text).count == 1)
  }

  @Test func `A clean stop uploads the last records`() async throws {
    let node = try await start(interval: "1h")
    try await logctl(["produce", "--addr", node.rpcAddress, "first", "last"])
    #expect(try await node.stop() == 0)
    #expect(try await restoredValues() == ["first", "last"])
  }

  @Test func `A data directory that is put back from a copy begins a new period, loudly`() async throws {
    let (data, copy) = (directory.file("data"), directory.file("copy"))
    let (abandoned, new) = ((1...6).map { "abandoned \($0)" }, (1...9).map { "new \($0)" })
    for values in [["first"], abandoned, new] {
      let node = try await start(interval: "1s")
      for value in values { try await logctl(["produce", "--addr", node.rpcAddress, value]) }
      if values == new { try await awaitProblem("the log differs from its archive", of: node) }
      #expect(try await node.stop() == 0)
      if values == ["first"] { try FileManager.default.copyItem(atPath: data, toPath: copy) }
      guard values == abandoned else { continue }
      try FileManager.default.removeItem(atPath: data)
      try FileManager.default.moveItem(atPath: copy, toPath: data)
    }
    #expect(try await restoredValues() == ["first"] + new)
  }

  @Test func `A store that never answers shows in the status and the log, and does not hold up a stop`() async throws {
    // A stopped process still accepts connections.
    let silent = try await LogdProcess(dataDirectory: directory.file("silent"))
    silent.child.send(SIGSTOP)
    let endpoint = "http://\(silent.httpAddress)"
    let node = try await start(
      interval: "1s",
      environment: S3Server.keys.merging(["AWS_ENDPOINT_URL": endpoint, "AWS_ENDPOINT_URL_S3": endpoint]) { $1 })
    try await awaitProblem("uploads are more than 7 seconds behind", of: node)
    #expect(try await node.stop() == 0)
    #expect(node.child.errors.contains("stopping without the last upload"))
    withExtendedLifetime(silent) {}
  }

  @Test func `An interrupted verify removes its copy, and fails`() async throws {
    let temporary = try TemporaryDirectory()
    // Its refusals and pauses keep the command busy for long enough.
    let slow = try await S3Server(isFaulty: true)
    let writer = try await start(interval: "1s", environment: slow.environment)
    let environment = slow.environment.merging(["TMPDIR": temporary.path]) { $1 }
    let errors = try await eventually("a verify is interrupted") { () -> String? in
      let verify = try ChildProcess(Products.path("logctl"), ["backup", "verify", Self.url], environment: environment)
      try await eventually("it has begun", every: .milliseconds(1)) {
        try !verify.isRunning || !FileManager.default.contentsOfDirectory(atPath: temporary.path).isEmpty ? () : nil
      }
      verify.send(SIGINT)
      let status = try await verify.ended()
      try #require(try FileManager.default.contentsOfDirectory(atPath: temporary.path).isEmpty)
      return status > 0 && verify.errors.contains("interrupted") ? verify.errors : nil
    }
    #expect(errors.contains("the backup was not verified"))
    withExtendedLifetime(writer) {}
  }
}
