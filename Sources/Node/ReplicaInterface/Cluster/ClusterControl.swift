package import LogFormat
package import NIOCore
package import Raft

/// The administrative interface of a node. Call everything on `eventLoop`; completions run there, once.
package protocol ClusterControl: AnyObject, Sendable {
  var eventLoop: any EventLoop { get }

  var nodeStatus: NodeStatus { get }
  /// nil while the node has a leader, unless it has recovered its cluster.
  var recoveryStatus: RecoveryStatus? { get }

  /// Where nodes that are alive say that they are: members are looked for there too.
  func reported(_ addresses: [Peer: String])

  /// Begins a change of one member. It has succeeded when it is committed; an administrator who does not wait so long changes nothing
  /// about that.
  func change(_ change: MembershipChange, completion: @escaping (Result<Void, ChangeRefusal>) -> Void)

  /// Hands leadership over.
  ///
  /// - Parameter target: nil: the member that is the most caught up.
  func transferLeadership(to target: NodeID?, completion: @escaping (Result<Void, ChangeRefusal>) -> Void)

  /// Begins a version of the cluster. It has succeeded when that is committed.
  func raiseVersion(_ raise: VersionRaise, completion: @escaping (Result<Void, VersionRaise.Failure>) -> Void)

  /// Begins a cluster of this node alone.
  func bootstrap(clusterID: String, completion: @escaping (Result<Void, ChangeRefusal>) -> Void)

  /// Begins another cluster of this node alone, with its log. It has succeeded when the cluster's first entry is committed.
  func forceNewCluster(
    _ order: ForceNewCluster,
    completion: @escaping (Result<ForceNewCluster.Outcome, ForceNewCluster.Refusal>) -> Void)
}

/// A node's view of itself and its cluster.
package struct NodeStatus: Sendable {
  package var peer: Peer
  /// host:port where members and clients reach this node.
  package var address: String
  /// nil: it is in no cluster yet.
  package var clusterID: String?
  package var raft: Raft.Status
  package var extent: LogExtent
  /// For how long no leader has been known; nil: one is, or this node leads.
  package var leaderless: Duration?
  /// Why it does not get or take what the leader has, in a sentence; nil: it does, as far as it knows.
  package var problem: String?
  /// How its clock differs from those of the voters, in a sentence.
  package var clockProblem: String?
  /// On a leader: see ``StateBudget/problem``.
  package var memoryProblem: String?
  /// On a leader that refuses producers although its own disk has space: the voters whose disks have none.
  package var membersWithoutSpace: [NodeID] = []
  package var settings = SharedSettings(values: [:])
  package var clusterVersion = ClusterVersion.log
  /// The newest that this node can be part of.
  package var supportedVersion = ClusterVersion.log
  /// The archive's status, on a leader that has an archive.
  package var archive: ArchiveStatus?
  /// nil: no file is stored.
  package var remote: RemoteStatus?
  /// nil: the file system could not be measured.
  package var disk: DiskStatus?
  package var retention = RetentionStatus()
  /// Where this node is connected to other members.
  package var reached: [Peer: String] = [:]
  /// The members that this node is dialing for the first time.
  package var untried: Set<Peer> = []

  package init(
    peer: Peer, address: String, clusterID: String?, raft: Raft.Status, extent: LogExtent, leaderless: Duration? = nil
  ) {
    self.peer = peer
    self.address = address
    self.clusterID = clusterID
    self.raft = raft
    self.extent = extent
    self.leaderless = leaderless
  }

  package var configuration: Raft.Configuration? { raft.configuration?.configuration }
  /// The leader as a member, if both are known.
  package var leader: Member? { raft.role.leader.flatMap { configuration?[$0] } }

  /// Where to call a member: where this node is connected to it, or else where the configuration says.
  package func rpcAddress(of peer: Peer) -> String? { reached[peer] ?? configuration?[peer]?.address }
}
