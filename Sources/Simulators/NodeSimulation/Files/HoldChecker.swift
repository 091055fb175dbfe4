import CommitLog
import LogFormat
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore

/// Sets and ends holds on retention, and checks that a committed one is known to every later leader.
final class HoldChecker {
  /// This is far above the lengths that are requested here, and below the time that a run has to finish.
  private static let overlongSeconds: Int64 = 30

  private let cluster: Cluster
  private var lastRequested: RetentionHold?
  /// With the newest hold that an administrator would have been told is stored.
  private var acknowledged = RetentionNote()
  private var acknowledgedIn = Term(0)

  init(_ cluster: Cluster) { self.cluster = cluster }

  func changeHold(with control: any RetentionControl, at leader: Server) {
    leader.process.loop.enter {
      let status = leader.replica.nodeStatus
      guard status.knowsHold, status.raft.hasCommittedInTerm else { return }
      let until = control.retentionTime.milliseconds / 1000 + Int64(cluster.scheduler.dice.within(1...3))
      let hold = control.changeHold(to: status.retention.isHeld ? .resumed : .requested, until: until)
      lastRequested = hold
      cluster.recorder.note("the hold changes: \(hold)")
    }
  }

  /// A hold counts from the leader's clock. If that was far ahead, the administrator has to end the hold.
  func endOverlongHold(with control: any RetentionControl, at leader: Server) {
    leader.process.loop.enter {
      let status = leader.replica.nodeStatus
      guard let hold = lastRequested, status.retention.note.hold == hold, status.retention.isHeld, !hold.wasEnded,
        status.knowsHold, status.raft.hasCommittedInTerm, let now = leader.replica.quorumTime?.timestamp,
        hold.until - now.milliseconds / 1000 > Self.overlongSeconds
      else { return }
      lastRequested = control.changeHold(to: .resumed, until: hold.until)
      cluster.recorder.note("the administrator ends a hold that a wrong clock has lengthened")
    }
  }

  /// Call it often.
  func observe() {
    guard let leader = cluster.leader?.server else { return }
    let status = leader.process.loop.enter { leader.replica.nodeStatus }
    guard status.knowsHold, status.raft.role.term >= acknowledgedIn else { return }
    var merged = status.retention.note
    merged.merge(acknowledged)
    if merged.hold != status.retention.note.hold {
      cluster.recorder.fail("a stored hold is not lost", "\(status.peer) does not know \(acknowledged)")
    }
    guard let hold = status.retention.shared?.hold, hold == merged.hold, hold != acknowledged.hold else { return }
    (acknowledged, acknowledgedIn) = (RetentionNote(hold: hold), status.raft.role.term)
    cluster.recorder.cover("hold committed")
  }

  /// A run ends only when the table is in use, and some leader has carried out the erasure that it asks for.
  var unfinished: String? {
    guard let state = cluster.leader?.server?.log.derivedState else { return nil }
    if state.retention.cluster.isEmpty { return "the notes are not moved into the log" }
    return state.retention.requestedIndex > state.retention.erasedIndex ? "the requested erasure does not end" : nil
  }
}
