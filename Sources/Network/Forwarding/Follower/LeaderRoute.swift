import LogFormat
import NIOCore
import ReplicaInterface

/// Decides where a call goes that only the leader can serve. It is a value.
struct LeaderRoute {
  enum Decision: Equatable {
    /// This node's own handler runs. It refuses the call unless the node leads.
    case here
    case leader(Term)
    case wait
  }

  /// An election begins within one and a half timeouts, and a split vote needs a second one.
  private static let awaitedTimeouts: Int64 = 4
  /// The leader is dialed again after this time.
  private static let redialDelay = TimeAmount.milliseconds(50)

  /// The longest time that a call waits for a leader.
  let patience: TimeAmount
  private var setback: (term: Term, until: NIODeadline, decision: Decision)?
  private var firstRefusal: (term: Term, time: NIODeadline)?

  init(electionTimeout: TimeAmount) { patience = electionTimeout * Self.awaitedTimeouts }

  /// - Parameter takesWrites: is false on a leader while it hands over.
  func decide(_ status: LeaderStatus, leads: Bool, takesWrites: Bool, at now: NIODeadline) -> Decision {
    if leads { return takesWrites ? .here : .wait }
    guard status.knowsMembers else { return .here }
    // A member that is cut off refuses at once, so that its callers can try another.
    if let since = status.leaderlessSince { return now - since < patience ? .wait : .here }
    if let setback, setback.term == status.term, now < setback.until { return setback.decision }
    return .leader(status.term)
  }

  /// Notes that the leader could not be reached or takes no writes. It may be about to get a successor.
  mutating func noteUnavailable(in term: Term, at now: NIODeadline) { setback = (term, now + Self.redialDelay, .wait) }

  /// Notes that the leader takes nothing from this member, as when it does not know the member.
  mutating func noteRefusal(in term: Term, at now: NIODeadline) {
    if firstRefusal?.term != term { firstRefusal = (term, now) }
    // A process that is being killed closes a new connection too, but only for a moment.
    guard let firstRefusal, now - firstRefusal.time >= Self.redialDelay else {
      return noteUnavailable(in: term, at: now)
    }
    setback = (term, now + patience, .here)
  }
}
