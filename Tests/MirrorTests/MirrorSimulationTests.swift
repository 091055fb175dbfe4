import LogFormat
import PlantedFaults
import TestSupport
import Testing

@Suite struct MirrorSimulationTests {
  private static let seeds: Range<UInt64> = 0..<UInt64(3000 / TestLength.share(50))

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
    arguments: [
      (.startJumpsOnResume, "4:"), (.idleStartStays, "1:"), (.cannotSkip, "1:"), (.offsetBeyondEnd, "4:"),
      (.cutUnnoticed, "1:"),
      (.tombstoneUnnoticed, "6:"), (.abortIgnored, "1:"),
    ] as [(PlantedMirrorFault, String)])
  func `The faults of other copiers are found`(fault: PlantedMirrorFault, invariant: String) async throws {
    for seed in UInt64(0)..<500 {
      var (faulty, sound) = (MirrorSimulation(seed: seed), MirrorSimulation(seed: seed))
      do { try await PlantedMirrorFault.$planted.withValue(fault) { try await faulty.run() } } catch {
        guard (error as? MirrorSimulation.Violation)?.description.hasPrefix(invariant) == true else { continue }
        return try await sound.run()
      }
    }
    Issue.record("no seed finds \(fault)")
  }
}
