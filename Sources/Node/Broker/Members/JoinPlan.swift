package import Raft
package import ReplicaInterface

/// A node that asks to be a member, or to be one with other properties.
package struct JoinRequest: Hashable {
  package var peer: Peer
  /// `host:port` where members and clients reach it.
  package var address: String
  /// The role that the node requests.
  package var role: Member.Role
  /// The cluster that it was in; nil: none yet.
  package var clusterID: String?
  /// It was a member before, in this life.
  package var wasMember: Bool

  package init(peer: Peer, address: String, role: Member.Role, clusterID: String? = nil, wasMember: Bool) {
    self.peer = peer
    self.address = address
    self.role = role
    self.clusterID = clusterID
    self.wasMember = wasMember
  }
}

/// The leader's next step for a node that asks to join: one change at a time, until the request is fulfilled.
package enum JoinPlan: Equatable {
  /// The request is fulfilled.
  case done
  case change(MembershipChange)
  /// Nothing at the moment.
  case wait(JoinWait)
  case refused(JoinRefusal)

  /// - Parameter isManaged: only an administrator adds and promotes members, so a node may change nothing but its address.
  package static func next(_ request: JoinRequest, status: NodeStatus, isManaged: Bool = false) -> JoinPlan {
    // The leader already knows whatever this node knows of the cluster.
    guard status.raft.role.role == .leader, let configuration = status.configuration else {
      return .refused(.change(.notLeader(hint: status.raft.role.leader)))
    }
    if let id = request.clusterID, id != configuration.clusterID {
      return .refused(.wrongCluster(asked: id, is: configuration.clusterID))
    }
    guard status.raft.isConfigurationCommitted, status.raft.hasCommittedInTerm else { return .wait(.change) }
    switch step(request, configuration, status) {
    case .change(.addLearner) where isManaged, .change(.promote) where isManaged, .change(.remove) where isManaged:
      return .wait(.administrator)
    // Those that a transfer would refuse.
    case .change where status.raft.transferTarget != nil: return .wait(.transfer(to: status.raft.transferTarget))
    case let step: return step
    }
  }

  private static func step(
    _ request: JoinRequest, _ configuration: Raft.Configuration, _ status: NodeStatus
  ) -> JoinPlan {
    guard let member = configuration[request.peer.id] else {
      // Who removes a member means it: only the node's next life, or an administrator, adds it again.
      if request.wasMember { return .refused(.removed(request.peer.id)) }
      guard configuration.members.count < Raft.Configuration.maximumMembers else {
        return .refused(.change(.tooManyMembers))
      }
      return .change(.addLearner(request.peer, address: request.address))
    }
    guard member.peer == request.peer else {
      // An older disk must not drive out the life that has taken its place.
      if request.wasMember { return .refused(.removed(request.peer.id)) }
      // The one before is gone, unless two nodes have one name.
      return isAnswering(member.peer, status) ? .wait(.nameInUse(member)) : .change(.remove(member.peer.id))
    }
    if member.address != request.address { return .change(.setAddress(member.peer.id, request.address)) }
    // The core knows whether it is caught up.
    return request.role == .voter && member.role == .learner ? .change(.promote(member.peer.id)) : .done
  }

  private static func isAnswering(_ peer: Peer, _ status: NodeStatus) -> Bool {
    peer == status.peer || status.raft.followers.contains { $0.peer == peer && $0.isActive }
  }

  /// Returns the answer for a node whose change was refused. After a transient refusal the node waits and asks again.
  package static func after(_ refusal: ChangeRefusal) -> JoinPlan {
    switch refusal {
    case .changeInProgress: .wait(.change)
    case .transferring(let target): .wait(.transfer(to: target))
    case .lacksFiles(let id): .wait(.files(id))
    case .notCaughtUp(_, let missing): .wait(.log(missing: missing))
    case .notLeader, .unknownMember, .alreadyMember, .tooManyMembers, .notLearner, .notVoter, .noQuorum, .lastVoter,
      .transferTimedOut, .alreadyBootstrapped, .lostLeadership:
      .refused(.change(refusal))
    }
  }
}

/// The reason why a joining node has to wait.
package enum JoinWait: Equatable, CustomStringConvertible {
  /// Another one to be committed.
  case change
  /// Leadership to be where it goes.
  case transfer(to: Peer?)
  /// The node's log.
  case log(missing: UInt64)
  /// The merged files of that node.
  case files(NodeID)
  /// A member of the same name, which lives.
  case nameInUse(Member)
  /// Somebody to add or promote the node.
  case administrator

  package var description: String {
    switch self {
    case .change: "an earlier membership change, or the new leader's first entry, is not committed yet"
    case .transfer(let target): "leadership is being handed to \(target.map { "\($0)" } ?? "another node")"
    case .log(let missing):
      "it lacks \(missing) log entries, or does not answer the leader; a learner becomes a voter once it has nearly all"
    case .files(let id): "\(id) does not have all merged files yet, or has lost segments: see 'logctl cluster status'"
    case .administrator: "the leader has --membership managed: use 'logctl cluster add' and 'logctl cluster promote'"
    case .nameInUse(let member):
      "another node named \(member.peer.id) is a member and answers (at \(member.address), incarnation "
        + "\(member.peer.incarnation.hexadecimal)); give one of them another --node-name"
    }
  }
}

/// Why a node does not become what it asked to be.
package enum JoinRefusal: Error, Equatable {
  case change(ChangeRefusal)
  case wrongCluster(asked: String, is: String)
  /// It is a member no more.
  case removed(NodeID)
}

/// Whether a node was ever a member of its cluster, as far as it can tell: from one look at itself to the next.
package struct MembershipMemory {
  /// Whether it was in a cluster when it started; nil before the first look.
  private var hadCluster: Bool?
  /// It has seen, or was told, that it is a member.
  private var isKnownMember = false

  package init() {}

  package var wasMember: Bool { isKnownMember || hadCluster == true }

  package mutating func remember(_ status: NodeStatus) {
    if hadCluster == nil { hadCluster = status.configuration != nil }
    // In its first life in a cluster it may see older configurations, for its log grows from the start on.
    if status.configuration?[status.peer] != nil, status.raft.isConfigurationCommitted { isKnownMember = true }
  }

  /// A leader has said that the node is a member.
  package mutating func toldMember() { isKnownMember = true }
}
