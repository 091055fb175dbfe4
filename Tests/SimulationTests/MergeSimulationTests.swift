import MergeSimulator
import PlantedFaults
import SimulatorCore
import TestSupport
import Testing

@Suite struct MergeSimulationTests {
  /// The last two meet the rarer kinds of repair.
  private static let seeds: [UInt64] = Array(0..<20) + [42, 50]

  @Test("a read of a store that was shortened in the middle of a batch ends", arguments: [38, 74] as [UInt64])
  func shortenedStore(seed: UInt64) async throws {
    let counts = try await MergeSimulation.run(seed: seed, transcript: nil)
    #expect(counts["damaged segments", default: 0] > 0)
  }

  @Test func `Merges, fetches and restores keep every promise`() async throws {
    var counts = MergeSimulation.Counts()
    for seed in Self.seeds {
      counts.merge(try await MergeSimulation.run(seed: seed), uniquingKeysWith: +)
    }
    for event in [
      "merges", "fetches", "snapshots", "restores", "replaced volumes", "damaged files", "losses of power",
      "faults of the store", "repaired segments", "discarded tails", "repairs with a later start",
    ] {
      #expect(counts[event, default: 0] > 0, "\(event)")
    }
  }

  @Test func `A restore stops at its time where a later piece encloses an earlier one`() async throws {
    #expect(try await MergeSimulation.run(seed: 95012)["restores", default: 0] > 0)
  }

  /// Where the search for a rare fault begins, to save time. Any other seed would do.
  private static let firstSeeds: [PlantedMergeFault: UInt64] = [
    .unreadableMeansEmpty: 8, .tombstonesGoAtOnce: 8, .absenceIsAFact: 7, .deletedTopicStays: 13,
    .unsyncedReplacement: 10, .inputsGoBeforeSwitch: 1, .objectNameUsedTwice: 1, .shortSnapshot: 13,
  ]

  /// No simulation writes two billion records; `CompactionTests` finds the narrow difference.
  @Test(arguments: TestLength.sample(PlantedMergeFault.allCases.filter { $0 != .narrowDifference }, oneOf: 3))
  func `A planted fault is found`(fault: PlantedMergeFault) async {
    let failure = await #expect(throws: SimulationFailure.self) {
      try await PlantedMergeFault.$planted.withValue(fault) {
        for seed in Self.firstSeeds[fault, default: 0]..<600 { _ = try await MergeSimulation.run(seed: seed) }
      }
    }
    guard let failure else { return }
    print("\(fault): \(failure)")
    // The seed must pass without the fault, which another test shows for its own seeds.
    guard !Self.seeds.contains(failure.seed) else { return }
    await #expect(throws: Never.self) { try await MergeSimulation.run(seed: failure.seed) }
  }
}
