import Archive
import CommitLog
import CoreMetrics
import Logging
import NIOCore
import NIOPosix
import ProgLogAPI
import ProgLogClient
import Raft
import SwiftProtobuf

/// Keeps the members' ``RetentionNote``s alike, ends a hold when the disks need the space, and reports holds and overdue erasure.
struct NoteSharing {
  private static let askTimeout = Duration.seconds(3)
  /// Between rounds while a member that is there has not answered.
  private static let retryInterval = Duration.seconds(1)
  /// Between rounds in which nothing has changed. They only repair a note that a member has lost.
  private static let idleInterval = Duration.seconds(600)
  /// A leader whose quorum is down steps down long before this.
  private static let quorumTimeout = Duration.seconds(10)

  struct NoQuorum: Error, CustomStringConvertible {
    let description = "no quorum answers gRPC calls, so retention waits: check the members' RPC ports and certificates"
  }

  /// A change of any of these is a reason for a round.
  private struct Sight: Equatable {
    var term: Term
    var voters: [Peer]
    var active: [Peer]
    var note: RetentionNote
    var hasRoom: Bool
  }

  private typealias Answer = Proglog_Admin_V1_ExchangeRetentionNoteResponse

  private let files: NodeFiles
  private let file: RetentionNoteFile
  private var stored = RetentionNote()
  private var seen: Sight?
  private var due = ContinuousClock.now
  private var lastQuorum = ContinuousClock.now
  private var (loggedHold, loggedProblem): (RetentionHold?, String?) = (nil, nil)
  private let heldUntil = Gauge(label: "proglog_retention_held_until_timestamp_seconds")
  private let overdue = Gauge(label: "proglog_erasure_overdue")

  init(files: NodeFiles, file: RetentionNoteFile) { (self.files, self.file) = (files, file) }

  mutating func share() async throws {
    let status = try await files.replica.eventLoop.submit { [files] in files.replica.nodeStatus }.get()
    report(status.retention)
    var failure: (any Error)?
    if stored != status.retention.note {
      do {
        try await files.threads.runIfActive { [file] in try file.store(status.retention.note) }
        stored = status.retention.note
      } catch { failure = error }
    }
    if status.raft.role.role == .leader, let members = status.configuration {
      try await exchange(status, members, isStored: failure == nil)
    } else {
      (seen, lastQuorum) = (nil, .now)
    }
    if let failure { throw failure }
  }

  private mutating func exchange(_ status: NodeStatus, _ members: Raft.Configuration, isStored: Bool) async throws {
    let (term, note, active) = (status.raft.role.term, status.retention.note, status.raft.followers.filter(\.isActive))
    let sight = Sight(
      term: term, voters: members.voters, active: active.map(\.peer), note: note, hasRoom: status.raft.hasRoom)
    guard sight != seen || due <= .now else { return }
    (seen, due) = (sight, .now + Self.retryInterval)
    let message = Proglog_Admin_V1_RetentionNote(note, of: members.clusterID)
    var answers = await ask(sight.active, message, status)
    answers[status.peer] = .with {
      ($0.note, $0.isStored, $0.lacksSpace) = (message, isStored, files.lacksSpace(status))
    }
    let voters = members.voters.compactMap { answers[$0] }
    guard voters.count >= members.quorum else {
      guard status.knowsHold || .now - lastQuorum < Self.quorumTimeout else { throw NoQuorum() }
      return
    }
    lastQuorum = .now
    let merged = answers.values.reduce(into: note) { $0.merge(RetentionNote($1.note)) }
    let lacksSpace = voters.count { !$0.lacksSpace } < members.quorum
    try await files.replica.eventLoop.submit { [replica = files.replica] in
      replica.state.files.retention.note.merge(merged)
      replica.state.files.retention.informedIn = term
      let status = replica.nodeStatus
      guard lacksSpace, status.knowsHold, status.retention.isHeld, let hold = status.retention.note.hold else { return }
      replica.changeHold(to: .outOfSpace, until: hold.until)
    }.get()
    if let hold = note.hold, status.retention.shared?.hold != hold {
      let informed = answers.filter { $0.value.isStored && RetentionNote($0.value.note).hold == hold }.keys
      if members.voters.count(where: { informed.contains($0) }) >= members.quorum {
        // A later leader must not have read the quorum before it had the hold.
        guard try await files.replica.confirmedFileView()?.status.raft.role == status.raft.role else { return }
        let uninformed = members.members.map(\.peer).filter { !informed.contains($0) }.map(\.id.name)
        files.replica.updateFiles { $0.retention.shared = (hold, uninformed) }
      }
    }
    guard answers.count > active.count else { return }
    // During a hold the rounds watch the disks.
    due = .now + (status.retention.isHeld ? files.configuration.retentionInterval : Self.idleInterval)
  }

  private func ask(
    _ peers: [Peer], _ note: Proglog_Admin_V1_RetentionNote, _ status: NodeStatus
  ) async -> [Peer: Answer] {
    let client = files.client(timeout: Self.askTimeout)
    return await withTaskGroup(of: (Peer, Answer?).self) { tasks in
      for peer in peers {
        guard let address = status.rpcAddress(of: peer) else { continue }
        tasks.addTask {
          do {
            // A release without notes has acknowledged none, which is all that a leader needs to know.
            guard let answer = try await client.exchange(note, at: NodeAddress(parsing: address)) else {
              return (peer, Answer())
            }
            // Another life of a node may answer at its address.
            return (peer, answer.incarnation == peer.incarnation.hexadecimal ? answer : nil)
          } catch { return (peer, nil) }
        }
      }
      var answers: [Peer: Answer] = [:]
      for await (peer, answer) in tasks { answers[peer] = answer }
      return answers
    }
  }

  private mutating func report(_ status: RetentionStatus) {
    let (hold, problem) = (status.isHeld ? status.note.hold : nil, status.erasureProblem)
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
      if status.note.hold?.state == .outOfSpace {
        files.logger.warning("the hold has ended early for lack of disk space: expired records are deleted now")
      } else {
        files.logger.notice("the hold has ended: retention and merges go on")
      }
    }
    if let problem, problem != loggedProblem {
      files.logger.warning("erasure is overdue", metadata: ["why": "\(problem)"])
    }
  }
}

extension NodeFiles {
  func lacksSpace(_ status: NodeStatus) -> Bool {
    let disk = disk
    return !status.raft.hasRoom
      || DiskSpace(freeBytes: disk.free, totalBytes: disk.all, segmentBytes: segmentBytes).pressure == .short
  }
}
