import Archive
import CommitLog
import CoreMetrics
import LogFormat
import Logging
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState

/// Keeps the members' ``RetentionNote``s alike, and reports holds and overdue erasure.
///
/// The rounds go on when the hold is in the log. A member with a full disk accepts no entry behind a record, and may be the one
/// from which a cluster is recovered.
struct NoteExchanger {
  private static let askTimeout = Duration.seconds(3)
  /// Between rounds while a member that is there has not answered.
  private static let retryInterval = TimeAmount.seconds(1)
  /// Between rounds in which nothing has changed. They only repair a note that a member has lost.
  private static let idleInterval = Duration.seconds(600)
  /// A leader whose quorum is down steps down long before this.
  private static let quorumTimeout = TimeAmount.seconds(10)

  struct NoQuorum: Error, CustomStringConvertible {
    let description = "no quorum answers gRPC calls, so retention waits: check the members' RPC ports and certificates"
  }

  /// A change of any of these is a reason for a round.
  private struct Trigger: Equatable {
    var term: Term
    var voters: [Peer]
    var active: [Peer]
    var note: RetentionNote
    var source: RetentionStatus.Source
  }

  private let files: NodeFiles
  private var stored = RetentionNote()
  private var lastTrigger: Trigger?
  private var nextRound = NIODeadline.distantPast
  private var lastQuorum: NIODeadline
  private var (loggedHold, loggedProblem): (RetentionHold?, String?) = (nil, nil)
  private let heldUntil = Gauge(label: "proglog_retention_held_until_timestamp_seconds")
  private let overdue = Gauge(label: "proglog_erasure_overdue")

  init(files: NodeFiles) { (self.files, lastQuorum) = (files, files.now) }

  mutating func share() async throws {
    let status = try await files.nodeStatus()
    report(status.retention)
    var failure: (any Error)?
    if stored != status.retention.outgoingNote {
      do {
        try await files.runBlocking { [file = files.noteFile] in try file.store(status.retention.outgoingNote) }
        stored = status.retention.outgoingNote
      } catch { failure = error }
    }
    if status.raft.role.role == .leader, let members = status.configuration {
      try await exchange(status, members)
    } else {
      (lastTrigger, lastQuorum) = (nil, files.now)
    }
    if let failure { throw failure }
  }

  private mutating func exchange(_ status: NodeStatus, _ members: Raft.Configuration) async throws {
    let (term, note, active) = (
      status.raft.role.term, status.retention.outgoingNote, status.raft.followers.filter(\.isActive)
    )
    let trigger = Trigger(
      term: term, voters: members.voters, active: active.map(\.peer), note: note, source: status.retention.source)
    guard trigger != lastTrigger || nextRound <= files.now else { return }
    (lastTrigger, nextRound) = (trigger, files.now + Self.retryInterval)
    var answers = await ask(trigger.active, note, of: members.clusterID, status)
    answers[status.peer] = note
    let voters = members.voters.compactMap { answers[$0] }
    guard voters.count >= members.quorum else {
      guard status.knowsHold || files.now - lastQuorum < Self.quorumTimeout else { throw NoQuorum() }
      return
    }
    lastQuorum = files.now
    let merged = trigger.active.compactMap { answers[$0] }.reduce(into: note) { $0.merge($1) }
    try await files.replica.eventLoop.submit { [replica = files.replica] in
      replica.adoptQuorumNote(merged, in: term)
    }.get()
    guard answers.count > active.count, status.retention.source != .notesUntilAdopted else { return }
    nextRound = files.now + TimeAmount(Self.idleInterval)
  }

  private func ask(
    _ peers: [Peer], _ note: RetentionNote, of cluster: String, _ status: NodeStatus
  ) async -> [Peer: RetentionNote] {
    await withTaskGroup(of: (Peer, RetentionNote?).self) { [members = files.members] tasks in
      for peer in peers {
        guard let address = status.rpcAddress(of: peer) else { continue }
        tasks.addTask {
          let incarnation = peer.incarnation.hexadecimal
          do {
            let answer = try await members.exchange(note, of: cluster, with: address, timeout: Self.askTimeout)
            // Another incarnation of a node may answer at its address.
            return (peer, answer.incarnation == incarnation ? answer.note : nil)
          } catch { return (peer, nil) }
        }
      }
      var answers: [Peer: RetentionNote] = [:]
      for await (peer, answer) in tasks { answers[peer] = answer }
      return answers
    }
  }

  private mutating func report(_ status: RetentionStatus) {
    let (hold, problem) = (status.isHeld ? status.adjustedHold : nil, status.erasureProblem)
    heldUntil.record(hold?.until ?? 0)
    overdue.record(problem == nil ? 0 : 1)
    defer { (loggedHold, loggedProblem) = (hold, problem) }
    if let hold, hold != loggedHold {
      files.logger.notice(
        "retention and merges are on hold",
        metadata: [
          "until": "\(hold.end.rfc3339)", "why": "\(hold.state.rawValue)",
          "what_to_do": "'logctl cluster resume' ends the hold, and 'logctl cluster hold' changes it",
        ])
    } else if hold == nil, loggedHold != nil {
      files.logger.notice("the hold has ended: retention and merges go on")
    }
    if let problem, problem != loggedProblem {
      files.logger.warning("erasure is overdue", metadata: ["why": "\(problem)"])
    }
  }
}
