import Foundation
import KubernetesClient
import TestSupport
import Testing

@testable import Operator

/// Random traces of the planner: see docs/internals/simulation.md. `make simulate WHAT=operator` runs as many as one likes.
@Suite struct TraceTests {
  private static func number(_ variable: String) -> UInt64? {
    ProcessInfo.processInfo.environment[variable].flatMap { UInt64($0) }
  }

  /// Runs `count` seeds, or fewer if `seconds` pass first.
  private func run(_ count: UInt64, from first: UInt64 = 0, isWide: Bool = false, seconds: UInt64? = nil) {
    let deadline = seconds.map { ContinuousClock.now + .seconds($0) }
    for seed in first..<first + count {
      if let deadline {
        guard ContinuousClock.now < deadline else { return }
        // This is not buffered, so that it names the seed of a crash.
        FileHandle.standardError.write(Data("seeds \(first) to \(seed)\n".utf8))
      }
      let world = Trace(seed: seed, isWide: isWide).run()
      #expect(
        world.violations == [],
        "replay it with: make simulate WHAT=operator SEEDS=1 FIRST=\(seed)\(isWide ? " (--wide)" : "")")
      if world.volumes.contains(where: { $0.labels[KeptVolume.label] != nil }) {
        print("seed \(seed) ends with a kept volume")
      }
      guard !world.violations.isEmpty else { continue }
      for line in Trace(seed: seed, isWide: isWide, isVerbose: true).run().transcript { print(line) }
      return
    }
  }

  @Test("whatever happens, the plan costs the log nothing, and comes to its end once all is well")
  func traces() {
    let seconds = Self.number("PROGLOG_TRACE_SECONDS")
    let count = Self.number("PROGLOG_TRACE_SEEDS") ?? (seconds == nil ? 32 : UInt64(UInt32.max))
    run(count, from: Self.number("PROGLOG_TRACE_FIRST") ?? 0, seconds: seconds)
  }

  @Test(
    "an undeleted topic stays",
    arguments: [
      (37_255 as UInt64, TraceTeams.UnseenReturn.afterCheckOfRestoredMarks), (68_842, .renamedWhilePending),
    ])
  func undeleted(seed: UInt64, situation: TraceTeams.UnseenReturn) {
    let world = Trace(seed: seed, hasQueues: false).run()
    #expect(world.violations == [])
    #expect(world.teams?.unseenReturns.contains(situation) == true, "the seed no longer meets its situation")
  }

  @Test("a kept volume is released before a roll stops its successor")
  func releaseDuringRoll() { run(1, from: 867_939_563) }

  @Test("the plan also holds with names of two digits")
  func wide() { run(4, isWide: true) }

  /// Those that show most often among twelve servers.
  private static let wideMistakes: [TraceMistake] = [
    .scalesDownAtOnce, .removesByListOrder, .deletesClaimBeforeRemoval, .removesLeader,
  ]
  private static let narrowMistakes: [TraceMistake] = [
    .takesMissingPodForIntent, .removesSilentMember, .restartsWithoutQuorum, .restartsSeveral, .bootstrapsEmptyDisk,
    .ignoresChangeInFlight, .ignoresDeletedClaims, .triesNoPod, .leavesForeignKeys,
    .servesWhatIsAnothers,
  ]

  /// The seeds that find the rarer mistakes. A change of the plan may shift the runs, so the search goes on from there.
  private static let firstSeeds: [TraceMistake: UInt64] = [
    .triesNoPod: 250, .trustsRestoredOwners: 94, .deletesTopicsByCache: 25, .deletesUndeletedTopic: 37,
    .ignoresMirrors: 19, .deletesQueuesByCache: 55, .trustsRestoredQueues: 13, .ignoresKeptQueues: 25,
    .keepsUnreadyLeader: 91, .replacesWithoutQuorum: 126, .ignoresColocation: 6, .ignoresPlacement: 13,
    .ignoresCordons: 23, .countsDowntime: 191, .ignoresFullVolumes: 19, .ignoresNodes: 11, .keepsFailedChange: 23,
    .hidesBlockedChange: 13, .keepsTurnWhenBlocked: 63, .ignoresSettling: 36, .leavesTemplateOpen: 11, .keepsNoNode: 68,
    .ignoresLostServer: 28,
  ]

  @Test(
    "each planted mistake is found", .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"),
    arguments: TestLength.sample(wideMistakes + narrowMistakes, oneOf: 3))
  func planted(mistake: TraceMistake) {
    let isWide = Self.wideMistakes.contains(mistake)
    let found = (Self.firstSeeds[mistake, default: 0]..<300).first {
      !Trace(seed: $0, mistake: mistake, isWide: isWide).run().violations.isEmpty
    }
    expectFound(mistake, at: found)
  }

  private func expectFound(_ mistake: TraceMistake, at seed: UInt64?) {
    #expect(seed != nil)
    if let seed, seed > Self.firstSeeds[mistake, default: 0] { print("firstSeeds can have .\(mistake): \(seed)") }
  }

  @Test(
    "a mistake that endangers records is found by what it does",
    .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"),
    arguments: TestLength.sample(
      [
        (TraceMistake.trustsRestoredOwners, "no resource has asked this log"), (.deletesTopicsByCache, "topic shop."),
        (.ignoresFullVolumes, "nothing else needs attention' while producers are refused"),
        (.trustsStorageClass, "gives no volumes"), (.deletesUndeletedTopic, "no resource has asked this log"),
        (.ignoresMirrors, "the topic of a mirror"), (.recordsUnprovedService, "the right endpoint is refused"),
        (.trustsSilence, "a token for losing records"), (.deletesQueuesByCache, "queue shop."),
        (.trustsRestoredQueues, "no resource has asked this log"), (.retriesQueueDeletion, "spared for its workers"),
        (.ignoresKeptQueues, "the ProgLog keeps it"), (.deletesQueuesUnannounced, "did not announce"),
        (.keepsUnreadyLeader, "clients cannot write for"), (.ignoresColocation, "holds a quorum"),
        (.ignoresNodes, "a member is lost"), (.replacesWithoutQuorum, "the last sound copies"),
        (.ignoresPlacement, "tolerates fewer failures"), (.keepsNoVolume, "before its successor votes"),
        (.countsDowntime, "s with a quorum"), (.ignoresCordons, "cannot return"),
        (.keepsFailedChange, "a change"), (.hidesBlockedChange, "ready for its generation"),
        (.keepsTurnWhenBlocked, "another log"), (.ignoresSettling, "neither has proved"),
        (.leavesTemplateOpen, "neither has proved"), (.ignoresLostServer, "s of a change"),
        (.keepsNoNode, "removed with its volume"), (.takesBackPodsAlone, "published address"),
        (.stopsAtInvalidField, "beside an invalid field"),
      ], oneOf: 4))
  func plantedLoss(mistake: TraceMistake, violation: String) {
    let traces = (Self.firstSeeds[mistake, default: 0]..<600).lazy.map { Trace(seed: $0, mistake: mistake) }
    let found = traces.first { trace in
      let isMeant =
        switch mistake {
        case .trustsStorageClass: trace.hasBadClass
        case .recordsUnprovedService: trace.isTiered
        case .ignoresFullVolumes: trace.fillsVolumes
        case .trustsSilence: trace.isCutOff
        case .keepsUnreadyLeader, .ignoresColocation, .ignoresNodes, .replacesWithoutQuorum, .ignoresPlacement,
          .keepsNoVolume, .countsDowntime, .ignoresCordons, .keepsFailedChange, .hidesBlockedChange,
          .keepsTurnWhenBlocked, .ignoresSettling, .leavesTemplateOpen, .ignoresLostServer, .keepsNoNode,
          .takesBackPodsAlone, .stopsAtInvalidField:
          trace.hasNodes
        default: trace.hasTeams
        }
      return isMeant && trace.run().violations.contains { $0.contains(violation) }
    }
    expectFound(mistake, at: found?.seed)
  }
}
