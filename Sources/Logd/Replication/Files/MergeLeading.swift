import CommitLog
import CoreMetrics
import Logging
import NIOCore
import NIOPosix
import ProgLogAPI
import ProgLogClient
import Raft

/// The shell of ``MergePlanner`` on the leader: asks the members what they have, proposes merges, and commits what a quorum made.
struct MergeLeading {
  private static let askTimeout = Duration.seconds(3)
  /// Between rounds while a member is no copy or the disks are short of room; while a merge runs, at most.
  private static let busyInterval = Duration.seconds(1)
  /// How long a finished merge waits for slower members.
  private static let patience = Duration.seconds(10)

  private let files: NodeFiles
  private var survey = LogSurvey()
  /// What the last round saw; a change of it is a reason for another.
  private var seen: [UInt64] = []
  /// Of the last plan, if it found nothing to do: the log that it saw, and for how long that stays so.
  private var idle: (end: LogEnd, lacking: [MergedFile], plan: MergePlanner.Plan)?
  /// nil until this node leads and knows the members' notes.
  private var erasure: Erasure?
  private var due = ContinuousClock.now
  /// Since when this node has had the result of the pending merge.
  private var done: (point: LogIndex, since: ContinuousClock.Instant)?
  /// After a merge was abandoned only whole files go for a while, so that it cannot hold them up again and again.
  private var cautiousUntil = ContinuousClock.now
  private let liveBytes = Gauge(label: "proglog_log_live_bytes")

  init(files: NodeFiles) { self.files = files }

  mutating func advanceMerges() async throws {
    guard let first = try await files.replica.fileView(), first.leads, first.hasTopics else {
      if erasure != nil {
        files.replica.updateFiles { ($0.retention.requestedIndex, $0.retention.diskProblem) = (LogIndex(0), nil) }
      }
      return (survey, idle, erasure) = (LogSurvey(), nil, nil)
    }
    let raft = first.status.raft
    let sight: [UInt64] = [
      raft.role.term.rawValue, raft.configuration?.index.rawValue ?? 0,
      first.committed.state.manifest.revision.rawValue,
      UInt64(files.log.segmentCount), files.keeper.report.point.rawValue, raft.hasRoom ? 1 : 0,
      first.status.knowsHold ? 1 : 0, first.status.retention.isHeld ? 1 : 0,
      first.status.retention.requestedIndex.rawValue,
    ]
    guard sight != seen || due <= .now, let view = try await files.replica.confirmedFileView(), view.leads,
      let members = view.status.configuration
    else { return }
    if sight != seen { idle = nil }
    (seen, due) = (sight, .now + Self.busyInterval)
    let answers = await ask(view)
    let (reports, voters) = (answers.mapValues(FileReport.init), members.voters.compactMap { answers[$0] })
    files.replica.updateFiles { $0.reports = reports }
    guard voters.count >= members.quorum else { return }
    // What a quorum has at least: one full disk or one wrong clock decides nothing.
    let fullest = voters.sorted { $0.freeBytes > $1.freeBytes }[members.quorum - 1]
    let now = Timestamp(microseconds: voters.map(\.time).sorted(by: >)[members.quorum - 1])
    let space = DiskSpace(freeBytes: fullest.freeBytes, totalBytes: fullest.diskBytes, segmentBytes: files.segmentBytes)
    let isShort = space.pressure == .short
    let state = view.committed.state
    files.replica.updateFiles { $0.shortage = isShort && !state.topics.isUnused ? space : nil }
    let copies = members.members.filter { reports[$0.peer]?.isCopy(of: state.manifest) == true }
    // What a full disk made this node remove early is in no file: the next plan moves the start past it.
    let awaitsFiles = !files.log.isContiguous && files.log.start.nextIndex <= state.topics.neededFrom
    if !files.log.merged.lacking.isEmpty || awaitsFiles,
      let other = copies.first(where: { $0.role == .voter })
    {
      files.logger.notice(
        "handing leadership to a member that has all merged files", metadata: ["member": "\(other.peer)"])
      return files.replica.eventLoop.execute { [files] in files.replica.transferLeadership(to: other.peer.id) { _ in } }
    }
    guard view.status.knowsHold else { return }
    let retention = view.status.retention
    erasure = erasure ?? Erasure(files.settings.erasure, erasedBefore: retention.note.erasedBefore, now: now)
    erasure?.advance(view.committed, requested: retention.requestedIndex, now: now)
    let isHeldBack: Bool
    do {
      defer { confirmErasure(by: members.members.map { ($0.peer.id.name, answers[$0.peer]) }, view, now: now) }
      if let point = state.manifest.pending {
        // It may have begun just before the hold, or in the cluster that this one was restored from.
        guard !retention.isHeld else {
          return try await files.replica.commit([.mergeChange(.abandon, timestamp: .now)], plannedBy: view)
        }
        return try await judge(point, members.voters.compactMap { reports[$0] }, quorum: members.quorum, view)
      }
      isHeldBack = try await plan(view, space, now: now)
    }
    var pause = files.configuration.retentionInterval
    let isSweeping = erasure?.isSweeping == true
    if isHeldBack || isShort || copies.count < members.members.count || (isSweeping && !retention.isHeld) {
      pause = min(pause, Self.busyInterval)
    } else if !isSweeping, let next = erasure?.nextStart {
      pause = min(pause, .microseconds(next.microseconds) - .microseconds(now.microseconds))
    }
    due = .now + pause
  }

  private mutating func confirmErasure(
    by answers: [(name: String, answer: Proglog_Admin_V1_GetFilesResponse?)], _ view: Replica.FileView, now: Timestamp
  ) {
    erasure?.confirm(
      by: answers.map { ($0.name, $0.answer.map(Erasure.Disk.init)) },
      neededFrom: view.committed.state.topics.neededFrom)
    guard let erasure else { return }
    let problem = erasure.problem(isHeld: view.status.retention.isHeld, now: now)
    files.replica.updateFiles {
      $0.retention.note.merge(RetentionNote(erasedBefore: erasure.erasedBefore))
      $0.retention.erasedIndex = max($0.retention.erasedIndex, erasure.erasedIndex)
      ($0.retention.erasureProgress, $0.retention.diskProblem) = (erasure.progress, problem)
    }
  }

  private func ask(_ view: Replica.FileView) async -> [Peer: Proglog_Admin_V1_GetFilesResponse] {
    let (client, status) = (files.client(timeout: Self.askTimeout), view.status)
    return await withTaskGroup { [files] tasks in
      for follower in status.raft.followers where follower.isActive {
        guard let address = status.rpcAddress(of: follower.peer) else { continue }
        tasks.addTask { (follower.peer, try? await client.files(at: NodeAddress(parsing: address))) }
      }
      var answers = [status.peer: files.describe(at: view.now)]
      // Another life of a node may answer at its address.
      for await (peer, answer) in tasks where answer?.incarnation == peer.incarnation.hexadecimal {
        answers[peer] = answer
      }
      return answers
    }
  }

  /// Not before this node is done itself: it would lack the files, and have to hand over.
  private mutating func judge(
    _ point: MergePoint, _ reports: [FileReport], quorum: Int, _ view: Replica.FileView
  ) async throws {
    guard files.keeper.report.point == point.index else { return }
    if done?.point != point.index { done = (point.index, .now) }
    let waited = .now - (done?.since ?? .now)
    due = .now + min(waited / 2, Self.busyInterval)
    guard let verdict = point.verdict(on: reports, quorum: quorum, waitsForAll: waited < Self.patience) else { return }
    if verdict == .abandon {
      cautiousUntil = .now + files.configuration.retentionInterval
      files.logger.warning(
        "abandoning a merge: no quorum made the same files; see the members' logs",
        metadata: ["index": "\(point.index)"])
    }
    try await files.replica.commit([.mergeChange(verdict, timestamp: .now)], plannedBy: view)
  }

  /// - Returns: whether segments wait for a follower or the archive.
  private mutating func plan(_ view: Replica.FileView, _ space: DiskSpace, now: Timestamp) async throws -> Bool {
    var limits = MergePlanner.Limits(retention: files.configuration.retention, segmentBytes: files.segmentBytes)
    (limits.roomBytes, limits.pressure) = (cautiousUntil > .now ? 0 : space.mergeBytes, space.pressure)
    let followers = view.status.raft.followers.filter { $0.isActive && !$0.refusesEntries }.map {
      $0.match.advanced(by: 1)
    }
    // A new leader has yet to learn how far the archive is.
    let archive = files.settings.archiveURL == nil ? nil : (view.status.archive ?? ArchiveStatus()).wantedFrom
    limits.wantedFrom = (followers + [archive ?? limits.wantedFrom]).min() ?? limits.wantedFrom
    if !space.canHoldSegments { limits.wantedFrom = LogIndex(.max) }
    (limits.isHeld, limits.erasure) = (view.status.retention.isHeld, erasure?.target)
    let (lacking, state) = (files.log.merged.lacking, view.committed.state)
    if let idle, idle.end == view.committed.end, idle.lacking == lacking,
      idle.plan.pause?.holds(under: limits, now: now) == true
    {
      erasure?.planned(remainingBytes: idle.plan.unerasedBytes, by: state)
      return survey.isSealed(limits.wantedFrom)
    }
    let (plan, live): (MergePlanner.Plan, UInt64)
    (survey, plan, live) = try await files.threads.runIfActive { [files, survey, limits] in
      var survey = survey
      try survey.update(files.log, state, end: view.committed.end, now: now)
      let planner = MergePlanner(survey, limits, now: now)
      return (survey, planner.plan, planner.liveBytes)
    }
    idle = plan.pause.map { _ in (view.committed.end, lacking, plan) }
    liveBytes.record(live)
    erasure?.planned(remainingBytes: plan.unerasedBytes, by: state)
    try await files.replica.commit(plan.entries, plannedBy: view)
    return survey.isSealed(limits.wantedFrom)
  }
}

extension Erasure.Disk {
  fileprivate init(_ answer: Proglog_Admin_V1_GetFilesResponse) {
    let (first, end) = (LogIndex(answer.firstIndex), LogIndex(answer.firstSegmentEnd))
    self.init(
      completeAt: answer.hasCompleteAt ? LogIndex(answer.completeAt) : nil,
      firstSegment: end.rawValue > 0 && first <= end ? first..<end : nil)
  }
}

extension FileReport {
  fileprivate init(_ answer: Proglog_Admin_V1_GetFilesResponse) {
    self.init()
    (completeAt, point) = (answer.hasCompleteAt ? LogIndex(answer.completeAt) : nil, LogIndex(answer.point))
    hasDamagedSegments = answer.damagedSegments > 0
    var made = ByteBuffer(bytes: answer.made)
    outcome = (try? made.readFiles()).map { .made($0) } ?? .failed(answer.failure)
  }
}
