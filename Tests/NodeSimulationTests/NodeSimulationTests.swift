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

  /// Seeds that find each fault. A change of the server changes every run, so the search goes on from there.
  private static let plantedFaults: [(fault: PlantedNodeFault, seed: UInt64)] = [
    (.retryOfAbortedBatch, 27), (.producerNotRemembered, 6), (.staleSettings, 5), (.epochWithoutLeader, 1),
    (.offsetsOfCommittedRecords, 0), (.writesToDeletedTopics, 51), (.retriesOfCommittedBatchesOnly, 0),
    (.leaderKnowsCommittedOnly, 0), (.startWithoutState, 0), (.archiveHistoryUnchecked, 10), (.fullDiskFreesNothing, 6),
    (.assignedBeforeRelease, 5), (.newLeaderReassigns, 5), (.rightsOfLogin, 29), (.conditionOnCommitted, 7),
    (.tailTrustedAfterPowerLoss, 80),
  ]

  /// The same for tiering. The search keeps to the seed's drill.
  private static let plantedTierFaults: [PlantedTierFault: UInt64] = [
    .evictedBeforeCommit: 21, .baseWithoutRemoteFiles: 40, .missingObjectIsAHole: 1, .deletesBorrowedObject: 21,
    .mergeSkipsRemoteInput: 1, .folderTakenOnTrust: 207, .holdStopsTiering: 4, .evictedUnverified: 66,
  ]
  private static let slowLeaderSeed: UInt64 = 6

  /// These meet the rare situations of tiering, until a change of the code shifts the runs.
  private static let tieredSeeds: [UInt64] = [19, 26, 31, 49, 68, 75, 78]
  /// The same for the other rare situations.
  private static let rareSeeds: [UInt64] = [10, 15, 19, 46, 47, 54]

  @Test("no promise to a client is broken, and the runs meet the situations that could break one")
  func promises() throws {
    let situations: Set = [
      "kill", "power loss", "graceful stop", "crash in the middle of a write", "crash during recovery", "fault: pause",
      "fault: one-way partition", "fault: leadership transfer", "log truncated", "member replaced",
      "request arrived after its client had left", "request forwarded to the leader", "a transaction commits offsets",
      "a transaction aborts", "a transaction times out", "a member is removed from its group",
      "a producer is fenced by its successor", "a retry is acknowledged with the offset of its first copy",
      "a write is answered with an unknown outcome", "a deleted topic is created again", "merge finished",
      "merged file fetched", "part of a segment fetched", "bit flipped in a merged file", "hold stored by a quorum",
      "a topic fills the disks", "archive restored", "disk put back under an archive",
      "version raised under load", "a withdrawn right is refused", "one of several conditional appends wins",
      "a deleted topic is restored", "a member releases a partition and keeps reading",
      "a member of the consumer protocol is fenced", "a group has members of both protocols",
      "a group returns to the classic protocol", "a stable group gets a new leader",
      "a transaction ends with a new epoch",
      "a producer aborts after its timeout and goes on", "a table is loaded within the tombstone age",
      "bit flipped in the last write at a loss of power", "last write dropped at a loss of power",
      "a record is found by its timestamp", "fault: stalled disk", "clients go on during a lasting fault",
      "a greedy client is answered", "a producer is throttled", "a mirror is promoted",
    ]
    let least: UInt64 = TestLength.isFull ? 200 : 8
    try meet(situations, running: Self.rareSeeds + (0..<least), searching: least..<least + 100)
  }

  /// The seeds of the other tests are known to pass. A failure here names its seed, and is a fault of the server.
  @Test("no promise is broken by seeds that have never run")
  func freshSeeds() throws {
    let first = UInt64.random(in: 1 << 32..<1 << 48)
    for seed in first..<first + (TestLength.isFull ? 200 : 8) {
      // A failed precondition would not name it.
      print("node simulation: seed \(seed)")
      fflush(nil)
      _ = try World.run(seed: seed)
    }
  }

  @Test("consumers in fetch sessions get what full requests promise")
  func fetchSessions() throws {
    var missing: Set = ["a fetch session leaves out a partition"]
    let least: UInt64 = TestLength.isFull ? 50 : 1
    for run in 0..<least + 20 where run < least || !missing.isEmpty {
      missing.subtract(try World.run(seed: World.firstSeedWithFetchSessions + 10 + 2 * run).coverage.keys)
    }
    #expect(missing.isEmpty)
  }

  @Test("a leader that stays when its disk has stalled is found")
  func slowLeader() throws {
    for seed in Self.slowLeaderSeed..<Self.slowLeaderSeed + 200 {
      do { _ = try World.run(seed: seed, plantingInRaft: .slowLeaderStays) } catch {
        print("slowLeaderStays is found by \(error)")
        #expect(error.check == "clients go on while a quorum is sound")
        try SoundRun(seed: seed).check()
        return
      }
    }
    Issue.record("no seed finds it")
  }

  @Test(
    "a full table of producers breaks no promise", arguments: TestLength.sample(100..<110 as Range<UInt64>, oneOf: 10))
  func fullProducerTable(seed: UInt64) throws {
    _ = try World.run(seed: seed, planting: nil, producerPairs: Self.fewProducerPairs)
  }

  @Test("an open transaction stays hidden when the start of its partition moves past it during a read")
  func startPassesOpenTransaction() throws {
    _ = try World.run(seed: 4722)
  }

  @Test("a seed replays exactly, with or without a transcript, and another seed is another run")
  func replay() throws {
    let (first, second) = (Transcript(), Transcript())
    let outcome = try World.run(seed: 7, transcript: first)
    #expect(try World.run(seed: 7, transcript: second) == outcome)
    #expect(try SoundRun(seed: 7).check() == outcome)
    #expect(first.lines == second.lines && first.lines.count > 20)
    #expect(try SoundRun(seed: 1).check().fingerprint != outcome.fingerprint)
  }

  @Test("a fault planted in the server is found", arguments: plantedFaults)
  func planted(fault: PlantedNodeFault, from first: UInt64) async throws {
    // In a child process, for a fault may also be found by a precondition of the server.
    let search = try await #require(processExitsWith: .failure, observing: [\.standardOutputContent]) {
      [name = fault.rawValue as String, first = first as UInt64] in
      let fault = PlantedNodeFault(rawValue: name)
      for seed in first..<first + 200 {
        print("seed \(seed)")
        fflush(nil)
        _ = try World.run(seed: seed, planting: fault, producerPairs: Self.producerPairs(toFind: fault))
      }
    }
    let lines = String(decoding: search.standardOutputContent, as: UTF8.self).split(separator: "\n")
    let seed = try #require(lines.last { $0.hasPrefix("seed ") }.flatMap { UInt64($0.dropFirst(5)) })
    print("\(fault) is found after \(seed - first + 1) seeds, by seed \(seed)")
    // Otherwise the failure says nothing about the fault.
    try SoundRun(seed: seed, producerPairs: Self.producerPairs(toFind: fault)).check()
  }

  @Test("no promise is broken while old records leave the disks")
  func tiering() throws {
    let situations: Set = [
      "records are read from object storage", "index of stored files fetched", "a stored file is written again",
      "producers go on without the store", "a stored object is lost", "a stored object is flipped",
      "a faulty object is replaced from a disk", "a faulty object is rebuilt from the archive's entries",
      "a faulty object cannot be rebuilt, and is put back", "records leave the disks during a hold",
      "a copy runs beside its original",
      "a restore borrows stored files", "a restore reads run indexes",
    ]
    let least: UInt64 = TestLength.isFull ? 100 : 4
    try meet(situations, running: Self.tieredSeeds + (0..<least), searching: least..<least + 200, isTiered: true)
  }

  @Test("a fault planted in tiering is found", arguments: PlantedTierFault.allCases)
  func planted(fault: PlantedTierFault) throws {
    let first = try #require(Self.plantedTierFaults[fault])
    for seed in (first..<first + 800).lazy.filter({ TieredDrill(seed: $0) == TieredDrill(seed: first) }) {
      do { _ = try World.run(seed: seed, plantingInTiers: fault) } catch {
        print("\(fault) is found by \(error)")
        // Otherwise the failure says nothing about the fault.
        try SoundRun(seed: seed, isTiered: true).check()
        return
      }
    }
    Issue.record("no seed finds it")
  }

  /// Runs all of `seeds`, and as many of `others` as it takes to meet every situation.
  private func meet(
    _ situations: Set<String>, running seeds: [UInt64], searching others: Range<UInt64>, isTiered: Bool = false
  ) throws {
    var missing = situations
    for seed in seeds { missing.subtract(try SoundRun(seed: seed, isTiered: isTiered).check().coverage.keys) }
    for seed in others where !missing.isEmpty {
      let met = missing.intersection(try SoundRun(seed: seed, isTiered: isTiered).check().coverage.keys)
      if !met.isEmpty {
        print("to save time, add \(seed) to \(isTiered ? "tieredSeeds" : "rareSeeds"): it meets \(met)")
      }
      missing.subtract(met)
    }
    #expect(missing.isEmpty)
  }

  private static func producerPairs(toFind fault: PlantedNodeFault?) -> Int? {
    fault == .producerNotRemembered ? fewProducerPairs : nil
  }
}
