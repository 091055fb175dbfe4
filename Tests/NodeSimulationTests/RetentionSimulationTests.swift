import CommitLog
import LogFormat
import PlantedFaults
import ReplicaInterface
import ReplicatedState
import SimulatorCore
import Testing

@testable import NodeSimulation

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
    #expect(try RetentionRun.run(seed: 10) == RetentionRun.run(seed: 10, transcript: Transcript()))
  }

  /// Runs a script on one node that has an archive, and keeps records for a day and backups for a week.
  func script(_ body: (RetentionRun) throws -> Void) throws {
    let run = RetentionRun(seed: 257_770_967_828_506, transcript: nil)
    defer { run.site.takeApart() }
    try #require(run.model.rules.archiveRetention == .days(7))
    run.cluster.settings.retention.maximumAge = .days(1)
    run.model.rules.age = .days(1)
    try run.formCluster()
    try body(run)
  }

  @Test func `A record is gone after twice its retention, wherever the skips of time would fall`() throws {
    try script { run in
      try run.produceToLog()
      // Even skips would end 23 and 32 hours after the append.
      for hours in [23, 27] { try run.wait(.hours(hours)) }
      #expect(run.model.places(in: RetentionModel.logTopic).isEmpty)
    }
  }

  @Test func `A backup outlasts an election during a gap`() throws {
    try script { run in
      try run.noteBackup()
      try run.failStore(completely: true)
      try run.produceToLog()
      // The record expires, and a sweep gives up waiting for the archive.
      try run.wait(.days(6))
      try run.restart(run.cluster.nodes[0])
      try run.failStore()
      #expect(run.model.backups.map(\.folder) == [run.cluster.archive?.folder])
    }
  }

  /// In this seed, compaction removes a job that is due in a year, and is then switched off.
  @Test func `A job that compaction has removed holds its partition's start, also without compaction`() throws {
    let coverage = try RetentionRun.run(seed: 267_766_456_770_910).coverage
    #expect(coverage["exception: \(RetentionException.finishedJobAfterCompactedJob.rawValue)"] != nil)
  }

  @Test(arguments: [(0.25, "a record is kept"), (100, "a record goes by retention by age")])
  func `A planted error in the retention is found`(factor: Double, promise: String) async throws {
    try await find(promise, planting: factor, in: RetentionSite.$plantedAgeFactor)
  }

  #if PLANTED_BUGS
  @Test func `A planted loss of locks is found`() async throws {
    try await find("a lock is kept", planting: .locksForgotten, in: PlantedQueueFault.$planted)
  }

  @Test(
    arguments: PlantedRun.sample(of: [
      (PlantedSpaceFault.remaindersUncompressed, "a disk holds little more than its records"),
      (.wholeRunsGo, "a record is kept"),
      (.jobsGoFromStartOnly, "a record goes by finished jobs, whatever lies before them"),
      (.unlimitedAgeKeepsJobs, "a record goes by finished jobs, whatever lies before them"),
    ]))
  func `A planted waste or loss of space is found`(fault: PlantedSpaceFault, promise: String) async throws {
    try await find(promise, planting: fault, in: PlantedSpaceFault.$planted, as: fault.rawValue)
  }
  #endif

  /// Throws unless a seed breaks the promise with the fault, and passes without it.
  private func find<Fault>(
    _ promise: String, planting fault: Fault, in planted: TaskLocal<Fault>, as name: String? = nil
  ) async throws {
    let seed = try await PinnedSeeds.shared.find(name ?? promise, in: "retention fault", from: UInt64(0)) { seed in
      do { _ = try planted.withValue(fault) { try RetentionRun.run(seed: seed) } } catch let found as RetentionFinding {
        return found.promise == promise
      }
      return false
    }
    _ = try RetentionRun.run(seed: seed)
  }
}
