import MergeSimulator
import PlantedFaults
import SimulatorCore
import TestSupport
import Testing

@Suite struct MergeSimulationTests {
  @Test func `Merges, fetches and restores keep every promise`() async throws {
    for seed in 0..<20 as Range<UInt64> { _ = try await MergeSimulation.run(seed: seed) }
  }

  @Test func `The runs meet every kind of fault and repair`() async throws {
    let events: Set = [
      "merges", "fetches", "snapshots", "restores", "replaced volumes", "damaged files", "losses of power",
      "faults of the store", "repaired segments", "discarded tails", "repairs with a later start",
    ]
    try await PinnedSeeds.shared.meet(events, in: "merge", from: UInt64(0)) {
      Set(try await MergeSimulation.run(seed: $0).keys)
    }
  }

  /// No simulation writes two billion records; `CompactionTests` finds the narrow difference.
  @Test(
    .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"),
    arguments: PlantedMergeFault.allCases.filter { $0 != .narrowDifference })
  func `A planted fault is found`(fault: PlantedMergeFault) async throws {
    let seed = try await PinnedSeeds.shared.find(fault.rawValue, in: "merge fault", from: UInt64(0)) { seed in
      await PlantedMergeFault.$planted.withValue(fault) { (try? await MergeSimulation.run(seed: seed)) == nil }
    }
    // Otherwise the failure says nothing about the fault.
    _ = try await MergeSimulation.run(seed: seed)
  }
}
