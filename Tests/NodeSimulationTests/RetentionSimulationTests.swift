import PlantedFaults
import SimulatorCore
import Testing

@testable import NodeSimulation

struct RetentionSimulationTests {
  @Test func `Sampled seeds keep what they must, and reach each rule`() async throws {
    let rules = [
      "retention by age", "retention by size", "compaction", "the tombstone age", "finished jobs", "trimming",
      "the time to undelete", "an idle group", "the archive's retention", "a permanent deletion",
    ]
    let others = ["a dead letter goes back", "a backup is restored", "a cluster is recovered"]
    try await PinnedSeeds.shared.meet(Set(rules.map { "gone: \($0)" } + others), in: "retention", from: UInt64(0)) {
      Set(try RetentionRun.run(seed: $0).coverage.keys)
    }
  }

  @Test func `A seed replays exactly`() throws {
    #expect(try RetentionRun.run(seed: 10) == RetentionRun.run(seed: 10, transcript: Transcript()))
  }

  @Test(arguments: [(0.25, "a record is kept"), (100, "a record goes by retention by age")])
  func `A planted error in the retention is found`(factor: Double, promise: String) async throws {
    try await find(promise, planting: factor, in: RetentionSite.$plantedAgeFactor)
  }

  #if PLANTED_BUGS
  @Test func `A planted loss of locks is found`() async throws {
    try await find("a lock is kept", planting: .locksForgotten, in: PlantedQueueFault.$planted)
  }
  #endif

  /// Throws unless a seed breaks the promise with the fault, and passes without it.
  private func find<Fault>(_ promise: String, planting fault: Fault, in planted: TaskLocal<Fault>) async throws {
    let seed = try await PinnedSeeds.shared.find(promise, in: "retention fault", from: UInt64(0)) { seed in
      do { _ = try planted.withValue(fault) { try RetentionRun.run(seed: seed) } } catch let found as RetentionFinding {
        return found.promise == promise
      }
      return false
    }
    _ = try RetentionRun.run(seed: seed)
  }
}
