import Raft
import RaftSimulator
import SimulatorCore
import TestSupport
import Testing

@Suite("Simulated clusters")
struct ClusterSimulationTests {
  /// Short, for a debug build; `make simulate WHAT=cluster` runs long ones by the ten thousand.
  private static let events = 500
  private static let seedsOfOneTask: UInt64 = 100
  private static let tasks: UInt64 = 20

  @Test("nothing acknowledged is lost or doubled, whatever fails, and a quorum makes progress in all but a few runs")
  func safetyAndLiveness() async throws {
    let seeds = Self.seedsOfOneTask / UInt64(TestLength.share(4))
    var coverage = Coverage()
    try await withThrowingTaskGroup(of: Coverage.self) { group in
      for task in 0..<Self.tasks {
        group.addTask {
          var coverage = Coverage()
          let first = task * Self.seedsOfOneTask
          for seed in first..<first + seeds {
            coverage += try ClusterSimulation.run(ClusterPlan(seed: seed, events: Self.events)).coverage
          }
          return coverage
        }
      }
      for try await part in group { coverage += part }
    }
    let excused = ExcusedRuns(of: Int(Self.tasks * seeds)) { coverage[$0] }
    print(excused)
    #expect(excused.isWithinBounds, "\(excused)")
  }

  @Test("too many excused runs fail a campaign", arguments: [(0, true), (35, true), (36, false)])
  func excusedShare(count: Int, passes: Bool) {
    let excused = ExcusedRuns(of: 10_000) { $0 == .readsExcused ? count : 0 }
    #expect(excused.isWithinBounds == passes)
    #expect(excused.description.contains("no reads with full disks \(count) (at most 35)"))
  }

  @Test("a seed repeats its run, event for event")
  func repetition() throws {
    for seed in 0..<5 as Range<UInt64> {
      let first = Transcript()
      let second = Transcript()
      let plan = ClusterPlan(seed: seed, events: Self.events)
      let one = try ClusterSimulation.run(plan, transcript: first)
      let other = try ClusterSimulation.run(plan, transcript: second)
      #expect(one.fingerprint == other.fingerprint)
      #expect(first.lines == second.lines && first.lines.count > 20)
    }
  }

  @Test("another seed is another run")
  func difference() throws {
    let prints = try (0..<20 as Range<UInt64>).map {
      try ClusterSimulation.run(ClusterPlan(seed: $0, events: Self.events)).fingerprint
    }
    #expect(Set(prints).count == 20)
  }

  @Test("the faults and the rare paths of the core are met")
  func coverage() throws {
    var coverage = Coverage()
    for seed in 5000..<5120 as Range<UInt64> {
      coverage += try ClusterSimulation.run(ClusterPlan(seed: seed, events: Self.events * 2)).coverage
    }
    let rare: [CoveragePoint] = [
      .crash, .pause, .wipe, .hungDisk, .refusedWrite, .bridge, .oneWayPartition, .truncation, .rejection,
      .snapshotInstalled, .transferDone, .preVoteRefused, .checkQuorumStepDown, .deduplicated, .removed, .promoted,
      .shortenedLog, .rolledBackLog, .lossFound, .lossEnded, .tailVerified, .refusedForShortage,
    ]
    for point in rare { #expect(coverage[point] > 0, "\(point.label)") }
  }

  /// Longer runs, because the wait has to outlast its timeout.
  @Test("after a loss of power there is progress without a member that stays away")
  func absentMember() async throws {
    let situation = "a vote without a member"
    try await PinnedSeeds.shared.meet([situation], in: "cluster", from: UInt64(0)) { seed in
      let plan = ClusterPlan(seed: seed, events: Self.events * 6)
      guard plan.crashesLosePower else { return [] }
      return try ClusterSimulation.run(plan).coverage[.membersSkipped] > 0 ? [situation] : []
    }
  }

  /// Seeds that found them; those whose bug the core's own invariants find first, by ending the process, are left to
  /// `simulate cluster --planted all`.
  @Test(
    "a bug planted in the core is found", .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"),
    arguments: [
      PlantedRaftFault.voteForgottenOnStepDown, .voteAnsweredBeforeDurable, .acknowledgedBeforeFlush, .nonVoterCounts,
      .leaderCountsUnflushed, .stalePreVoteCounts, .earlierTermCommittedByCounting, .staleVoteInRaisedTerm,
    ])
  func plantedBug(_ bug: PlantedRaftFault) async throws {
    try await find(bug) { seed in
      var plan = ClusterPlan(seed: seed, events: Self.events * 2)
      // These stop all nodes for seconds, which is most of a short run.
      plan.faults.removeAll { $0.kind == .shortenedLog || $0.kind == .rolledBackLog }
      return plan
    }
  }

  /// Longer runs, and only those in which a disk loses entries: an election has to follow before everything heals.
  @Test(
    "a bug planted in what follows a loss of entries is found",
    .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"),
    arguments: [PlantedRaftFault.lossIgnored, .matchNeverLowered])
  func plantedLossBug(_ bug: PlantedRaftFault) async throws {
    try await find(bug) { seed in
      let plan = ClusterPlan(seed: seed, events: Self.events * 6)
      return plan.voters >= 3 && plan.faults.contains { $0.kind == .shortenedLog } ? plan : nil
    }
  }

  /// Longer runs on small disks, which other processes have to fill.
  @Test(
    "a node that does nothing without space is found",
    .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"))
  func plantedIdleness() async throws {
    try await find(.idleWithoutSpace) { seed in
      let plan = ClusterPlan(seed: seed, events: Self.events * 6)
      return plan.faults.contains { $0.kind == .filledByOthers } ? plan : nil
    }
  }

  /// - Parameter makePlan: returns `nil` for a seed that cannot find the bug.
  private func find(_ bug: PlantedRaftFault, makePlan: (UInt64) -> ClusterPlan?) async throws {
    try await PinnedSeeds.shared.find(bug.rawValue, in: "cluster fault", from: UInt64(0)) { seed in
      guard let plan = makePlan(seed) else { return false }
      return (try? ClusterSimulation.run(plan, planting: [bug])) == nil
    }
  }
}
