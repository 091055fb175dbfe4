import Basics
import CommitLog
import CoreMetrics
import LogFormat
import Logging
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Synchronization

/// The shell of ``MergeLeader``: asks the members what they have, runs the planner, and commits what was decided.
struct MergeDriver {
  static let askTimeout = Duration.seconds(3)
  /// A line of the log names no more.
  private static let namedTopics = 10
  /// A round begins no read of object storage after this, because it also watches the disks.
  private static let readingTime = TimeAmount.seconds(1)
  /// Reads of first batches at a time, which hide the latency of object storage.
  private static let readWidth = 8

  private let files: NodeFiles
  private var leader: MergeLeader
  private var committedAtLastRound: (term: Term, index: LogIndex)?
  private var reportedTopics: Set<String> = []
  private let liveBytes = Gauge(label: "proglog_log_live_bytes")
  private let waitingTopics = Gauge(label: "proglog_merge_waiting_topics")

  init(files: NodeFiles) {
    self.files = files
    var settings = MergeLeader.Settings(
      retention: files.retention, interval: files.retentionInterval, segmentBytes: files.segmentBytes,
      erasure: files.settings.erasure, tiering: files.tierPolicy)
    settings.memory = files.settings.memory
    leader = MergeLeader(settings)
  }

  mutating func advanceMerges() async throws {
    defer { reportWaitingTopics() }
    // No round runs before the raise, so the first one after it is due at once.
    guard let first = try await files.replica.fileView(), first.leads,
      first.committed.state.clusterVersion >= .oldestServed
    else {
      guard leader.stepDown() else { return }
      return files.replica.updateFiles { $0.retention.diskProblem = nil }
    }
    let trigger = trigger(in: first)
    guard leader.needsRound(trigger, at: files.now), let view = try await files.replica.confirmedFileView(), view.leads,
      let members = view.status.configuration
    else { return }
    leader.beginRound(trigger, at: files.now)
    let reports = try await files.reportsOfActiveMembers(in: view)
    let free =
      members.voters.compactMap { reports[$0]?.freeBytes }.sorted(by: >).dropFirst(members.quorum - 1).first ?? 0
    let observation = observe(view, members, reports)
    committedAtLastRound = (view.status.raft.role.term, view.status.raft.commitIndex)
    files.replica.updateFiles {
      $0.reports = observation.fileReports
      $0.holders = observation.holders
      $0.silentMembers = observation.silentMembers
      $0.fullest = members.voters.filter { reports[$0].map { $0.freeBytes <= free } ?? false }
    }
    try await carryOut(leader.decide(observation, at: files.now), view)
  }

  private mutating func reportWaitingTopics() {
    let topics = leader.waitingTopics
    guard topics != reportedTopics else { return }
    let names = topics.sorted().prefix(Self.namedTopics).joined(separator: ", ")
    if !topics.isSubset(of: reportedTopics) {
      files.logger.warning(
        """
        removed records stay, because compressing the rest of their batches again needs more disk space than is spare: \
        enlarge the volumes or free space, and let these topics' producers use their codec's default level
        """, metadata: ["topics": "\(names)"])
    }
    reportedTopics = topics
    waitingTopics.record(topics.count)
    files.obstacle.withLock { $0 = topics.isEmpty ? "" : "waiting for more disk space to merge \(names)" }
  }

  /// A merge that this node has left to the previous leader is its own to carry out now.
  private var lastMerge: LogIndex {
    let report = files.keeper.report
    return report.outcome == .leftToLeader ? LogIndex(0) : report.point
  }

  private func trigger(in view: Replica.FileView) -> MergeLeader.Trigger {
    let status = view.status
    return MergeLeader.Trigger(
      term: status.raft.role.term, configuration: status.raft.configuration?.index,
      manifestRevision: view.committed.state.manifest.revision, segmentCount: files.log.segmentCount,
      version: view.committed.state.clusterVersion, lastMerge: lastMerge, hasSpace: status.raft.hasSpace,
      knowsHold: status.knowsHold && status.retention.ages != nil,
      isHeld: status.retention.isHeld, erasureRequest: status.retention.requestedIndex)
  }

  private func observe(
    _ view: Replica.FileView, _ members: Raft.Configuration, _ reports: [Peer: MemberReport]
  ) -> MergeLeader.Observation {
    let (status, log) = (view.status, files.log)
    var observation = MergeLeader.Observation(
      committed: view.committed, members: members, leader: status.peer, reports: reports)
    observation.refusing = Set(status.raft.followers.filter(\.refusesEntries).map(\.peer))
    let committed =
      committedAtLastRound.flatMap { $0.term == status.raft.role.term ? $0.index : nil } ?? status.raft.commitIndex
    observation.lagging = Set(status.raft.followers.filter { $0.isStalled || $0.match < committed }.map(\.peer))
    observation.wantedFrom = status.raft.followers.filter { $0.isActive && !$0.refusesEntries }.map {
      $0.match.advanced(by: 1)
    }
    // A new leader has yet to learn how far the archive is.
    if files.archiveRetention != nil {
      observation.archivedBefore = (status.archive ?? ArchiveStatus()).wantedFrom
      observation.wantedFrom.append(observation.archivedBefore)
    }
    observation.retention = status.knowsHold ? status.retention : nil
    observation.deletion = view.members.safest(with: files.deletion)
    (observation.lastMerge, observation.lackingFiles) = (lastMerge, log.merged.lacking)
    if case .made(let made) = files.keeper.report.outcome { observation.lastResult = made }
    observation.lastGrowth = files.keeper.growth(of: observation.lastMerge)
    (observation.rewrite, observation.lacksArchive) = (files.keeper.rewrite, files.lacksArchive)
    observation.needsFewerRuns = view.needsFewerRuns
    return observation
  }

  private mutating func carryOut(_ actions: [MergeLeader.Action], _ view: Replica.FileView) async throws {
    let replica = files.replica
    for action in actions {
      switch action {
      case .setSpace(let space):
        replica.updateFiles { [bytes = view.committedBytes] in $0.space.reported(space, includedBytes: bytes) }
      case .handOver(let peer):
        files.logger.notice("handing leadership to a member that has all merged files", metadata: ["member": "\(peer)"])
        files.transferLeadership(to: peer)
      case .reportDisagreement(let index):
        files.logger.warning(
          "abandoning a merge: no quorum made the same files; see the members' logs", metadata: ["index": "\(index)"])
      case .conclude(let change):
        let deletions = change == .abandon ? [] : view.committed.state.manifest.pending?.job.deletions ?? []
        try await replica.commit(
          [.mergeChange(change, timestamp: replica.environment.time)], deleting: deletions, plannedBy: view)
      case .plan(let request): try await plan(request, view)
      case .commit(let entries, let deletions): try await replica.commit(entries, deleting: deletions, plannedBy: view)
      case .reportErasure(let erasure, let problem): replica.noteErasure(erasure, problem: problem)
      }
    }
  }

  private mutating func plan(_ request: MergeLeader.PlanRequest, _ view: Replica.FileView) async throws {
    var (survey, plan): (LogSurvey, MergePlanner.Plan)
    do {
      (survey, plan) = try await files.runBlocking { [files] in
        var survey = request.survey
        try survey.update(files.log, view.committed.state, end: view.committed.end, ages: request.ages)
        let plan = survey.plan(in: files.log, request.limits, now: request.time)
        return (survey, plan)
      }
    } catch {
      try await carryOut(leader.planFailed(request), view)
      throw error
    }
    liveBytes.record(plan.liveBytes)
    files.replica.noteFileBytes(survey.memoryBytes)
    if !request.limits.isHeld, let target = request.limits.erasure {
      if plan.entries.isEmpty { try await readStoredJobs(into: &survey) }
      if plan.unerasedBytes == 0 { plan.remainders = try await remainders(of: target, in: survey) }
    }
    try await carryOut(leader.planned(plan, survey, for: request, at: files.now), view)
  }

  private func readStoredJobs(into survey: inout LogSurvey) async throws {
    let end = files.now + Self.readingTime
    for run in survey.unreadRuns where files.now < end {
      do {
        var ranges: [Range<Offset>] = []
        for block in try await files.readStored({ [log = files.log] in try run.reads(in: log) }) {
          ranges += try await files.readStored(block).ranges
        }
        survey.note(OffsetSet(ranges), in: run)
      } catch {
        try Task.checkCancellation()
        survey.note(nil, in: run)
      }
    }
  }

  /// A batch that cannot be read must not hold up the erasure, and the next one tries again.
  private func remainders(of target: Erasure.Target, in survey: LogSurvey) async throws -> [Erasure.Remainder] {
    let (found, suspects) = try await files.runBlocking { survey.remainders(of: target) }
    let read = try await suspects.map(width: Self.readWidth) { [files] suspect in
      try? await files.readStored { try suspect.remainder(in: files.log) }
    }
    return found + read.compactMap(\.self)
  }
}

extension NodeFiles {
  /// Runs a blocking read, and fetches what it needs from object storage.
  fileprivate func readStored<Value: Sendable>(_ read: @escaping @Sendable () throws -> Value) async throws -> Value {
    try await replica.remote.read(waits: true, read).get()
  }
}
