package import CommitLog
package import LogFormat
package import NIOCore
import PlantedFaults
package import Raft
package import ReplicaInterface
package import ReplicatedState

/// A leader's decision logic for merges: the members' reports and the time in, actions out. A value without I/O.
///
/// A round is ``beginRound(_:at:)``, then ``decide(_:at:)``, and after ``Action/plan(_:)`` one of ``planned(_:_:for:at:)`` and
/// ``planFailed(_:)``.
package struct MergeLeader: Sendable {
  package struct Settings: Sendable {
    package var retention: RetentionPolicy
    /// Between rounds while nothing happens.
    package var interval: Duration
    package var segmentBytes: UInt64
    package var erasure: ErasureSchedule?
    package var tiering: TierPolicy?
    package var memory = MemoryShare.full

    package init(
      retention: RetentionPolicy, interval: Duration, segmentBytes: UInt64, erasure: ErasureSchedule?,
      tiering: TierPolicy? = nil
    ) {
      self.tiering = tiering
      (self.retention, self.interval, self.segmentBytes, self.erasure) = (retention, interval, segmentBytes, erasure)
    }
  }

  /// A change of any of these is a reason for a round.
  package struct Trigger: Equatable, Sendable {
    var term: Term
    var configuration: LogIndex?
    var manifestRevision: LogIndex
    var segmentCount: Int
    var version: ClusterVersion
    var lastMerge: LogIndex
    var hasSpace: Bool
    var knowsHold: Bool
    var isHeld: Bool
    var erasureRequest: LogIndex
  }

  /// The leader's view once the members have answered.
  package struct Observation: Sendable {
    package var committed: CommittedState
    package var members: Raft.Configuration
    package var leader: Peer
    /// The reports of the members that have answered, including the leader.
    package var reports: [Peer: MemberReport]
    /// The members that answer but accept no entries, as on a full disk.
    package var refusing: Set<Peer> = []
    /// The followers that lack entries which were committed a round ago.
    package var lagging: Set<Peer> = []
    /// The first entry that each active follower, and the archive, has yet to get.
    package var wantedFrom: [LogIndex] = []
    package var archivedBefore = LogIndex(.max)
    /// nil: a member may have acknowledged a hold that the leader does not know.
    package var retention: RetentionStatus?
    /// The safest of the voters' settings, which replace the leader's own.
    package var deletion: DeletionSettings?
    /// The last merge that the leader has carried out.
    package var lastMerge = LogIndex(0)
    /// The files of that merge, unless it has failed.
    package var lastResult: [MergedFile]?
    /// How much the leader's run of that merge has enlarged its records.
    package var lastGrowth: MergeGrowth?
    /// The merged files that the leader lacks.
    package var lackingFiles: [MergedFile] = []
    /// The leader's result of its last merge, if no other member carries that one out.
    package var rewrite: FileKeeper.Rewrite?
    /// The leader has no archive, and so cannot read the files that it has only an index of.
    package var lacksArchive = false
    /// See ``StateBudget/needsFewerRuns``.
    package var needsFewerRuns = false

    package init(committed: CommittedState, members: Raft.Configuration, leader: Peer, reports: [Peer: MemberReport]) {
      self.committed = committed
      self.members = members
      self.leader = leader
      self.reports = reports
    }
  }

  package enum Action: Sendable {
    /// Sets the disk space that a quorum has at least: producers are refused once that is short.
    case setSpace(DiskSpace)
    /// The leader lacks merged files, and this member has all.
    case handOver(to: Peer)
    /// Commit the end of the pending merge.
    case conclude(MergeChange)
    /// No quorum has made the same files in this merge.
    case reportDisagreement(LogIndex)
    /// Bring the survey up to date and run the planner, which blocks.
    case plan(PlanRequest)
    case commit([RecordBatch], deleting: [Deletion] = [])
    case reportErasure(Erasure, problem: String?)
  }

  package struct PlanRequest: Sendable {
    package let survey: LogSurvey
    package let limits: MergePlanner.Limits
    package let ages: Ages
    fileprivate let observation: Observation
    /// A member is no copy, or the disks are short of space.
    fileprivate let isUnsettled: Bool

    package var time: Timestamp { ages.now }
  }

  /// Between rounds while a member is no copy or the disks are short of space; while a merge runs, at most.
  private static let busyInterval = TimeAmount.seconds(1)
  /// How long a finished merge waits for slower members.
  private static let slowMemberTimeout = TimeAmount.seconds(10)
  /// Members whose codecs differ copy the leader's result. They have this long, and a second for each MiB.
  private static let copyTimeout = TimeAmount.seconds(30)

  private let settings: Settings
  private var survey = LogSurvey()
  private var lastTrigger: Trigger?
  /// The last plan, if it found nothing to do, and the log that it saw. The plan says how long it stays valid.
  private var idle: (end: LogEnd, lacking: [MergedFile], plan: MergePlanner.Plan)?
  /// Whether the last plan was made for a member that has lost segments.
  private var plansRepair = false
  /// nil until this node leads and knows the members' notes.
  private var erasure: Erasure?
  /// Unless the ``Trigger`` changes before.
  package private(set) var nextRound = NIODeadline.distantPast
  /// Since when this node has had the result of the pending merge, and since when the others' results have differed.
  private var done: (point: LogIndex, since: NIODeadline, differsSince: NIODeadline?)?
  private var failures: FailedMerges
  private var growingRuns: GrowingRuns
  /// The quorum's spare bytes at the last plan.
  private var plannedSpareBytes = UInt64.max
  /// The topics that keep removable records, because the disks lack the space to compress the others again.
  package private(set) var waitingTopics: Set<String> = []
  private var segmentTimeBudget: SegmentTimeBudget

  package init(_ settings: Settings) {
    self.settings = settings
    failures = FailedMerges(interval: settings.interval)
    growingRuns = GrowingRuns(interval: settings.interval)
    segmentTimeBudget = SegmentTimeBudget(interval: settings.interval)
  }

  /// This node does not lead.
  ///
  /// - Returns: whether it has reported on erasure since it last did not.
  package mutating func stepDown() -> Bool {
    defer { (survey, idle, erasure) = (LogSurvey(), nil, nil) }
    waitingTopics = []
    return erasure != nil
  }

  package func needsRound(_ trigger: Trigger, at now: NIODeadline) -> Bool {
    trigger != lastTrigger || nextRound <= now
  }

  package mutating func beginRound(_ trigger: Trigger, at now: NIODeadline) {
    if trigger != lastTrigger { idle = nil }
    (lastTrigger, nextRound) = (trigger, now + Self.busyInterval)
  }

  package mutating func decide(_ observation: Observation, at now: NIODeadline) -> [Action] {
    let (members, state) = (observation.members, observation.committed.state)
    let answering = members.voters.filter { observation.reports[$0] != nil }
    guard answering.count >= members.quorum else { return [] }
    // A member that accepts no entries never hears of a merge, and may have no space until that is over. So it counts as down.
    let accepting = answering.filter { !observation.refusing.contains($0) }
    let voters = (accepting.count >= members.quorum ? accepting : answering).compactMap { observation.reports[$0] }
    // Use the disk space that a quorum has at least: one full disk decides nothing.
    let fullest = voters.sorted { $0.freeBytes > $1.freeBytes }[members.quorum - 1]
    let space = diskSpace(of: fullest, in: state)
    let isShort = space.pressure == .short
    let estimate: [Action] = [.setSpace(space)]

    let fileReports = observation.fileReports
    let copies = members.members.filter { fileReports[$0.peer]?.isCopy(of: state.manifest) == true }
    let isUnsettled = isShort || copies.count < members.members.count
    // If producers are refused anyway, a short disk is no obstacle: only a plan can free space.
    if let other = observation.successorAfterLoss(where: { isShort || diskSpace(of: $0, in: state).pressure != .short })
    {
      return estimate + [.handOver(to: other)]
    }
    if !observation.lackingFiles.isEmpty || observation.lacksArchive,
      let other = copies.first(where: { $0.role == .voter })
    {
      return estimate + [.handOver(to: other.peer)]
    }

    guard let retention = observation.retention, let ages = retention.ages else { return estimate }
    let time = ages.now
    erasure = erasure ?? Erasure(settings.erasure, erasedBefore: retention.note.erasedBefore, now: time)
    erasure?.advance(
      observation.committed, requested: retention.pendingIndex, isHeld: retention.isHeld,
      ages: ages)
    if let point = state.manifest.pending {
      // It may have begun just before the hold, or in the cluster that this one was restored from.
      let isForbidden = retention.isHeld && !(settings.tiering != nil && point.job.onlyMovesSegments)
      let verdict =
        isForbidden || state.pendingMergeLosesJobs
        ? [.conclude(.abandon)] : judge(point, by: voters.map(\.files), observation, time: time, at: now)
      return estimate + verdict + confirmErasure(observation, time: time)
    }
    guard observation.ownLoss == nil else { return estimate + confirmErasure(observation, time: time) }

    survey.jobsToErase = erasure?.target?.finishedJobs ?? [:]
    let request = PlanRequest(
      survey: survey, limits: limits(observation, space, at: now), ages: ages, observation: observation,
      isUnsettled: isUnsettled)
    guard let idle, idle.end == observation.committed.end, idle.lacking == observation.lackingFiles,
      idle.plan.pause?.holds(under: request.limits, now: time) == true
    else { return estimate + [.plan(request)] }
    return estimate + endRound(with: idle.plan, for: request, at: now)
  }

  /// - Parameter survey: the request's, brought up to date.
  package mutating func planned(
    _ plan: MergePlanner.Plan, _ survey: LogSurvey, for request: PlanRequest, at now: NIODeadline
  ) -> [Action] {
    self.survey = survey
    plansRepair = request.limits.lostBefore.rawValue > 0
    plannedSpareBytes = request.limits.spareBytes
    // A topic still counts while it is tried again.
    waitingTopics = plan.waitingTopics.union(plan.entries.isEmpty ? [] : waitingTopics)
    segmentTimeBudget.spend(plan.hurriedBytes, at: now)
    idle = plan.pause.map { _ in (request.observation.committed.end, request.observation.lackingFiles, plan) }
    return [.commit(plan.entries, deleting: plan.deletions)] + endRound(with: plan, for: request, at: now)
  }

  package mutating func planFailed(_ request: PlanRequest) -> [Action] {
    confirmErasure(request.observation, time: request.time)
  }

  /// Not before this node is done itself: it would lack the files, and have to hand over.
  private mutating func judge(
    _ point: MergePoint, by reports: [FileReport], _ observation: Observation, time: Timestamp, at now: NIODeadline
  ) -> [Action] {
    guard observation.lastMerge == point.index else { return [] }
    if done?.point != point.index { done = (point.index, now, nil) }
    let waited = now - (done?.since ?? now)
    nextRound = now + min(.nanoseconds(waited.nanoseconds / 2), Self.busyInterval)
    if let rewrite = observation.rewrite, rewrite.point == point.index {
      guard let folder = rewrite.folder else { return [] }
      // Together, so that the other members need only the directories.
      let changes: [MergeChange] = [.finish(point: point.index, rewrite.files), .stored(folder, rewrite.files)]
      return [.commit(changes.map { .mergeChange($0, timestamp: time) }, deleting: point.job.deletions)]
    }
    let isRepair = (plansRepair && point.job.files.isEmpty) || point.job.fillsGaps
    let verdict = point.verdict(
      on: reports, quorum: isRepair ? observation.repairQuorum : observation.members.quorum,
      waitsForAll: waited < Self.slowMemberTimeout)
    guard let verdict else { return [] }
    // A member of 0.6.0 leaves out the markers of committed transactions. It copies this node's files instead.
    if point.job.fillsGaps, verdict != .abandon, let own = observation.lastResult {
      return [.conclude(.finish(point: point.index, own))]
    }
    if point.job.compresses, let own = observation.lastResult, verdict != .finish(point: point.index, own),
      reports.count(where: { $0.hasMade(point) }) >= observation.members.quorum
    {
      // The others copy this node's files. With theirs it would lack files, and have to hand over.
      let since = done?.differsSince ?? now
      done?.differsSince = since
      let mebibytes = own.reduce(0) { $0 + $1.bytes } >> 20
      guard now - since >= Self.copyTimeout + .seconds(Int64(mebibytes)) else { return [] }
    }
    guard verdict == .abandon else { return [.conclude(verdict)] }
    // A merge that an earlier leader has planned is not in the survey, and counts as any other failure.
    if point.job.compresses, let cause = observation.lastGrowth?.cause(beyond: plannedSpareBytes),
      case let runs = survey.offsets(in: point.job, ofTopicWith: cause), !runs.isEmpty
    {
      growingRuns.note(runs, spareBytes: plannedSpareBytes, at: now)
      return [.conclude(verdict)]
    }
    failures.note(point.job, stored: observation.committed.state.manifest.stored, at: now)
    return [.reportDisagreement(point.index), .conclude(verdict)]
  }

  private func diskSpace(of report: MemberReport, in state: DerivedState) -> DiskSpace {
    DiskSpace(
      freeBytes: report.freeBytes, totalBytes: report.diskBytes, segmentBytes: settings.segmentBytes,
      needsMerges: state.needsMerges(with: settings.tiering))
  }

  private mutating func limits(
    _ observation: Observation, _ space: DiskSpace, at now: NIODeadline
  ) -> MergePlanner.Limits {
    var limits = MergePlanner.Limits(retention: settings.retention, segmentBytes: settings.segmentBytes)
    limits.maximumKeys = UInt32(settings.memory.of(Int(limits.maximumKeys)))
    if let schedule = settings.erasure { limits.undeleteWindow = schedule.undeleteWindow }
    if let deletion = observation.deletion {
      limits.retention = deletion.retention
      limits.undeleteWindow = deletion.undeleteWindow
    }
    limits.spaceBytes = space.mergeBytes
    limits.interval = settings.interval
    limits.spareBytes = space.spareBytes
    if space.pressure == .short { limits.missingBytes = space.missingBytes }
    failures.restrict(&limits, at: now)
    growingRuns.restrict(&limits, at: now)
    limits.followsSegmentTime = segmentTimeBudget.isLeft(at: now)
    limits.pressure = PlantedNodeFault.fullDiskFreesNothing.isPlanted ? .ample : space.pressure
    limits.allowsSorting = observation.members.voters.allSatisfy { voter in
      // Without sorting, the memory for files would fill during a voter's outage, and producers would be refused.
      guard let report = observation.reports[voter] else { return observation.needsFewerRuns }
      guard !observation.refusing.contains(voter) else { return false }
      return diskSpace(of: report, in: observation.committed.state).allowsSorting && report.lackingFileCount == 0
    }
    if space.canHoldSegments, let first = observation.wantedFrom.min() { limits.wantedFrom = first }
    (limits.isHeld, limits.erasure) = (observation.retention?.isHeld == true, erasure?.target)
    limits.tiering = settings.tiering
    limits.savesMemory = observation.needsFewerRuns
    limits.lostBefore = observation.repairableBefore
    if limits.tiering != nil { limits.archivedBefore = observation.archivedBefore }
    return limits
  }

  private mutating func endRound(
    with plan: MergePlanner.Plan, for request: PlanRequest, at now: NIODeadline
  ) -> [Action] {
    erasure?.planned(
      remainingBytes: plan.unerasedBytes, blockedTopics: plan.unerasableTopics, remainders: plan.remainders,
      by: request.observation.committed.state)
    let actions = confirmErasure(request.observation, time: request.time)
    let isSweeping = erasure?.isSweeping == true
    // Segments wait for a follower or the archive.
    let isHeldBack = survey.isSealed(min(request.limits.wantedFrom, request.limits.archivedBefore))
    var pause = settings.interval
    // Deleted topics are purged a few at a time, and what that frees is planned next.
    if plan.entries.contains(where: { if case .delete? = $0.topicChange { true } else { false } }) { pause = .zero }
    // A survey has only the oldest stored runs, and knows what new starts free of them only afterwards.
    let movesStoredStarts = !plan.entries.isEmpty && !request.observation.committed.state.manifest.stored.isEmpty
    if isHeldBack || movesStoredStarts || request.isUnsettled || (isSweeping && !request.limits.isHeld) {
      pause = min(pause, Duration(Self.busyInterval))
    } else if !isSweeping, let next = erasure?.nextStart {
      pause = min(pause, .microseconds(next.microseconds) - .microseconds(request.time.microseconds))
    }
    nextRound = now + TimeAmount(max(pause, .zero))
    return actions
  }

  private mutating func confirmErasure(_ observation: Observation, time: Timestamp) -> [Action] {
    let disks = observation.members.members.map { member in
      let report = observation.reports[member.peer]
      return (
        member.peer.id.name, report.map { Erasure.Disk(completeAt: $0.files.completeAt, firstSegment: $0.firstSegment) }
      )
    }
    erasure?.confirm(by: disks, neededFrom: observation.committed.state.topics.neededFrom)
    guard let erasure else { return [] }
    let ages = observation.retention?.ages ?? Ages(at: time)
    return [
      .reportErasure(erasure, problem: erasure.problem(isHeld: observation.retention?.isHeld == true, ages: ages))
    ]
  }
}

extension FileReport {
  fileprivate func hasMade(_ merge: MergePoint) -> Bool {
    if case .made = outcome { point == merge.index } else { false }
  }
}

extension DerivedState {
  /// Otherwise whole segments leave the disk, which needs little free space.
  func needsMerges(with policy: TierPolicy?) -> Bool { !topics.isUnused || policy != nil }
}
