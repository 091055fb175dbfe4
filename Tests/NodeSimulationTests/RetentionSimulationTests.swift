import NodeSimulation
import PlantedFaults
import SimulatorCore
import Testing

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
    #expect(try RetentionRun.run(seed: 0) == RetentionRun.run(seed: 0, transcript: Transcript()))
  }

  #if PLANTED_BUGS
  @Test func `A planted loss of tombstones is found`() async throws {
    try await find(.tombstonesGoAtOnce, in: PlantedMergeFault.$planted, by: "a record is kept")
  }

  @Test(arguments: [
    (PlantedQueueFault.locksForgotten, "a lock is kept"), (.addedPartitionStartsLate, "a due job runs"),
  ])
  func `A planted fault of queues is found`(fault: PlantedQueueFault, promise: String) async throws {
    try await find(fault, in: PlantedQueueFault.$planted, by: promise)
  }

  /// Throws unless a seed breaks the promise with the fault, and passes without it.
  private func find<Fault>(_ fault: Fault, in planted: TaskLocal<Fault?>, by promise: String) async throws {
    let seed = try await PinnedSeeds.shared.find("\(fault)", in: "retention fault", from: UInt64(0)) { seed in
      do { _ = try planted.withValue(fault) { try RetentionRun.run(seed: seed) } } catch let finding as RetentionFinding
      {
        return finding.promise == promise
      }
      return false
    }
    _ = try RetentionRun.run(seed: seed)
  }
  #endif
}
