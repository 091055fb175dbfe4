import LogFormat
import TestSupport
import Testing

@Suite struct MirrorSimulationTests {
  private static let seeds: Range<UInt64> = 0..<UInt64(3000 / TestLength.share(50))
  /// Seeds that find the rarer faults. The search goes on from there.
  private static let firstSeeds: [PlantedMirrorFault: UInt64] = [
    .idleStartStays: 13, .cutUnnoticed: 5, .tombstoneUnnoticed: 62,
  ]

  @Test func `A copy equals its source or halts for a reason, whatever fails`() async {
    var seen: Set<String> = []
    for seed in Self.seeds {
      var simulation = MirrorSimulation(seed: seed)
      do { try await simulation.run() } catch { Issue.record("seed \(seed): \(error)") }
      seen.formUnion(simulation.seen)
    }
    #expect(seen == ["halt for a cut", "halt for tombstones", "compressed with holes", "skip"])
  }

  @Test(
    .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"),
    arguments: [
      (.startJumpsOnResume, "4:"), (.idleStartStays, "1:"), (.cannotSkip, "1:"), (.offsetBeyondEnd, "4:"),
      (.cutUnnoticed, "1:"),
      (.tombstoneUnnoticed, "6:"), (.abortIgnored, "1:"),
    ] as [(PlantedMirrorFault, String)])
  func `The faults of other copiers are found`(fault: PlantedMirrorFault, invariant: String) async throws {
    for seed in Self.firstSeeds[fault, default: 0]..<500 {
      var faulty = MirrorSimulation(seed: seed, planting: fault)
      do { try await faulty.run() } catch {
        guard (error as? MirrorSimulation.Violation)?.description.hasPrefix(invariant) == true else { continue }
        print("\(fault) is found by seed \(seed): \(error)")
        // The seed must pass without the fault, which the other test shows for its own seeds.
        var sound = MirrorSimulation(seed: seed)
        if !Self.seeds.contains(seed) { try await sound.run() }
        return
      }
    }
    Issue.record("no seed finds \(fault)")
  }
}
