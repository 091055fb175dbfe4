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

  /// The members' reports about their files. Such a member is no copy while a voter may have what it lacks, or the last
  /// one that has the records could be removed.
  var fileReports: [Peer: FileReport] {
    var files = reports.mapValues(\.files)
    for member in reports.keys {
      guard let start = lateStart(of: member) else { continue }
      // Removing an awaited voter that is gone for good is the only way to end that wait.
      let holders = votersThatMayStart(before: start).filter { !lacksRetainedRecords || reports[$0] != nil }
      if !holders.isEmpty { files[member]?.hasDamagedSegments = true }
    }
    return files
  }

  /// The voters that may have records which the leader's next plan would delete on all members.
  var awaitedVoters: [Peer] { lacksRetainedRecords ? startAfterGap.map(votersThatMayStart) ?? [] : [] }

  /// Returns the voter that should take over if the leader is such a member, and so cannot or must not plan.
  ///
  /// - Parameter isQuorumShort: Producers are refused anyway, and only a plan can free space.
  func successorAfterLoss(segmentBytes: UInt64, isQuorumShort: Bool) -> Peer? {
    guard let own = startAfterGap, lacksRetainedRecords || committed.state.lacksNeededEntries(startingAt: own) else {
      return nil
    }
    let candidates = members.voters.compactMap { voter -> (peer: Peer, start: LogIndex)? in
      guard let report = reports[voter], let start = report.firstSegment?.lowerBound, start < own,
        !refusing.contains(voter), !lagging.contains(voter), !report.files.hasDamagedSegments
      else { return nil }
      // Each attempt keeps producers waiting, so the voter must be able to lead at once and to go on leading.
      let space = DiskSpace(freeBytes: report.freeBytes, totalBytes: report.diskBytes, segmentBytes: segmentBytes)
      return space.pressure == .short && !isQuorumShort ? nil : (voter, start)
    }
    return candidates.min { $0.start < $1.start }?.peer
  }

  private func votersThatMayStart(before start: LogIndex) -> [Peer] {
    members.voters.filter { reports[$0]?.firstSegment.map { $0.lowerBound < start } ?? true }
  }

  /// Returns the member's first entry if it has lost the ones before.
  private func lateStart(of member: Peer) -> LogIndex? {
    guard let start = reports[member]?.firstSegment?.lowerBound else { return nil }
    return committed.state.lacksNeededEntries(startingAt: start) ? start : nil
  }
}
