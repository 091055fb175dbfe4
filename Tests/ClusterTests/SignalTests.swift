import Foundation
import TestSupport
import Testing

@Suite(.enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"))
struct SignalTests {
  @Test("two signals at once, as from timeout or a shell, are one wish to stop")
  func simultaneous() async throws {
    let directory = try TemporaryDirectory()
    let node = try await LogdProcess(dataDirectory: directory.file("data"))
    // Send different signals, because the kernel coalesces identical ones.
    node.child.send(SIGTERM)
    node.child.send(SIGINT)
    #expect(try await node.child.ended() == 0, "\(node.child.errors)")
    #expect(LogdProcess.logLine("stopped", in: node.child.errors) != nil, "\(node.child.errors)")
  }

  @Test("a node that crashes says so, and dies of the signal", arguments: [(SIGILL, "SIGILL"), (SIGABRT, "SIGABRT")])
  func crash(signal: Int32, name: String) async throws {
    let directory = try TemporaryDirectory()
    let node = try await LogdProcess(
      dataDirectory: directory.file("data"), environment: ["SWIFT_BACKTRACE": "enable=no"])
    node.child.send(signal)
    #expect(try await node.child.ended() == -signal)
    let lines = node.child.errors.split(separator: "\n").filter { $0.contains(" crashed with \(name). ") }
    #expect(lines.count == 1 && lines.first?.hasPrefix("logd ") == true, "\(node.child.errors)")
  }
}
