import Gossip
import GossipSimulator
import TestSupport
import Testing

@Suite("Gossip: simulated clusters")
struct GossipSimulationTests {
  @Test("seeds", arguments: Array(stride(from: UInt64(1), to: 31, by: 10)))
  func seeds(first: UInt64) throws {
    for seed in first..<first + 10 {
      // A failure names its seed; the same seed is the same run.
      _ = try GossipSimulation.run(GossipPlan(seed: seed, maximumNodes: 8))
    }
  }

  /// In this seed, a peer lists the restarted node as leaving for longer than the quiet period.
  @Test("the time to agree begins after the last restart")
  func lateRestart() throws {
    let plan = GossipPlan(seed: 65_177_867_775_770, maximumNodes: 16)
    try #require(plan.faults.contains { $0.milliseconds > plan.faultsEndMilliseconds })
    #expect(try #require(GossipSimulation.run(plan).convergence) > 0)
  }

  @Test("a seed is replayed exactly")
  func replay() throws {
    let fingerprints = try (0..<2).map { _ in
      try GossipSimulation.run(GossipPlan(seed: 7, maximumNodes: 8)).fingerprint
    }
    #expect(fingerprints[0] == fingerprints[1])
  }

  #if PLANTED_BUGS
  /// Each with the checks that may find it.
  static let defects: [(PlantedGossipFault, Set<GossipCheck>)] = [
    (.noRefutation, [.falseFailure, .convergence]),
    (.noSuspicion, [.falseFailure]),
    (.noConfirmations, [.detection]),
    (.oldIncarnationRevives, [.resurrection, .incarnations]),
    (.refutationNotRaised, [.falseFailure, .convergence]),
    (.leaveIsFailure, [.leave]),
    (.mergedDeathCounts, [.exchange]),
    (.conflictTakesOver, [.names]),
    (.unlimitedTransmissions, [.quiet]),
    (.noReconnect, [.convergence]),
  ]

  /// Seeds that find the rarer ones. The search goes on from there.
  private static let firstSeeds: [PlantedGossipFault: UInt64] = [.mergedDeathCounts: 7, .noReconnect: 7]

  @Test(
    "a mistake made on purpose is found by the check that is for it",
    .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"), arguments: TestLength.sample(defects, oneOf: 3))
  func planted(defect: PlantedGossipFault, checks: Set<GossipCheck>) {
    var found: GossipCheck?
    for seed in Self.firstSeeds[defect, default: 1]...120 where found == nil {
      var plan = GossipPlan(seed: seed, maximumNodes: 8)
      plan.settings.plantedFaults = [defect]
      do throws(GossipFailure) { _ = try GossipSimulation.run(plan) } catch { found = error.check }
    }
    #expect(found.map(checks.contains) ?? false, "\(defect) was found by \(found?.rawValue ?? "nothing")")
  }
  #endif
}
