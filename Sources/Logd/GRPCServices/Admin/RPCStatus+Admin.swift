import ProgLogAPI
import RPCServer
import Raft

/// What the admin API refuses: what was wrong, why it is not done, and what to do.
extension RPCStatus {
  /// Where a caller reaches a member.
  typealias LeaderAddress = (Member) -> String

  /// - Parameters:
  ///   - status: of the node that refuses.
  ///   - address: of the leader, when it is to be asked instead.
  init(_ refusal: ChangeRefusal, _ status: NodeStatus, _ address: LeaderAddress = { $0.address }) {
    self =
      switch refusal {
      case .notLeader(let hint):
        .notLeader(hint.map { ($0.id.name, status.configuration?[$0.id].map(address)) })
      case .changeInProgress:
        .admin(
          .unavailable, .changeInProgress,
          "an earlier membership change, or the new leader's first entry, is not committed yet; try again in a moment")
      case .transferring(let target):
        .admin(
          .unavailable, .transferring,
          "leadership is being handed to \(target.id), which takes at most an election timeout; try again in a moment",
          [AdminMetadata.id: target.id.name])
      case .unknownMember(let id):
        .admin(
          .notFound, .unknownMember,
          "there is no member \(id); the members are \(status.memberNames)", [AdminMetadata.id: id.name])
      case .alreadyMember(let member): .alreadyMember(member)
      case .tooManyMembers:
        .admin(
          .failedPrecondition, .tooManyMembers,
          "the cluster has \(Raft.Configuration.maximumMembers) members, the maximum; remove one first")
      case .notLearner(let id):
        .admin(
          .failedPrecondition, .notLearner, "\(id) is already a voter; there is nothing to do",
          [AdminMetadata.id: id.name])
      case .notVoter(let id):
        .admin(
          .failedPrecondition, .notVoter,
          "\(id) is a learner, and only voters can lead or be demoted; promote it first if it should lead",
          [AdminMetadata.id: id.name])
      case .notCaughtUp, .lacksFiles, .noQuorum, .lastVoter, .transferTimedOut, .alreadyBootstrapped, .lostLeadership:
        .keepingTheCluster(refusal, status)
      }
  }

  /// Those that keep the cluster from standing still, or from being two.
  private static func keepingTheCluster(_ refusal: ChangeRefusal, _ status: NodeStatus) -> RPCStatus {
    switch refusal {
    case .notCaughtUp(let id, let missing):
      .admin(
        .unavailable, .notCaughtUp,
        "\(id) lacks \(missing) log entries, or does not answer, and as a voter it would delay every write; try again "
          + "when it has caught up",
        [AdminMetadata.id: id.name, AdminMetadata.missing: "\(missing)"])
    case .lacksFiles(let id):
      .admin(
        .unavailable, .notCaughtUp,
        "\(id) does not have all merged files yet, or has a damaged segment; 'logctl log status' shows which",
        [AdminMetadata.id: id.name])
    case .noQuorum(let active, let needed):
      .admin(
        .failedPrecondition, .noQuorum,
        "after this change only \(active) \(active == 1 ? "voter" : "voters") would answer, but a quorum needs "
          + "\(needed): nothing could be committed, not even undoing the change; start the other voters first",
        [AdminMetadata.active: "\(active)", AdminMetadata.needed: "\(needed)"])
    case .lastVoter:
      .admin(
        .failedPrecondition, .lastVoter,
        "it is the only voter, and without one nothing could be written; make another node a voter first")
    case .transferTimedOut:
      .admin(
        .deadlineExceeded, .transferTimedOut,
        "the other node did not take over within an election timeout, and this one is still the leader; check whether "
          + "the other keeps up, and try again")
    case .alreadyBootstrapped: .alreadyBootstrapped(status)
    case .lostLeadership:
      .admin(
        .aborted, .lostLeadership,
        "this node lost leadership before the change was committed, so the outcome is unknown; check the members "
          + "before you try again")
    case .notLeader, .changeInProgress, .transferring, .unknownMember, .alreadyMember, .tooManyMembers, .notLearner,
      .notVoter:
      preconditionFailure("\(refusal) has a status of its own")
    }
  }

  private static func alreadyMember(_ member: Member) -> RPCStatus {
    let role = member.role == .voter ? "voter" : "learner"
    return .admin(
      .alreadyExists, .alreadyMember,
      "\(member.peer.id) is already a member: a \(role) at \(member.address), incarnation "
        + "\(member.peer.incarnation.hexadecimal); if that is an earlier incarnation of the node, remove it first",
      [
        AdminMetadata.id: member.peer.id.name, AdminMetadata.incarnation: member.peer.incarnation.hexadecimal,
      ])
  }

  private static func alreadyBootstrapped(_ status: NodeStatus) -> RPCStatus {
    if let id = status.clusterID {
      return .admin(
        .alreadyExists, .alreadyBootstrapped,
        "this node is already in cluster \(id), and a cluster is started only once; add nodes to it, or let them join",
        [AdminMetadata.clusterID: id])
    }
    return .admin(
      .failedPrecondition, .alreadyBootstrapped,
      "this node's log is not empty or accepts no entries, and a new cluster needs an empty log; use an empty data "
        + "directory on a disk with free space")
  }

  init(_ refusal: JoinRefusal, _ status: NodeStatus, _ address: LeaderAddress = { $0.address }) {
    self =
      switch refusal {
      case .change(let refusal): RPCStatus(refusal, status, address)
      case .wrongCluster(let asked, let present):
        .admin(
          .failedPrecondition, .wrongCluster,
          "the node was in cluster \(asked), and this one is \(present), which has a different log; join it with an "
            + "empty data directory",
          [AdminMetadata.clusterID: present])
      case .removed(let id):
        .admin(
          .notFound, .unknownMember,
          "\(id) was removed from the cluster, or replaced by another incarnation; add it with 'logctl cluster add', "
            + "or start it with an empty data directory to join as a new node",
          [AdminMetadata.id: id.name])
      }
  }

  static func admin(
    _ code: Code, _ reason: AdminReason, _ message: String, _ metadata: [String: String] = [:]
  ) -> RPCStatus {
    RPCStatus(code, message, details: [errorInfo(reason.rawValue, metadata)])
  }
}

extension NodeStatus {
  /// For a person.
  fileprivate var memberNames: String {
    configuration?.members.map(\.peer.id.name).joined(separator: ", ") ?? "not known here"
  }
}

extension RPCStatus {
  init(_ refusal: ForceNewCluster.Refusal, _ order: ForceNewCluster) {
    self =
      switch refusal {
      case .noCluster:
        .admin(
          .failedPrecondition, .noCluster,
          "this node is in no cluster, and has nothing to recover; ask a node that has the records")
      case .wrongCluster(let present):
        .admin(
          .failedPrecondition, .wrongCluster,
          "this node is in cluster \(present) and not in \(order.abandoned); use the ID that its status shows, if that "
            + "is the cluster to abandon",
          [AdminMetadata.clusterID: present])
      case .leads:
        .admin(
          .failedPrecondition, .hasLeader, "this node leads its cluster, which is alive; change its members instead")
      case .hasLeader(let leader):
        .admin(
          .failedPrecondition, .hasLeader,
          "this node hears a leader, \(leader), so the cluster is alive; change its members there instead",
          [AdminMetadata.leaderID: leader.name])
      case .leaderExpected:
        .admin(
          .unavailable, .hasLeader,
          "this node has had no leader for less than an election timeout, and may still hear one; try again in a moment"
        )
      case .logMoved(let last):
        .admin(
          .failedPrecondition, .logMoved,
          "this node's log ends at index \(last), not at \(order.lastIndex): it has changed since you looked; look "
            + "again, and compare it with the other remaining nodes",
          [AdminMetadata.lastIndex: "\(last)"])
      case .noRoom:
        .admin(
          .resourceExhausted, .noSpace,
          "the disk accepts no writes, and nothing was changed; free some space, and try again")
      case .inProgress:
        .admin(
          .unavailable, .changeInProgress,
          "this node is already starting cluster \(order.clusterID); check its status in a moment")
      case .stopping:
        .admin(.unavailable, .changeInProgress, "this node is starting or stopping, and nothing was changed; try again")
      case .unfinished(let outcome):
        .admin(
          .aborted, .lostLeadership,
          "cluster \(order.abandoned) may already be abandoned; \(outcome.clusterID) then starts by itself once the node "
            + "runs and its disk accepts writes. Check the node's status and free space")
      }
  }
}
