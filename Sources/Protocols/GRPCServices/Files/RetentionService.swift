import Archive
package import Broker
import CommitLog
import LogFormat
import NIOCore
import ProgLogAPI
package import RPCServer
import Raft
package import ReplicaInterface
import ReplicatedState
import SwiftProtobuf

/// The methods for holds, for confirming the date, for erasing on request and for accepting a loss, served on the event loop of the replica.
package struct RetentionService: Sendable {
  /// For a quorum to store a hold: a round that is under way, and the next.
  private static let sharingTimeout = TimeAmount.seconds(8)
  /// For a new leader to learn of a hold, which takes one round to the members.
  private static let newLeaderTimeout = TimeAmount.seconds(4)
  private static let pollInterval = TimeAmount.milliseconds(50)

  private let cluster: any ClusterControl
  private let retention: any RetentionControl
  private let gate: Gate
  private let environment: any NodeEnvironment

  package init(broker: Broker, retention: any RetentionControl) {
    (cluster, self.retention, gate, environment) = (broker.cluster, retention, broker.gate, broker.environment)
  }

  package var methods: [RPCMethod] {
    [
      .unary("/\(AdminService.name)/SetHold", decoding: onceInformed(setHold)),
      .unary("/\(AdminService.name)/EndHold", decoding: onceInformed(endHold)),
      .unary("/\(AdminService.name)/ConfirmDate", decoding: onceInformed(confirmDate)),
      .unary("/\(AdminService.name)/Merge", decoding: onceInformed(merge)),
      .unary("/\(AdminService.name)/AcceptLoss", decoding: onceInformed(acceptLoss)),
    ]
  }

  private typealias Handler<Request> = @Sendable (Request, RPCCall) throws(RPCStatus) -> Void

  /// A new leader takes records before it knows the hold. Calls wait for that, so that callers need no retries.
  private func onceInformed<Request: Sendable>(
    _ handler: @escaping Handler<Request>, by deadline: NIODeadline? = nil
  ) -> Handler<Request> {
    { request, call throws(RPCStatus) in
      let deadline = deadline ?? environment.now + Self.newLeaderTimeout
      guard cluster.nodeStatus.isUninformedLeader, environment.now < deadline else { return try handler(request, call) }
      environment.eventLoop.assumeIsolated().scheduleTask(in: Self.pollInterval) {
        guard !call.isEnded else { return }
        do throws(RPCStatus) { try onceInformed(handler, by: deadline)(request, call) } catch { call.finish(error) }
      }
    }
  }

  // MARK: Holds

  @Sendable private func setHold(_ request: Proglog_Admin_V1_SetHoldRequest, _ call: RPCCall) throws(RPCStatus) {
    let now = retention.retentionTime.microseconds / 1_000_000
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
    answer(call, operation, onceShared: retention.changeHold(to: .requested, until: until))
  }

  @Sendable private func endHold(_ request: Proglog_Admin_V1_EndHoldRequest, _ call: RPCCall) {
    let (operation, status) = ("end the hold on retention and merges", cluster.nodeStatus.retention)
    if let refusal = refusal(of: call) { return finish(call, operation, .failure(refusal)) }
    guard let hold = status.note.hold, request.until == 0 || request.until == status.adjustedHold?.until else {
      return finish(call, operation, .success(.with { $0.retention = .init(status) }))
    }
    // An earlier call may have ended it on this node alone.
    answer(call, operation, onceShared: status.isHeld ? retention.changeHold(to: .resumed, until: hold.until) : hold)
  }

  private func answer(
    _ call: RPCCall, _ operation: String, onceShared hold: RetentionHold, by deadline: NIODeadline? = nil
  ) {
    let deadline = deadline ?? environment.now + Self.sharingTimeout
    let status = cluster.nodeStatus
    let current = status.retention.note.hold
    if current == hold, let shared = status.retention.shared, shared.hold == hold {
      return finish(
        call, operation,
        .success(.with { ($0.retention, $0.uninformedMembers) = (.init(status.retention), shared.uninformed) }))
    }
    guard current == hold, status.knowsHold, environment.now < deadline else {
      let message =
        "a quorum has not stored the change, which may still take effect later: the leader has changed, or members are down "
        + "or have a full or stalled disk"
      return finish(call, operation, .failure(.admin(.aborted, .lostLeadership, message)))
    }
    environment.eventLoop.assumeIsolated().scheduleTask(in: Self.pollInterval) {
      answer(call, operation, onceShared: hold, by: deadline)
    }
  }

  private func finish(_ call: RPCCall, _ operation: String, _ result: Result<Proglog_Admin_V1_HoldResponse, RPCStatus>)
  {
    gate.finish(call, operation, result)
  }

  /// nil on a leader that knows the hold.
  private func refusal(of call: RPCCall) -> RPCStatus? {
    let status = cluster.nodeStatus
    guard status.raft.role.role == .leader else {
      return RPCStatus(ChangeRefusal.notLeader(hint: status.raft.role.leader), status, gate.leaderAddress(for: call))
    }
    guard !status.isUninformedLeader else {
      return .admin(
        .unavailable, .changeInProgress, "the new leader has yet to hear from a quorum; try again in a moment")
    }
    return nil
  }

  // MARK: Downtime

  @Sendable private func confirmDate(_ request: Proglog_Admin_V1_ConfirmDateRequest, _ call: RPCCall) {
    typealias Answer = Result<Proglog_Admin_V1_ConfirmDateResponse, RPCStatus>
    let date = Timestamp(microseconds: request.date)
    let operation = "confirm the date \(date.rfc3339)"
    func response() -> Proglog_Admin_V1_ConfirmDateResponse {
      .with {
        $0.date = retention.retentionTime.microseconds
        $0.waitingDowntime = cluster.nodeStatus.retention.ages?.waitingDowntime?.description ?? ""
      }
    }
    if let refusal = refusal(of: call) { return call.finish(refusal) }
    // The calls that change nothing are not logged.
    guard request.date > 0, !response().waitingDowntime.isEmpty else { return call.respond(with: response()) }
    retention.confirm(date: date).assumeIsolated().whenSuccess { isStored in
      let lost = RPCStatus.admin(.aborted, .lostLeadership, "a quorum has not stored the confirmation; try again")
      gate.finish(call, operation, isStored ? Answer.success(response()) : .failure(lost))
    }
  }

  // MARK: Erasing

  @Sendable private func merge(_ request: Proglog_Admin_V1_MergeRequest, _ call: RPCCall) throws(RPCStatus) {
    let status = cluster.nodeStatus
    let (operation, end) = ("erase removed records now", status.raft.commitIndex.advanced(by: 1))
    let index = request.index == 0 ? end : LogIndex(request.index)
    if let refusal = refusal(of: call) ?? obstacle(toMergingBy: status) {
      return gate.finish(call, operation, Result<Proglog_Admin_V1_MergeResponse, _>.failure(refusal))
    }
    guard index <= end else { throw .invalidField("index", "entry \(index) is beyond the log; send 0 first") }
    let response = Proglog_Admin_V1_MergeResponse.with {
      ($0.index, $0.isDone) = (index.rawValue, status.retention.erasedIndex >= index)
      $0.progress = $0.isDone ? status.retention.erasureRemainder ?? "" : status.retention.erasureProgress ?? "planning"
      $0.archiveRetentionSeconds = UInt64(retention.archiveRetention?.components.seconds ?? 0)
    }
    // The calls that only ask how far it is are not logged.
    guard request.index == 0 || index > status.retention.requestedIndex else { return call.respond(with: response) }
    retention.requestErasure(before: index)
    gate.finish(call, operation, .success(response))
  }

  private func obstacle(toMergingBy status: NodeStatus) -> RPCStatus? {
    guard status.retention.isHeld, let hold = status.retention.adjustedHold else { return nil }
    return .admin(
      .failedPrecondition, .held,
      "retention and merges are on hold until \(hold.end.rfc3339); 'logctl cluster resume' ends the hold")
  }

  // MARK: Losses

  @Sendable private func acceptLoss(_ request: Proglog_Admin_V1_AcceptLossRequest, _ call: RPCCall) {
    typealias Answer = Result<Proglog_Admin_V1_AcceptLossResponse, RPCStatus>
    let operation = "accept the loss of the entries before \(request.endIndex)"
    func finish(_ answer: Answer) {
      // The calls that only ask what is lost are not logged.
      guard request.endIndex == 0 else { return gate.finish(call, operation, answer) }
      switch answer {
      case .success(let response): call.respond(with: response)
      case .failure(let status): call.finish(status)
      }
    }
    if let refusal = refusal(of: call) { return finish(.failure(refusal)) }
    let end = request.endIndex == 0 ? nil : LogIndex(request.endIndex)
    retention.reviewLoss(acceptingBefore: end).assumeIsolated().whenComplete { result in
      switch result {
      case .success(let review): finish(review.answer)
      case .failure(let error):
        finish(.failure(.admin(.aborted, .lostLeadership, "the loss may not be accepted yet; try again: \(error)")))
      }
    }
  }
}

extension LossReview {
  fileprivate var answer: Result<Proglog_Admin_V1_AcceptLossResponse, RPCStatus> {
    switch outcome {
    case .nothingLost: return .success(.init())
    case .acceptable, .accepted:
      return .success(
        .with {
          $0.endIndex = end.rawValue
          $0.isAccepted = outcome == .accepted
          $0.missing = missing.map(\.description)
          $0.readable = readable?.description ?? ""
          $0.effects = effects
          $0.silentMembers = silentMembers
        })
    case .copiesExist(let members):
      let message =
        "nothing was changed, because \(members.joined(separator: ", ")) can supply lost records; "
        + "follow 'logctl cluster status'"
      return .failure(.admin(.failedPrecondition, .copiesExist, message))
    case .held:
      let message = "nothing is deleted during a hold; 'logctl cluster resume' ends it"
      return .failure(.admin(.failedPrecondition, .held, message))
    case .lacksFiles:
      let message = "the leader also lacks merged files; follow 'logctl cluster status' for those first"
      return .failure(.admin(.unavailable, .notCaughtUp, message))
    case .interrupted:
      return .failure(.admin(.aborted, .lostLeadership, "the leader has changed, or was busy; try again"))
    }
  }
}

extension NodeStatus {
  fileprivate var isUninformedLeader: Bool { raft.role.role == .leader && !(knowsHold && raft.hasCommittedInTerm) }
}
