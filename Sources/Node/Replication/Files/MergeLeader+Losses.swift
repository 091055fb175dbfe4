import CommitLog
package import LogFormat
package import Raft
import ReplicaInterface
import ReplicatedState

/// Members that have lost their oldest segments. They cannot merge those, but get the records back as merged files.
extension MergeLeader.Observation {
  /// The entries that the leader has lost. It deletes nothing then, because another member may have the last copy.
  package var ownLoss: Range<LogIndex>? { loss(of: leader) }

  /// The members that have some of those entries.
  package var holders: [Peer] {
    guard let own = ownLoss else { return [] }
    return members.members.map(\.peer).filter { member in
      reports[member]?.firstSegment.map { !$0.isEmpty && $0.lowerBound < own.upperBound } ?? false
    }
  }

  /// The members that have not said where their segments begin.
  package var silentMembers: [Peer] { members.members.map(\.peer).filter { reports[$0]?.front == nil } }

  /// The members' reports about their files. A member with a loss is no copy.
  var fileReports: [Peer: FileReport] {
    var files = reports.mapValues(\.files)
    for member in reports.keys where loss(of: member) != nil { files[member]?.hasDamagedSegments = true }
    return files
  }

  /// The entry up to which segments should be merged for members that begin later; 0: there is none, or too few voters
  /// could merge.
  var repairableBefore: LogIndex {
    let able = members.voters.count { reports[$0] != nil && !refusing.contains($0) && lateStart(of: $0) == nil }
    guard able >= repairQuorum else { return LogIndex(0) }
    return reports.keys.compactMap(lateStart).max() ?? LogIndex(0)
  }

  /// The number of voters that must agree on that merge. It is below a quorum only if fewer can have the segments.
  var repairQuorum: Int { max(1, min(members.quorum, members.voters.count { lateStart(of: $0) == nil })) }

  /// Returns the voter that has most of what the leader has lost, among those that can take over.
  ///
  /// - Parameter isEligible: Whether a member with that report has the disk space to lead.
  func successorAfterLoss(where isEligible: (MemberReport) -> Bool) -> Peer? {
    let candidates = holders.compactMap { member -> (peer: Peer, start: LogIndex)? in
      // Each attempt keeps producers waiting, so the voter must be able to lead at once and to go on leading.
      guard members.isVoter(member), let report = reports[member], let start = report.front?.index,
        !refusing.contains(member), !lagging.contains(member), !report.files.hasDamagedSegments, isEligible(report)
      else { return nil }
      return (member, start)
    }
    return candidates.min { $0.start < $1.start }?.peer
  }

  private func loss(of member: Peer) -> Range<LogIndex>? {
    reports[member]?.front.flatMap { Completeness($0, by: committed.state, isCurrent: true).lostEntries }
  }

  /// Returns the member's first entry, if a merge would begin before it.
  private func lateStart(of member: Peer) -> LogIndex? {
    let needed = committed.state.topics.neededFrom
    return reports[member]?.front.flatMap { needed.rawValue > 0 && needed < $0.index ? $0.index : nil }
  }
}
