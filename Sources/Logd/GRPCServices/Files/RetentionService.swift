import Archive
import Authorization
import CommitLog
import NIOCore
import NIOPosix
import ProgLogAPI
import RPCServer
import Raft
import ServiceLifecycle
import SwiftProtobuf

/// The methods for holds and for erasing on request, served on the event loop of the replica, and the task behind them.
struct RetentionService: Service {
  /// For a quorum to store a hold: a round that is under way, and the next.
  private static let sharingTimeout = TimeAmount.seconds(8)
  private static let pollInterval = TimeAmount.milliseconds(50)

  let files: NodeFiles
  let file: RetentionNoteFile
  let addresses: ClientAddresses

  private var replica: Replica { files.replica }

  var methods: [RPCMethod] {
    [
      .unary("/\(AdminService.name)/SetHold", decoding: setHold),
      .unary("/\(AdminService.name)/EndHold", decoding: endHold),
      .unary("/\(AdminService.name)/Merge", decoding: merge),
      .unary("/proglog.admin.v1.Files/ExchangeRetentionNote", decoding: exchange),
    ]
  }

  func run() async throws {
    await withTaskGroup { tasks in
      tasks.addTask {
        var sharing = NoteSharing(files: files, file: file)
        await files.repeating("share the hold on retention") { try await sharing.share() }
      }
      try? await gracefulShutdown()
      tasks.cancelAll()
    }
  }

  // MARK: Holds

  @Sendable private func setHold(_ request: Proglog_Admin_V1_SetHoldRequest, _ call: RPCCall) throws(RPCStatus) {
    let now = replica.believedTime.microseconds / 1_000_000
    let until: Int64 =
      switch request.end {
      case .until(let time): time
      case .seconds(let seconds): now + Int64(seconds)
      case nil: now
      }
    guard until > now, until <= now + RetentionHold.maximumSeconds else {
      throw .invalidField("end", "a hold must end in the future, and within 365 days")
    }
    let operation = "hold retention and merges until \(RetentionHold(.requested, until: until).end.rfc3339)"
    if let refusal = refusal(of: call) { return finish(call, operation, .failure(refusal)) }
    answer(call, operation, onceShared: replica.changeHold(to: .requested, until: until))
  }

  @Sendable private func endHold(_ request: Proglog_Admin_V1_EndHoldRequest, _ call: RPCCall) {
    let (operation, status) = ("end the hold on retention and merges", replica.retentionStatus)
    if let refusal = refusal(of: call) { return finish(call, operation, .failure(refusal)) }
    guard let hold = status.note.hold, request.until == 0 || request.until == hold.until else {
      return finish(call, operation, .success(.with { $0.retention = .init(status) }))
    }
    // An earlier call may have ended it on this node alone.
    answer(call, operation, onceShared: status.isHeld ? replica.changeHold(to: .resumed, until: hold.until) : hold)
  }

  private func answer(
    _ call: RPCCall, _ operation: String, onceShared hold: RetentionHold,
    by deadline: NIODeadline = .now() + sharingTimeout
  ) {
    let status = replica.nodeStatus
    let current = status.retention.note.hold
    if current == hold, let shared = status.retention.shared, shared.hold == hold {
      return finish(
        call, operation,
        .success(.with { ($0.retention, $0.uninformedMembers) = (.init(status.retention), shared.uninformed) }))
    }
    if current != hold, current?.state == .outOfSpace {
      let message = "the disks need the space that a hold would keep; see 'logctl log status', and enlarge them first"
      return finish(call, operation, .failure(.admin(.failedPrecondition, .noSpace, message)))
    }
    guard current == hold, status.knowsHold, .now() < deadline else {
      let message =
        "a quorum has not stored the change: members are down, have a full disk, or run a release without holds"
      return finish(call, operation, .failure(.admin(.aborted, .lostLeadership, message)))
    }
    replica.eventLoop.assumeIsolated().scheduleTask(in: Self.pollInterval) {
      answer(call, operation, onceShared: hold, by: deadline)
    }
  }

  private func finish(_ call: RPCCall, _ operation: String, _ result: Result<Proglog_Admin_V1_HoldResponse, RPCStatus>)
  {
    AdministrationLog(logger: files.logger).finish(call, operation, result)
  }

  /// nil on a leader that knows the hold.
  private func refusal(of call: RPCCall) -> RPCStatus? {
    let status = replica.nodeStatus
    guard status.raft.role.role == .leader else {
      return RPCStatus(ChangeRefusal.notLeader(hint: status.raft.role.leader), status) {
        addresses.address(of: $0.peer.id.name, registered: $0.address, for: call.authority)
      }
    }
    guard status.knowsHold, status.raft.hasCommittedInTerm else {
      return .admin(
        .unavailable, .changeInProgress, "the new leader has yet to hear from a quorum; try again in a moment")
    }
    return nil
  }

  @Sendable private func exchange(_ request: Proglog_Admin_V1_RetentionNote, _ call: RPCCall) throws(RPCStatus) {
    guard (call.peer.identity as? Principal)?.identity.profile != .client else {
      throw RPCStatus(.permissionDenied, "only members exchange notes; call SetHold or EndHold")
    }
    let status = replica.nodeStatus
    guard request.clusterID == status.clusterID else {
      throw .admin(.failedPrecondition, .wrongCluster, "this node is not in the cluster that the note is from")
    }
    replica.state.files.retention.note.merge(RetentionNote(request))
    let note = replica.state.files.retention.note
    files.threads.runIfActive(eventLoop: call.eventLoop) { [files, file] in
      Proglog_Admin_V1_ExchangeRetentionNoteResponse.with {
        ($0.incarnation, $0.note) = (status.peer.incarnation.hexadecimal, .init(note, of: request.clusterID))
        // `NoteSharing` tries again, and logs why it fails.
        ($0.isStored, $0.lacksSpace) = ((try? file.store(note)) != nil, files.lacksSpace(status))
      }
    }.assumeIsolated().whenComplete { result in
      guard !call.isEnded else { return }
      switch result {
      case .success(let response): call.respond(with: response)
      case .failure(let error): call.finish(RPCStatus(.unavailable, "\(error)"))
      }
    }
  }

  // MARK: Erasing

  @Sendable private func merge(_ request: Proglog_Admin_V1_MergeRequest, _ call: RPCCall) throws(RPCStatus) {
    let (status, log) = (replica.nodeStatus, AdministrationLog(logger: files.logger))
    let (operation, end) = ("erase removed records now", status.raft.commitIndex.advanced(by: 1))
    let index = request.index == 0 ? end : LogIndex(request.index)
    if let refusal = refusal(of: call) ?? obstacle(toMergingBy: status) {
      return log.finish(call, operation, Result<Proglog_Admin_V1_MergeResponse, _>.failure(refusal))
    }
    guard index <= end else { throw .invalidField("index", "entry \(index) is beyond the log; send 0 first") }
    let response = Proglog_Admin_V1_MergeResponse.with {
      ($0.index, $0.isDone) = (index.rawValue, status.retention.erasedIndex >= index)
      $0.progress = $0.isDone ? "" : status.retention.erasureProgress ?? "planning"
      guard files.settings.archiveURL != nil else { return }
      $0.archiveRetentionSeconds = UInt64(files.settings.archiveRetention.components.seconds)
    }
    // The calls that only ask how far it is are not logged.
    guard request.index == 0 || index > status.retention.requestedIndex else { return call.respond(with: response) }
    replica.state.files.retention.requestedIndex = max(index, status.retention.requestedIndex)
    log.finish(call, operation, .success(response))
  }

  private func obstacle(toMergingBy status: NodeStatus) -> RPCStatus? {
    if status.retention.isHeld, let hold = status.retention.note.hold {
      return .admin(
        .failedPrecondition, .held,
        "retention and merges are on hold until \(hold.end.rfc3339); 'logctl cluster resume' ends the hold")
    }
    guard status.clusterVersion < .topics else { return nil }
    return .admin(
      .failedPrecondition, .versionRefused,
      "a cluster of version 1 has nothing to merge: its retention deletes whole segments at once")
  }
}
