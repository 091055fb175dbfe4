import CommitLog
import LogFormat
import Raft
import ReplicaInterface
import ReplicatedState

/// Members that have lost their oldest segments. They cannot merge those, but get the records back as merged files.
extension MergeLeader.Observation {
  /// The entry up to which segments should be merged for such members; 0: none has lost any, or too few voters could merge.
  var repairableBefore: LogIndex {
    let able = members.voters.count { reports[$0] != nil && !refusing.contains($0) && lateStart(of: $0) == nil }
    guard able >= repairQuorum else { return LogIndex(0) }
    return reports.keys.compactMap(lateStart).max() ?? LogIndex(0)
  }

  /// The number of voters that must agree on that merge. It is below a quorum only if fewer can have the segments.
  var repairQuorum: Int { max(1, min(members.quorum, members.voters.count { lateStart(of: $0) == nil })) }

  /// Returns the voter that should take over if the leader is such a member. It cannot plan then, or, while `log` is the
  /// only topic, its plan would delete those records on all members.
  func successorAfterLoss(segmentBytes: UInt64) -> Peer? {
    guard let own = startAfterGap, committed.state.topics.neededFrom < own else { return nil }
    let candidates = members.voters.compactMap { voter -> (peer: Peer, start: LogIndex)? in
      guard let report = reports[voter], let start = report.firstSegment?.lowerBound, start < own,
        !refusing.contains(voter)
      else { return nil }
      // A voter without space would ignore the offer, and each attempt keeps producers waiting.
      let space = DiskSpace(freeBytes: report.freeBytes, totalBytes: report.diskBytes, segmentBytes: segmentBytes)
      return space.pressure == .short ? nil : (voter, start)
    }
    return candidates.min { $0.start < $1.start }?.peer
  }

  /// Returns the member's first entry if it has lost the ones before.
  private func lateStart(of member: Peer) -> LogIndex? {
    guard let start = reports[member]?.firstSegment?.lowerBound else { return nil }
    return committed.state.lacksNeededEntries(startingAt: start) ? start : nil
  }
}
