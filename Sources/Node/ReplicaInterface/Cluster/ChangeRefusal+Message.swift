import LogFormat
package import Raft

extension ChangeRefusal {
  /// A message that states the problem, why the change is refused, and what to do.
  ///
  /// - Parameter status: of the node that refuses.
  package func message(_ status: NodeStatus) -> String {
    switch self {
    case .notLeader(nil): "this node is not the leader and knows of none; try again, or ask another member"
    case .notLeader(let leader?):
      "this node is not the leader; ask \(LeaderHint(id: leader.id.name, address: status.configuration?[leader.id]?.address))"
    case .changeInProgress:
      "an earlier membership change, the new leader's first entry, or a hold has not reached a quorum yet; try again "
        + "in a moment"
    case .transferring(let target):
      "leadership is being handed to \(target.id), which takes at most an election timeout; try again in a moment"
    case .unknownMember(let id): "there is no member \(id); the members are \(status.memberNames)"
    case .alreadyMember(let member):
      "\(member.peer.id) is already a member: a \(member.role == .voter ? "voter" : "learner") at \(member.address), "
        + "incarnation \(member.peer.incarnation.hexadecimal); if that is an earlier incarnation of the node, remove it "
        + "first"
    case .tooManyMembers: "the cluster has \(Raft.Configuration.maximumMembers) members, the maximum; remove one first"
    case .notLearner(let id): "\(id) is already a voter; there is nothing to do"
    case .notVoter(let id):
      "\(id) is a learner, and only voters can lead or be demoted; promote it first if it should lead"
    case .notCaughtUp(let id, let missing):
      "\(id) lacks \(missing) log entries, or does not answer, and as a voter it would delay every write; try again "
        + "when it has caught up"
    case .lacksFiles(let id):
      "\(id) does not have all merged files yet, or has a damaged or missing segment; 'logctl log status' shows which. "
        + "Until then it cannot vote, and a member that may have the last copy cannot leave"
    case .noQuorum(let active, let needed):
      "after this change only \(active) \(active == 1 ? "voter" : "voters") would answer, but a quorum needs "
        + "\(needed): nothing could be committed, not even undoing the change; start the other voters first"
    case .lastVoter: "it is the only voter, and without one nothing could be written; make another node a voter first"
    case .transferTimedOut:
      "the other node did not take over within an election timeout, and this one is still the leader; check whether "
        + "the other keeps up, and try again"
    case .alreadyBootstrapped:
      if let id = status.clusterID {
        "this node is already in cluster \(id), and a cluster is started only once; add nodes to it, or let them join"
      } else {
        "this node's log is not empty or accepts no entries, and a new cluster needs an empty log; use an empty data "
          + "directory on a disk with free space"
      }
    case .lostLeadership:
      "this node lost leadership before the change was committed, so the outcome is unknown; check the members "
        + "before you try again"
    }
  }
}

extension NodeStatus {
  fileprivate var memberNames: String {
    configuration?.members.map(\.peer.id.name).joined(separator: ", ") ?? "not known here"
  }
}
