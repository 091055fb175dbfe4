import CommitLog
import LogFormat
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore

/// Sets and ends holds on retention, and checks that one which a quorum has stored is known to every later leader.
final class HoldChecker {
  private let cluster: Cluster
  /// With the newest hold that an administrator would have been told is stored.
  private var acknowledged = RetentionNote()
  private var acknowledgedIn = Term(0)
  /// With the newest end of a hold that a full disk could not store. Its node has removed its note instead.
  private var unstoredEnd = RetentionNote()

  init(_ cluster: Cluster) { self.cluster = cluster }

  func changeHold(with control: any RetentionControl, at leader: Server) {
    leader.process.loop.enter {
      let status = leader.replica.nodeStatus
      guard status.knowsHold, status.raft.hasCommittedInTerm else { return }
      let until = control.retentionTime.milliseconds / 1000 + Int64(cluster.scheduler.dice.within(1...3))
      let hold = control.changeHold(to: status.retention.isHeld ? .resumed : .requested, until: until)
      cluster.recorder.note("the hold changes: \(hold)")
    }
  }

  func noteIsNotStored(_ bytes: [UInt8]) {
    if let hold = RetentionNote(decoding: bytes)?.hold, hold.wasEnded { unstoredEnd.merge(RetentionNote(hold: hold)) }
  }

  /// Call it often.
  func observe() {
    guard let leader = cluster.leader?.server else { return }
    let status = leader.process.loop.enter { leader.replica.nodeStatus }
    guard status.knowsHold, status.raft.role.term >= acknowledgedIn else { return }
    var merged = status.retention.note
    merged.merge(acknowledged)
    var newest = unstoredEnd
    newest.merge(acknowledged)
    if merged.hold != status.retention.note.hold, newest.hold != unstoredEnd.hold {
      cluster.recorder.fail("a stored hold is not lost", "\(status.peer) does not know \(acknowledged)")
    }
    guard let hold = status.retention.shared?.hold, hold == merged.hold, hold != acknowledged.hold else { return }
    (acknowledged, acknowledgedIn) = (RetentionNote(hold: hold), status.raft.role.term)
    cluster.recorder.cover("hold stored by a quorum")
  }
}
