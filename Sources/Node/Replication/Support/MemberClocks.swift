import LogFormat
import Raft
import ReplicaInterface

/// A node's view of the other members' clocks, of the settings by which they delete, and of their memory. It is a value.
///
/// A clock is kept as the time that it showed when this node's uptime was zero. So it runs on while its member is silent, and no
/// change of this node's wall clock affects it.
struct MemberClocks {
  private struct Reading {
    /// The member read its clock between the question and the answer.
    var clock: ClosedRange<Timestamp>
    /// The least time that it has reached, by its last answer.
    var believed: Timestamp
    var deletion: DeletionSettings?
    var memoryLimitBytes: Int?
  }

  let peer: Peer
  private(set) var voters: [Peer] = []
  private var readings: [Peer: Reading] = [:]

  init(of peer: Peer) { self.peer = peer }

  private var quorum: Int { voters.count / 2 + 1 }
  private var others: [Reading] { voters.compactMap { readings[$0] } }

  mutating func setMembers(_ members: Raft.Configuration?) {
    voters = members?.voters ?? []
    readings = readings.filter { members?[$0.key] != nil }
  }

  /// - Parameter uptime: from the question to the answer.
  mutating func note(_ report: MemberReport, of member: Peer, during uptime: ClosedRange<Duration>) {
    let clock = report.clock ?? report.time
    var range = clock.advanced(by: .zero - uptime.upperBound)...clock.advanced(by: .zero - uptime.lowerBound)
    // A node with a wrong clock goes by an end of this range, which a slow answer would move by its whole delay.
    if let known = readings[member]?.clock, known.overlaps(range),
      known.upperBound.microseconds &- known.lowerBound.microseconds
        < range.upperBound.microseconds &- range.lowerBound.microseconds
    {
      range = known
    }
    readings[member] = Reading(
      clock: range, believed: report.time.advanced(by: .zero - uptime.upperBound), deletion: report.deletion,
      memoryLimitBytes: report.memoryLimitBytes)
  }

  func quorumTime(own: Timestamp, uptime: Duration) -> QuorumTime? {
    QuorumTime(
      clocks: others.map { $0.believed.advanced(by: uptime) } + (voters.contains(peer) ? [own] : []), quorum: quorum)
  }

  /// At an uptime of zero, a clock outside this range is contradicted by a quorum of the other voters.
  var plausibleRange: ClosedRange<Timestamp> {
    let clocks = others.map(\.clock)
    guard clocks.count >= quorum else { return Timestamp.distantPast...Timestamp.distantFuture }
    let lower = clocks.map(\.lowerBound).sorted()
    let upper = clocks.map(\.upperBound).sorted()
    // Each end moves in to the sharpest reading, but too little to contradict a clock that is right.
    let slack = QuorumTime.tolerance / 2
    let first = min(upper[clocks.count - quorum], lower[clocks.count - quorum].advanced(by: slack))
    let last = max(lower[quorum - 1], upper[quorum - 1].advanced(by: .zero - slack))
    return min(first, last)...max(first, last)
  }

  var memoryOfOtherVoters: [StateBudget.Voter] {
    voters.compactMap { voter in
      readings[voter]?.memoryLimitBytes.map { StateBudget.Voter(name: voter.id.name, memoryBytes: $0) }
    }
  }

  func safest(with own: DeletionSettings) -> DeletionSettings {
    others.compactMap(\.deletion).reduce(own) { $0.safest(with: $1) }
  }
}
