import Glibc
import NodeSimulation
import PlantedFaults
import SimulatorCore
import TestSupport
import Testing

/// `make simulate WHAT=queues` runs seeds by the ten thousand.
@Suite("A simulated queue")
struct QueueSimulationTests {
  private static let start = RunPlan(seed: 0, runsQueue: true)

  private static func invariant(brokenBy fault: PlantedQueueFault) -> QueueInvariant {
    switch fault {
    case .keysForgotten, .locksForgotten, .lockedKeysForgotten: .oneWorker
    case .answeredBeforeCommit: .acknowledgementsLast
    case .deadLetterInSecondEntry: .oneEnding
    case .resultWithoutLock: .resultsNeedLocks
    case .holeStopsQueue: .neverStops
    case .compactedStaysOnOffer: .neverStops
    case .expiredStaysOnOffer: .neverStops
    case .startOffsetOnly: .acknowledgementsLast
    case .addedPartitionStartsLate: .oneEnding
    }
  }

  @Test func `No invariant is broken, and the runs meet the situations that could break one`() async throws {
    let ofQueue = [
      "redelivery to the other kind of worker", "redelivery after a change of leader", "a late verdict is refused",
      "a verdict of another term is refused", "a renewal keeps a lock", "a worker vanishes", "a delay is checked",
      "a backoff is checked", "a backoff outlasts a leader", "a record waits behind its key",
      "the limit of locks is reached",
      "a result exists though its answer was lost", "dead letter of a rejection", "dead letter at the delivery limit",
      "records are dropped", "records expire", "an unfinished record is compacted",
      "a marker or an aborted record is skipped",
      "delivery from a compressed batch", "delivery from an added partition", "a topic is undeleted",
      "a total is checked exactly", "a lock outlasts a leader", "a postponed delivery does not count",
      "an interrupted delivery does not count",
    ]
    let ofNodes: Set = ["fault: full disk", "a transaction aborts"]
    try await SoundRun.meet(ofNodes.union(ofQueue.map { "queue: \($0)" }), in: "queue", from: Self.start)
  }

  /// In such runs a queue has delivered a record early, and has left removed records out of its report.
  @Test(arguments: ["queue: an unfinished record is compacted, with a delay", "queue: records expire, with a delay"])
  func `No invariant is broken when a queue with a delay loses records`(situation: String) async throws {
    try await SoundRun.meet([situation], in: "queue", from: Self.start)
  }

  /// The first has a late answer about a clock. In the second, a leader plans a merge with a slow clock while a voter is down.
  @Test(arguments: [225_166_535_356_710, 82_103_356_017_115] as [UInt64])
  func `A delayed record is not delivered early`(seed: UInt64) throws {
    _ = try World.run(RunPlan(seed: seed, runsQueue: true))
  }

  @Test func `A merge under a fast clock does not stall a queue with a delay`() throws {
    _ = try World.run(RunPlan(seed: 6_574_799_670_881, runsQueue: true))
  }

  @Test func `A lock that expires on a full disk may be renewed under the next leader`() throws {
    _ = try World.run(RunPlan(seed: 261_182_136_221_470, runsQueue: true))
  }

  @Test func `No invariant is broken by seeds that have never run`() throws {
    let first = UInt64.random(in: SeedSupply.freshSeeds)
    for seed in first..<first + (TestLength.isFull ? 500 : 4) {
      // A failed precondition would not name it.
      print("Simulate node --queues --seed \(seed)")
      fflush(nil)
      _ = try World.run(RunPlan(seed: seed, runsQueue: true))
    }
  }

  @Test func `A seed replays exactly, with or without a transcript`() throws {
    #expect(try World.run(Self.start, transcript: Transcript()) == World.run(Self.start))
  }

  @Test(
    .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"),
    arguments: PlantedRun.sample(of: PlantedQueueFault.allCases))
  func `A planted fault is found by the invariant that it breaks`(fault: PlantedQueueFault) async throws {
    let check = Self.invariant(brokenBy: fault).rawValue
    try await PlantedRun.find(fault.rawValue, in: "queue fault", by: check, from: Self.start) { plan in
      try PlantedQueueFault.$planted.withValue(fault) { try World.run(plan) }
    }
  }
}
