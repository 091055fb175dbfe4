import Glibc
import LogFormat
import NodeSimulation
import PlantedFaults
import Raft
import ReplicatedState
import SimulatorCore
import TestSupport
import Testing

/// A seed takes seconds unoptimised; `make simulate WHAT=node` runs them by the ten thousand.
@Suite("Simulated nodes with Kafka's clients")
struct NodeSimulationTests {
  /// Few enough for the clients to fill the table of producers.
  private static let fewProducerPairs = 8
  /// `StaleMemberTests`, `MishapTests` and `PendingDeletionTests` find the others.
  private static let plantedFaults = PlantedNodeFault.allCases.filter {
    ![
      .compactedReadsUnconfirmed, .ownClockDecides, .newClusterFencesNobody, .movedConsumersStay,
      .laggingFollowerKeepsConsumers, .endlessLease, .writesToDeletedTopics,
    ].contains($0)
  }

  @Test("no promise to a client is broken, and the runs meet the situations that could break one")
  func promises() async throws {
    let situations: Set = [
      "kill", "power loss", "graceful stop", "crash in the middle of a write", "crash during recovery", "fault: pause",
      "fault: one-way partition", "fault: leadership transfer", "log truncated", "member replaced",
      "request arrived after its client had left", "request forwarded to the leader", "a transaction commits offsets",
      "a transaction aborts", "a transaction times out", "a member is removed from its group",
      "a producer is fenced by its successor", "a retry is acknowledged with the offset of its first copy",
      "a write is answered with an unknown outcome", "a deleted topic is created again", "merge finished",
      "merged file fetched", "part of a segment fetched", "bit flipped in a merged file",
      "a topic fills the disks", "archive restored", "disk put back under an archive",
      "a withdrawn right is refused", "one of several conditional appends wins",
      "a deleted topic is restored", "a member releases a partition and keeps reading",
      "a member of the consumer protocol is fenced", "a group has members of both protocols",
      "a group returns to the classic protocol", "a stable group gets a new leader",
      "a transaction ends with a new epoch",
      "a producer aborts after its timeout and goes on", "a table is loaded within the tombstone age",
      "bit flipped in the last write at a loss of power", "last write dropped at a loss of power",
      "a record is found by its timestamp", "fault: stalled disk", "clients go on during a lasting fault",
      "a greedy client is answered", "a producer is throttled", "a mirror is promoted",
      "a fetch session leaves out a partition", "hold committed",
      "a request waits for an overloaded event loop", "a forwarded call is answered",
      "a forwarded call has an unknown outcome", "a call that has waited is served where it arrived",
    ]
    try await SoundRun.meet(situations, in: "node", from: RunPlan(seed: 0))
  }

  /// The seeds of the other tests are known to pass. A failure here names its seed, and is a fault of the server.
  @Test("no promise is broken by seeds that have never run")
  func freshSeeds() throws {
    let first = UInt64.random(in: SeedSupply.freshSeeds)
    for seed in first..<first + (TestLength.isFull ? 400 : 8) { try runFresh(RunPlan(seed: seed)) }
    guard TestLength.isFull else { return }
    for seed in first..<first + 100 { try runFresh(RunPlan(seed: seed, isTiered: true)) }
    for seed in first..<first + 10 { try runFresh(RunPlan(seed: seed, producerPairs: Self.fewProducerPairs)) }
  }

  private func runFresh(_ plan: RunPlan) throws {
    // A failed precondition would not name it.
    print("node simulation: seed \(plan)")
    fflush(nil)
    _ = try World.run(plan)
  }

  @Test("a leader that stays when its disk has stalled is found")
  func slowLeader() async throws {
    try await PlantedRun.find(
      "slowLeaderStays", in: "node fault", by: "clients go on while a quorum is sound", from: RunPlan(seed: 0)
    ) {
      try World.run($0, planting: .slowLeaderStays)
    }
  }

  /// In the first, a follower with a stalled disk refuses a position. In the second, two of five nodes pause after all lost power.
  @Test(arguments: [259_544_095_090_141, 259_544_095_090_245] as [UInt64])
  func clientsFindASoundNode(seed: UInt64) throws { _ = try World.run(RunPlan(seed: seed)) }

  /// A leader loses power just after it has withdrawn a right, or just before it would confirm a commit.
  @Test(arguments: [118_778_465_473_758, 118_778_465_474_051] as [UInt64])
  func aLeaderDiesAroundItsAnswer(seed: UInt64) throws { _ = try World.run(RunPlan(seed: seed)) }

  @Test func `A consumer of several partitions goes on at a follower with a slow disk`() throws {
    _ = try World.run(RunPlan(seed: 55_899_346_197_912))
  }

  @Test func `An erasure ends after a hold from a leader whose clock is ahead`() throws {
    _ = try World.run(RunPlan(seed: 144_276_735_077_386))
  }

  @Test func `Clients at one address go on when a connection between members goes silent`() async throws {
    let situations: Set = [
      "a connection is tunnelled to the leader", "fault: silent connection of Raft",
      "a forwarded call succeeds after a silence", "a write at the shared address succeeds after a silence",
    ]
    try await SoundRun.meet(situations, in: "node", from: RunPlan(seed: 0))
  }

  @Test("a full table of producers breaks no promise")
  func fullProducerTable() async throws {
    try await SoundRun.meet(
      ["a producer gives up while the producer table is small"], in: "node",
      from: RunPlan(seed: 0, producerPairs: Self.fewProducerPairs))
  }

  @Test("a seed replays exactly, with or without a transcript, and another seed is another run")
  func replay() throws {
    let (first, second) = (Transcript(), Transcript())
    let outcome = try World.run(RunPlan(seed: 7), transcript: first)
    #expect(try World.run(RunPlan(seed: 7), transcript: second) == outcome)
    #expect(try SoundRun.check(RunPlan(seed: 7)) == outcome)
    #expect(first.lines == second.lines && first.lines.count > 20)
    #expect(try SoundRun.check(RunPlan(seed: 1)).fingerprint != outcome.fingerprint)
  }

  @Test(
    "a fault planted in the server is found", .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"),
    arguments: PlantedRun.sample(of: plantedFaults))
  func planted(fault: PlantedNodeFault) async throws {
    let start = RunPlan(seed: 0, producerPairs: fault == .producerNotRemembered ? Self.fewProducerPairs : nil)
    let plan = try await PinnedSeeds.shared.find(fault.rawValue, in: "node fault", from: start) {
      try await isFound(fault, by: $0)
    }
    // Otherwise the failure says nothing about the fault.
    try SoundRun.check(plan)
  }

  /// The run is made in a child process, because a precondition of the server may also find the fault.
  private func isFound(_ fault: PlantedNodeFault, by plan: RunPlan) async throws -> Bool {
    // An exit test must name the status in advance, so the child always fails, and prints how far it has come.
    let child = try await #require(processExitsWith: .failure, observing: [\.standardOutputContent]) {
      [name = fault.rawValue as String, text = plan.description as String] in
      if let plan = RunPlan(text) {
        print("began")
        fflush(nil)
        let outcome = PlantedNodeFault.$planted.withValue(PlantedNodeFault(rawValue: name)) { try? World.run(plan) }
        if outcome != nil { print("passed") }
      }
      exit(EXIT_FAILURE)
    }
    let lines = String(decoding: child.standardOutputContent, as: UTF8.self).split(separator: "\n")
    return lines.contains("began") && !lines.contains("passed")
  }

  @Test("no promise is broken while old records leave the disks")
  func tiering() async throws {
    let situations: Set = [
      "records are read from object storage", "index of stored files fetched", "a stored file is written again",
      "producers go on without the store", "a stored object is lost", "a stored object is flipped",
      "a faulty object is replaced from a disk", "a faulty object is rebuilt from the archive's entries",
      "a faulty object cannot be rebuilt, and is put back", "records leave the disks during a hold",
      "a copy runs beside its original",
      "a restore borrows stored files", "a restore reads run indexes",
    ]
    try await SoundRun.meet(situations, in: "tiering", from: RunPlan(seed: 0, isTiered: true))
  }

  @Test(
    "a fault planted in tiering is found", .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"),
    arguments: PlantedRun.sample(of: PlantedTierFault.allCases.filter { $0 != .historyProvenByEntriesOnly }))
  func planted(fault: PlantedTierFault) async throws {
    try await PlantedRun.find(fault.rawValue, in: "tiering fault", from: RunPlan(seed: 0, isTiered: true)) { plan in
      try PlantedTierFault.$planted.withValue(fault) { try World.run(plan) }
    }
  }
}
