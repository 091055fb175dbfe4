import CommitLog
import LogFormat
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState

/// A replica's view of merged files and the archive, confined to its event loop.
struct FileState {
  /// On a leader: what the members said last, itself among them.
  var reports: [Peer: FileReport] = [:]
  var space = SpaceEstimate()
  /// On a leader: the voters that had no more disk space than a quorum, when they were last asked.
  var fullest: [Peer] = []
  var completeness = Completeness.whole
  /// On a leader with a loss: the members that have some of the entries, and those that have not said.
  var holders: [Peer] = []
  var silentMembers: [Peer] = []
  /// A clause that describes the data this node is fetching; nil: nothing.
  var lack: String?
  /// The first damaged segment of this node, as a sentence; nil: none.
  var damage: String?
  var archive: ArchiveStatus?
  var remote: RemoteStatus?
  var disk: DiskStatus?
  /// Whether this node is set to move old records to object storage.
  var hasTiering = false
  var hasArchive = false
  /// Whether the node found ``ArchiveRecovery/markerPath(of:)`` when it started.
  var hasRecoveryMarker = false
  var retention = RetentionStatus()
}

extension Replica {
  /// A snapshot of the replica for the tasks that run off the event loop.
  struct FileView: Sendable {
    var committed: CommittedState
    var status: NodeStatus
    /// The time that stamps entries.
    var now: Timestamp
    var members: MemberClocks
    /// See ``SpaceEstimate/proposedBytes``.
    var proposedBytes: UInt64
    var needsFewerRuns: Bool
    var completeness: Completeness
    /// Whether the node takes its entries from the archive.
    var isRecovering: Bool

    var committedBytes: UInt64 { proposedBytes - min(proposedBytes, UInt64(status.raft.uncommittedBytes)) }
    var leads: Bool { status.raft.role.role == .leader && status.raft.hasCommittedInTerm }
    var hasTopics: Bool { committed.state.clusterVersion.has(.topics) }
  }

  /// nil while this node does not know what is committed.
  func fileView() async throws -> FileView? {
    try await eventLoop.submit { [self] in
      state.views.committed.state.map {
        FileView(
          committed: CommittedState($0, end: state.views.end), status: nodeStatus, now: environment.time,
          members: state.clocks.members,
          proposedBytes: state.files.space.proposedBytes, needsFewerRuns: stateBudget?.needsFewerRuns == true,
          completeness: state.files.completeness, isRecovering: archiveNeed?.takesEntries == true)
      }
    }.get()
  }

  /// The same, with all that was acknowledged before the call.
  func confirmedFileView() async throws -> FileView? {
    try await awaitQuorum { [self] (confirmed: EventLoopPromise<Void>) in
      confirmCopy { confirmed.completeWith($0.mapError { $0 }) }
    }
    return try await fileView()
  }

  /// The index after the last entry that can be read here.
  var committedEnd: LogIndex { state.views.end.nextIndex }

  var committedFiles: [MergedFile] { state.views.committed.manifest.files }

  func updateFiles(_ change: @escaping @Sendable (inout FileState) -> Void) {
    eventLoop.execute {
      change(&self.state.files)
      self.reportHealth()
    }
  }

  /// From any thread.
  func noteOwnSpace(_ space: DiskSpace) { eventLoop.execute { self.state.files.space.ownSpace = space } }

  /// Commits what was planned by a view, unless a setting, the manifest or the hold has changed since.
  ///
  /// - Returns: whether the entries are known to be committed.
  @discardableResult
  func commit(_ entries: [RecordBatch], deleting deletions: [Deletion], plannedBy view: FileView) async throws -> Bool {
    try await commit(entries, deleting: deletions) { [self] in
      retentionStatus.note.hold == view.status.retention.note.hold
        && state.views.proposed.state?.manifest.revision == view.committed.state.manifest.revision
        && state.views.proposed.state?.losesJobs(by: entries) == false
        && (entries.first?.mergeChange == .abandon || state.views.proposed.state?.pendingMergeLosesJobs == false)
    }
  }

  /// The same for a change that is true whatever has happened since.
  func commit(_ change: MergeChange) async throws {
    _ = try await commit([.mergeChange(change, timestamp: environment.time)], deleting: []) { true }
  }

  private func commit(
    _ entries: [RecordBatch], deleting deletions: [Deletion], if isCurrent: @escaping @Sendable () -> Bool
  ) async throws -> Bool {
    try await awaitQuorum { [self] done in
      proposeTurn()
      guard !entries.isEmpty, decidesRetention, isCurrent() else { return done.succeed(false) }
      propose(entries) { error in
        if error == nil { self.record(deletions) }
        done.succeed(error == nil)
      }
    }
  }

  /// Runs `start` on the event loop. A cancelled task stops waiting, so that a node without a quorum can still shut down.
  private func awaitQuorum<Value: Sendable>(
    _ start: @escaping @Sendable (EventLoopPromise<Value>) -> Void
  ) async throws -> Value {
    let done = eventLoop.makePromise(of: Value.self)
    eventLoop.execute { start(done) }
    return try await withTaskCancellationHandler {
      try await done.futureResult.get()
    } onCancel: {
      done.fail(CancellationError())
    }
  }

  /// From any thread.
  func removeEntries(before end: LogIndex) { housekeeper.removeEntries(before: end) }

  /// Whether the disk is full, and the segments hold nothing but the topic `log`.
  func isFullWithoutTopics() async throws -> Bool {
    try await eventLoop.submit { [self] in state.disk.isFull && hasOnlyLog }.get()
  }

  /// Removes records of `log` that another member knows a committed entry to have deleted. From any thread.
  func removeRecords(before start: Offset) {
    eventLoop.execute { [self] in
      if hasOnlyLog, !state.core.hasDiverged { housekeeper.removeRecords(before: start, upTo: state.views.end) }
    }
  }

  private var hasOnlyLog: Bool { state.views.proposed.topics?.isUnused == true }

  /// From any thread.
  func noteStart() { housekeeper.noteStart() }

  /// The error that a reader gets for a failed read: damage here is no loss of data while other members have the
  /// records.
  func readError(_ error: any Error) -> any Error {
    guard let error = error as? LogError, error.unusableFile != nil, state.cluster.members?.members.count ?? 1 > 1
    else {
      return error
    }
    return LogError.elsewhere(why: error.finding)
  }

  /// As far as this leader knows.
  func isCopy(_ member: Peer) -> Bool {
    (state.files.reports[member] ?? FileReport()).isCopy(of: state.views.committed.manifest)
  }

  /// A member that has not reported may have lost segments.
  private func isProvenCopy(_ member: Peer) -> Bool {
    isCopy(member) && (state.files.reports[member] != nil || (member == peer && state.files.completeness == .whole))
  }

  /// The core counts entries only. Without this, replacing the members one by one would lose all that was merged.
  func refusalForFiles(of change: MembershipChange) -> ChangeRefusal? {
    guard state.isLeader, let members = state.cluster.members else { return nil }
    switch change {
    case .promote where hasHoldOutsideLog, .demote where hasHoldOutsideLog: return .changeInProgress
    case .remove(let id) where members[id]?.role == .voter && hasHoldOutsideLog: return .changeInProgress
    case .promote(let id):
      guard let member = members[id], member.role == .learner else { return nil }
      // Only as a leader can it give back what the voters have lost, even if it has lost a part too.
      return isCopy(member.peer) || state.files.holders.contains(member.peer) ? nil : .lacksFiles(id)
    case .remove(let id), .demote(let id):
      let others = members.voters.filter { $0.id != id }
      // Any learner may have what this leader has lost, also one that does not answer.
      guard members[id]?.role == .voter || state.files.completeness != .whole, members[id] != nil else { return nil }
      guard !others.contains(where: isProvenCopy), let first = others.first else { return nil }
      // A new leader has yet to ask the members what they have, and clients try again after this refusal.
      return state.files.reports.isEmpty ? .changeInProgress : .lacksFiles(first.id)
    case .addLearner, .setAddress: return nil
    }
  }

  /// Only a quorum of the present voters is sure to know such a hold, so they stay until the leader has committed it.
  private var hasHoldOutsideLog: Bool { retentionStatus.source != .table && state.files.retention.note.hold != nil }
}

extension NodeStatus {
  /// The other members, in the order in which to ask them for data. The leader has enough to do, unless nobody else is known to be there.
  var sources: [(peer: Peer, address: String)] {
    if raft.hasDiverged { return [] }
    func rank(_ member: Member) -> Int { member == leader ? 1 : reached[member.peer] == nil ? 2 : 0 }
    return (configuration?.members ?? []).filter { $0.peer.id != peer.id }.sorted { rank($0) < rank($1) }
      .map { ($0.peer, reached[$0.peer] ?? $0.address) }
  }
}
