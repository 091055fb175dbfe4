import Broker
import Raft
import ReplicaInterface

/// *Gossip proposes, Raft disposes*: what a leader does about the nodes that it sees in gossip.
///
/// A node that is not seen changes nothing: a node that failed or restarts stays a member. Nothing is remembered from one look to
/// the next, so that a new leader does what its predecessor left.
enum Discovery {
  /// The result of examining one node.
  struct Finding: Equatable {
    var peer: Peer
    var plan: JoinPlan
  }

  /// The first change that is to be made, if any, and why others are not what they ask to be.
  struct Outcome: Equatable {
    var change: (peer: Peer, change: MembershipChange)?
    var findings: [Finding] = []

    static func == (left: Self, right: Self) -> Bool {
      left.change?.peer == right.change?.peer && left.change?.change == right.change?.change
        && left.findings == right.findings
    }
  }

  /// - Parameters:
  ///   - seen: by what the nodes that are alive say of themselves.
  ///   - status: of this node; one that does not lead does nothing.
  ///   - mode: where an administrator makes the members, nothing but an address is changed, and only to one where this node has
  ///     reached the member: anybody may say something in gossip.
  static func evaluate(_ seen: [JoinRequest], _ status: NodeStatus, mode: MembershipMode = .auto) -> Outcome {
    guard status.raft.role.role == .leader else { return Outcome() }
    var outcome = Outcome()
    // By name, so that what is done does not hang on the order in which gossip brought them.
    for request in seen.sorted(by: { $0.peer.id < $1.peer.id }) where request.peer.id != status.peer.id {
      switch JoinPlan.next(request, status: status) {
      case .done: break
      case let plan where mode == .managed && !isMove(plan, of: request.peer, status): break
      case .change(let change):
        if outcome.change == nil { outcome.change = (request.peer, change) }
      case let plan: outcome.findings.append(Finding(peer: request.peer, plan: plan))
      }
    }
    return outcome
  }

  private static func isMove(_ plan: JoinPlan, of peer: Peer, _ status: NodeStatus) -> Bool {
    guard case .change(.setAddress(_, let address)) = plan else { return false }
    return status.reached[peer] == address
  }

  /// Where the nodes are, by what they say: the log has it only once a leader has had it committed.
  static func addresses(of seen: [JoinRequest]) -> [Peer: String] {
    Dictionary(seen.map { ($0.peer, $0.address) }) { first, _ in first }
  }
}
