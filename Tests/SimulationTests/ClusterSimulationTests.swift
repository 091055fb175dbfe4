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
  /// Seeds that find the rarer bugs. A change of the core changes every run, so the search goes on from there.
  private static let firstSeeds: [PlantedBug: UInt64] = [
    .nonVoterCounts: 14, .earlierTermCommittedByCounting: 10, .staleVoteInRaisedTerm: 5, .idleWithoutSpace: 10,
    .lossIgnored: 39, .matchNeverLowered: 51,
  ]
  private static let absentMemberSeed: UInt64 = 154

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

  @Test("too many excused runs fail a campaign", arguments: [(0, true), (155, true), (156, false)])
  func excusedShare(count: Int, passes: Bool) {
    let excused = ExcusedRuns(of: 10_000) { $0 == .readsExcused ? count : 0 }
    #expect(excused.isWithinBounds == passes)
    #expect(excused.description.contains("no reads with full disks \(count) (at most 155)"))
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
      .shortenedLog, .rolledBackLog, .lossFound, .lossEnded, .tailVerified,
    ]
    for point in rare { #expect(coverage[point] > 0, "\(point.label)") }
  }

  /// Longer runs, because the wait has to outlast its timeout.
  @Test("after a loss of power there is progress without a member that stays away")
  func absentMember() throws {
    let plans = (Self.absentMemberSeed..<Self.absentMemberSeed + 300).lazy.map {
      ClusterPlan(seed: $0, events: Self.events * 6)
    }
    for plan in plans where plan.crashesLosePower {
      if try ClusterSimulation.run(plan).coverage[.membersSkipped] > 0 {
        return print("seed \(plan.seed) has a vote without a member")
      }
    }
    Issue.record("no node votes without a member")
  }

  /// Seeds that found them; those whose bug the core's own invariants find first, by ending the process, are left to
  /// `simulate cluster --planted all`.
  @Test(
    "a bug planted in the core is found",
    arguments: [
      PlantedBug.voteForgottenOnStepDown, .voteAnsweredBeforeDurable, .acknowledgedBeforeFlush, .nonVoterCounts,
      .leaderCountsUnflushed, .stalePreVoteCounts, .earlierTermCommittedByCounting, .staleVoteInRaisedTerm,
      .idleWithoutSpace,
    ])
  func plantedBug(_ bug: PlantedBug) {
    let plans = seeds(100, toFind: bug).lazy.map { seed in
      var plan = ClusterPlan(seed: seed, events: Self.events * 2)
      // These stop all nodes for seconds, which is most of a short run.
      plan.faults.removeAll { $0.kind == .shortenedLog || $0.kind == .rolledBackLog }
      return plan
    }
    find(bug, in: plans)
  }

  /// Longer runs, and only those in which a disk loses entries: an election has to follow before everything heals.
  @Test(
    "a bug planted in what follows a loss of entries is found", arguments: [PlantedBug.lossIgnored, .matchNeverLowered])
  func plantedLossBug(_ bug: PlantedBug) {
    let plans = seeds(400, toFind: bug).lazy.map { ClusterPlan(seed: $0, events: Self.events * 6) }
    find(bug, in: plans.filter { $0.voters >= 3 && $0.faults.contains { $0.kind == .shortenedLog } })
  }

  private func seeds(_ count: UInt64, toFind bug: PlantedBug) -> Range<UInt64> {
    let first = Self.firstSeeds[bug, default: 0]
    return first..<first + count
  }

  private func find(_ bug: PlantedBug, in plans: some Sequence<ClusterPlan>) {
    for plan in plans {
      do throws(ClusterFailure) {
        _ = try ClusterSimulation.run(plan, planting: [bug])
      } catch {
        print("\(bug) is found by seed \(plan.seed): \(error.check.rawValue)")
        return
      }
    }
    Issue.record("\(bug) is not found")
  }
}
