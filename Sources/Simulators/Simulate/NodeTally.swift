import NodeSimulation
import SimulatorCore

/// The sum of what workers of `simulate node` print: `begin SEED`, then `failed WHY`, or `passed EVENTS MILLISECONDS` and a
/// `covered COUNT SITUATION` for each situation.
struct NodeTally {
  private(set) var passed = 0
  private(set) var failures: [(seed: UInt64, text: String)] = []
  /// The seed that began last.
  private(set) var current: UInt64?
  private(set) var pairs = FeaturePairs()
  private var events = 0
  private var milliseconds = 0
  private var coverage: [Substring: (times: Int, seeds: Int)] = [:]

  static func lines(for outcome: World.Outcome) -> String {
    "passed \(outcome.events) \(outcome.time.nanoseconds / 1_000_000)"
      + outcome.coverage.map { "\ncovered \($1) \($0)" }.joined()
  }

  mutating func add(_ output: String) {
    for line in output.split(separator: "\n") {
      let fields = line.split(separator: " ", maxSplits: 2)
      switch (fields.first, fields.count) {
      case ("begin", 2): current = UInt64(fields[1])
      case ("failed", 3): failures.append((current ?? 0, "\(fields[1]) \(fields[2])"))
      case ("passed", 3):
        passed += 1
        pairs.beginRun()
        events += Int(fields[1]) ?? 0
        milliseconds += Int(fields[2]) ?? 0
      case ("covered", 3):
        pairs.reached(fields[2])
        let before = coverage[fields[2]] ?? (0, 0)
        coverage[fields[2]] = (before.times + (Int(fields[1]) ?? 0), before.seeds + 1)
      default: break
      }
    }
  }

  var report: String {
    coverage.sorted { $0.key < $1.key }.map { "  \($0): \($1.times) times, in \($1.seeds) seeds\n" }.joined()
      + "\(passed) seeds passed: \(events) events, \(milliseconds / 1000) s of virtual time"
  }
}
