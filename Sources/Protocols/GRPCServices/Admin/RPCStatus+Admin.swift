package import Broker
import ProgLogAPI
import RPCServer
package import Raft
package import ReplicaInterface

/// The statuses for the admin API's refusals. They say what was wrong, why it is refused, and what to do.
extension RPCStatus {
  /// Where a caller reaches a member.
  package typealias LeaderAddress = (Member) -> String

  /// - Parameters:
  ///   - status: of the node that refuses.
  ///   - address: of the leader, when it is to be asked instead.
  package init(_ refusal: ChangeRefusal, _ status: NodeStatus, _ address: LeaderAddress = { $0.address }) {
    func admin(_ code: Code, _ reason: AdminReason, _ metadata: [String: String] = [:]) -> RPCStatus {
      .admin(code, reason, refusal.message(status), metadata)
    }
    self =
      switch refusal {
      case .notLeader(let hint):
        .notLeader(hint.map { ($0.id.name, status.configuration?[$0.id].map(address)) })
      case .changeInProgress: admin(.unavailable, .changeInProgress)
      case .transferring(let target): admin(.unavailable, .transferring, [AdminMetadata.id: target.id.name])
      case .unknownMember(let id): admin(.notFound, .unknownMember, [AdminMetadata.id: id.name])
      case .alreadyMember(let member):
        admin(
          .alreadyExists, .alreadyMember,
          [AdminMetadata.id: member.peer.id.name, AdminMetadata.incarnation: member.peer.incarnation.hexadecimal])
      case .tooManyMembers: admin(.failedPrecondition, .tooManyMembers)
      case .notLearner(let id): admin(.failedPrecondition, .notLearner, [AdminMetadata.id: id.name])
      case .notVoter(let id): admin(.failedPrecondition, .notVoter, [AdminMetadata.id: id.name])
      case .notCaughtUp(let id, let missing):
        admin(.unavailable, .notCaughtUp, [AdminMetadata.id: id.name, AdminMetadata.missing: "\(missing)"])
      case .lacksFiles(let id): admin(.unavailable, .notCaughtUp, [AdminMetadata.id: id.name])
      case .noQuorum(let active, let needed):
        admin(.failedPrecondition, .noQuorum, [AdminMetadata.active: "\(active)", AdminMetadata.needed: "\(needed)"])
      case .lastVoter: admin(.failedPrecondition, .lastVoter)
      case .transferTimedOut: admin(.deadlineExceeded, .transferTimedOut)
      case .alreadyBootstrapped:
        status.clusterID.map { admin(.alreadyExists, .alreadyBootstrapped, [AdminMetadata.clusterID: $0]) }
          ?? admin(.failedPrecondition, .alreadyBootstrapped)
      case .lostLeadership: admin(.aborted, .lostLeadership)
      }
  }

  package init(_ refusal: JoinRefusal, _ status: NodeStatus, _ address: LeaderAddress = { $0.address }) {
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
      case .noSpace:
        .admin(
          .resourceExhausted, .noSpace,
          "the disk accepts no writes, and nothing was changed; free some space, and try again")
      case .archive(let problem):
        RPCStatus(
          .failedPrecondition,
          "nothing was changed, because the archive may have more than this node: \(problem). To go on without it, add --without-archive"
        )
      case .inProgress:
        .admin(
          .unavailable, .changeInProgress,
          "this node is already starting a new cluster for another call; check its status in a moment")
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
