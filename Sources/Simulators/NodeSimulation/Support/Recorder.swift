import NIOCore
import SimulatorCore

/// The record of a run: its transcript, coverage, fingerprint and first failure.
final class Recorder {
  struct Violation {
    var check: String
    var what: String
    var time: VirtualTime
  }

  private let scheduler: Scheduler
  let transcript: Transcript?
  private(set) var coverage: [String: Int] = [:]
  private(set) var fingerprint: UInt64 = 0
  private(set) var violation: Violation?

  init(_ scheduler: Scheduler, transcript: Transcript?) {
    self.scheduler = scheduler
    self.transcript = transcript
  }

  var time: VirtualTime { VirtualTime(nanoseconds: scheduler.now.uptimeNanoseconds) }

  func note(_ text: @autoclosure () -> String) {
    if let transcript, !scheduler.hasEnded { transcript.add("\(time) \(text())") }
  }

  func cover(_ situation: String) {
    if !scheduler.hasEnded { coverage[situation, default: 0] += 1 }
  }

  func fail(_ check: String, _ what: String) {
    guard violation == nil, !scheduler.hasEnded else { return }
    note("FAILED \(check): \(what)")
    violation = Violation(check: check, what: what, time: time)
  }

  /// Adds to the fingerprint, as FNV-1a does with bytes.
  func mix(_ value: UInt64) { fingerprint = (fingerprint ^ value) &* 0x100_0000_01B3 }
}
