import Glibc
import NodeSimulation
import PlantedFaults
import SimulatorCore
import TestSupport
import Testing

/// `make simulate WHAT=queues` runs seeds by the ten thousand.
@Suite("A simulated queue")
struct QueueSimulationTests {
  /// These meet the rare situations, until a change of the code shifts the runs.
  private static let rareSeeds: [UInt64] = [2, 3, 4, 5, 17, 127, 1005, 2665, 6913, 20238]
  /// A change of the server changes every run, so a search goes on for so many seeds.
  private static let searchedSeeds: UInt64 = 1000

  private static func evidence(of fault: PlantedQueueFault) -> (invariant: QueueInvariant, seed: UInt64) {
    switch fault {
    case .keysForgotten: (.oneWorker, 2)
    case .answeredBeforeCommit: (.acknowledgementsLast, 3)
    case .deadLetterInSecondEntry: (.oneEnding, 32)
    case .resultWithoutLock: (.resultsNeedLocks, 2)
    case .holeStopsQueue: (.neverStops, 0)
    case .compactedStaysOnOffer: (.neverStops, 26)
    case .expiredStaysOnOffer: (.neverStops, 99)
    case .startOffsetOnly: (.acknowledgementsLast, 0)
    case .addedPartitionStartsLate: (.oneEnding, 12)
    }
  }

  @Test func `No invariant is broken, and the runs meet the situations that could break one`() throws {
    let ofQueue = [
      "redelivery to the other kind of worker", "redelivery after a change of leader", "a late verdict is refused",
      "a verdict of another term is refused", "a renewal keeps a lock", "a worker vanishes", "a delay is checked",
      "a backoff is checked", "a backoff outlasts a leader", "a record waits behind its key",
      "the limit of locks is reached",
      "a result exists though its answer was lost", "dead letter of a rejection", "dead letter at the delivery limit",
      "records are dropped", "records expire", "an unfinished record is compacted",
      "a marker or an aborted record is skipped",
      "delivery from a compressed batch", "delivery from an added partition", "a topic is undeleted",
      "a total is checked exactly",
    ]
    var missing = Set(ofQueue.map { "queue: \($0)" })
    missing.formUnion(["version raised under load", "fault: full disk", "a transaction aborts"])
    for seed in Self.rareSeeds { missing.subtract(try World.runQueue(seed: seed).coverage.keys) }
    for seed in 0..<Self.searchedSeeds where !missing.isEmpty {
      let met = missing.intersection(try World.runQueue(seed: seed).coverage.keys)
      if !met.isEmpty { print("to save time, add \(seed) to rareSeeds: it meets \(met)") }
      missing.subtract(met)
    }
    #expect(missing.isEmpty)
  }

  @Test func `No invariant is broken by seeds that have never run`() throws {
    let first = UInt64.random(in: 1 << 32..<1 << 48)
    for seed in first..<first + (TestLength.isFull ? 500 : 4) {
      // A failed precondition would not name it.
      print("Simulate node --queues --seed \(seed)")
      fflush(nil)
      _ = try World.runQueue(seed: seed)
    }
  }

  @Test func `A seed replays exactly, with or without a transcript`() throws {
    #expect(try World.runQueue(seed: 1, transcript: Transcript()) == World.runQueue(seed: 1))
  }

  @Test(arguments: PlantedQueueFault.allCases)
  func `A planted fault is found by the invariant that it breaks`(fault: PlantedQueueFault) throws {
    let (invariant, first) = Self.evidence(of: fault)
    for seed in first..<first + Self.searchedSeeds {
      do { _ = try World.runQueue(seed: seed, planting: fault) } catch let failure as World.Failure {
        guard failure.check == invariant.rawValue else { continue }
        print("\(fault) is found by \(failure)")
        // Otherwise the failure says nothing about the fault.
        _ = try World.runQueue(seed: seed)
        return
      }
    }
    Issue.record("no seed finds it")
  }
}
