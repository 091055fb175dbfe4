package import Basics
package import ProgLogAPI

// admin.proto describes the fields of these parts of a report.
package typealias DiskReport = Proglog_Admin_V1_DiskStatus
package typealias KafkaReport = Proglog_Admin_V1_KafkaStatus
package typealias NodeTLSReport = Proglog_Admin_V1_TLSStatus
package typealias RemoteReport = Proglog_Admin_V1_RemoteStatus

/// One life of a node: its name, and the incarnation of its data directory in 32 hexadecimal digits.
package struct NodeIdentity: Sendable, Hashable {
  package var name: String
  package var incarnation: String

  package init(name: String, incarnation: String) {
    self.name = name
    self.incarnation = incarnation
  }
}

/// A member of a cluster.
package struct ClusterMember: Sendable, Hashable {
  package enum Role: String, Sendable, Hashable {
    case learner
    case voter
  }

  package var identity: NodeIdentity
  /// `HOST:PORT` of its RPC port.
  package var address: String
  package var role: Role
  package var isLeader: Bool
  /// Known to the leader alone, of the others.
  package var progress: MemberProgress?

  package init(
    identity: NodeIdentity, address: String, role: Role, isLeader: Bool = false, progress: MemberProgress? = nil
  ) {
    self.identity = identity
    self.address = address
    self.role = role
    self.isLeader = isLeader
    self.progress = progress
  }
}

/// How far a leader knows a member to be.
package struct MemberProgress: Sendable, Hashable {
  /// Up to this entry its log is on its disk and the leader's.
  package var matchIndex: UInt64
  /// Entries of the leader's log that it lacks.
  package var lag: UInt64
  package var inflightBytes: UInt64
  /// It answered within an election time-out.
  package var isActive: Bool
  /// Entries flow; else the leader looks for where the logs part, or sends the log's start.
  package var isReplicating: Bool
  /// It answers, and takes none of the entries that it lacks.
  package var refusesEntries: Bool
  /// The follower that feeds it; `nil`: the leader does.
  package var source: String?

  package init(
    matchIndex: UInt64, lag: UInt64, inflightBytes: UInt64, isActive: Bool, isReplicating: Bool,
    refusesEntries: Bool = false
  ) {
    self.matchIndex = matchIndex
    self.lag = lag
    self.inflightBytes = inflightBytes
    self.isActive = isActive
    self.isReplicating = isReplicating
    self.refusesEntries = refusesEntries
  }
}

/// A node's report on itself and its cluster.
package struct NodeReport: Sendable, Hashable {
  package enum State: String, Sendable, Hashable {
    case follower
    case preCandidate = "pre-candidate"
    case candidate
    case leader
  }

  package var identity: NodeIdentity
  /// Where it says that others reach it.
  package var address: String
  /// `nil`: it is in no cluster yet.
  package var clusterID: String?
  package var state = State.follower
  package var term: UInt64 = 0
  /// `nil`: it knows of no leader.
  package var leaderName: String?
  package var leaderAddress: String?
  package var firstIndex: UInt64 = 1
  package var lastIndex: UInt64 = 0
  /// The term of the entry at `lastIndex`.
  package var lastTerm: UInt64 = 0
  /// Behind the entry at `lastIndex`, committed or not; 0 of servers that do not tell it.
  package var logEndOffset: UInt64 = 0
  package var flushedIndex: UInt64 = 0
  package var commitIndex: UInt64 = 0
  /// The offsets that can be read there.
  package var startOffset: UInt64 = 0
  package var endOffset: UInt64 = 0
  /// In the order of their names; empty when it is in no cluster.
  package var members: [ClusterMember] = []
  package var configurationIndex: UInt64 = 0
  package var isConfigurationCommitted = false
  /// Whom leadership is being handed to.
  package var transferTarget: String?
  package var uncommittedBytes: UInt64 = 0
  /// Whether its log takes entries.
  package var hasSpace = true
  /// The voters whose disks are the reason for a leader's lack of space, if its own is not.
  package var membersWithoutSpace: [String] = []
  /// `nil` for release 0.4.0 and earlier.
  package var disk: DiskReport?
  package var version = ""
  /// Why it does not take or get what the leader has, in a sentence.
  package var problem: String?
  /// The settings that should be equal on all nodes of a cluster; empty if the node's release does not report them.
  package var settings: [String: String] = [:]
  /// The versions of the files in force. It is empty outside Kubernetes, and for releases before 0.3.0.
  package var fileVersions: [ReloadedFile: String] = [:]
  /// `nil`: it speaks plaintext.
  package var tls: NodeTLSReport?
  /// The version of its cluster, and the newest version that it supports itself: 1 is the log alone, 2 adds topics.
  package var clusterVersion: UInt32 = 1
  package var supportedVersion: UInt32 = 1
  /// The newest moment that can be restored, in seconds since 1970, and the reason why uploads fail. Only a leader that
  /// has an archive reports them.
  package var restorableUntil: Int64?
  package var archiveProblem: String?
  /// `nil`: no records are in object storage only.
  package var remote: RemoteReport?
  /// `nil`: its release has no holds.
  package var retention: RetentionReport?
  /// The leader has a sentence for each of the first blocked queues.
  package var queueProblems: [String] = []
  /// On a leader, a sentence that names the tables which lack memory.
  package var memoryProblem: String?
  /// How its clock differs from those of the voters, in a sentence.
  package var clockProblem: String?
  /// `nil` while it has a leader, unless it has recovered its cluster; and for release 0.3.0 and earlier.
  package var recovery: RecoveryReport?
  /// `nil` for release 0.6.0.
  package var kafka: KafkaReport?

  package init(identity: NodeIdentity, address: String) {
    self.identity = identity
    self.address = address
  }
}

extension NodeIdentity {
  init(_ node: Proglog_Admin_V1_Node) {
    self.init(name: node.id, incarnation: node.incarnation)
  }

  package var message: Proglog_Admin_V1_Node {
    var node = Proglog_Admin_V1_Node()
    node.id = self.name
    node.incarnation = self.incarnation
    return node
  }
}

extension ClusterMember.Role {
  /// `nil` for no role, and for one that this client does not know.
  package init?(_ role: Proglog_Admin_V1_Role) {
    switch role {
    case .learner: self = .learner
    case .voter: self = .voter
    case .unspecified, .UNRECOGNIZED: return nil
    }
  }
}

extension ClusterMember {
  init(_ member: Proglog_Admin_V1_Member) throws(ProgLogError) {
    guard let role = Role(member.role) else {
      throw .protocolViolation("\(member.node.id) has a role that this program does not know: \(member.role)")
    }
    self.init(
      identity: NodeIdentity(member.node), address: member.rpcAddr, role: role, isLeader: member.isLeader,
      progress: member.hasProgress ? MemberProgress(member.progress) : nil)
  }

  static func list(_ members: [Proglog_Admin_V1_Member]) throws(ProgLogError) -> [ClusterMember] {
    var list: [ClusterMember] = []
    for member in members { list.append(try ClusterMember(member)) }
    return list
  }
}

extension MemberProgress {
  init(_ progress: Proglog_Admin_V1_Progress) {
    self.init(
      matchIndex: progress.matchIndex, lag: progress.lag, inflightBytes: progress.inflightBytes,
      isActive: progress.isActive, isReplicating: progress.isReplicating, refusesEntries: progress.refusesEntries)
    self.source = progress.source.nonEmpty
  }
}

extension NodeReport.State {
  init(_ state: Proglog_Admin_V1_RaftState) throws(ProgLogError) {
    switch state {
    case .follower: self = .follower
    case .preCandidate: self = .preCandidate
    case .candidate: self = .candidate
    case .leader: self = .leader
    case .unspecified, .UNRECOGNIZED: throw .protocolViolation("it is in a state that this program does not know")
    }
  }
}

extension NodeReport {
  init(_ status: Proglog_Admin_V1_GetStatusResponse) throws(ProgLogError) {
    self.init(identity: NodeIdentity(status.node), address: status.rpcAddr)
    self.clusterID = status.clusterID.nonEmpty
    self.state = try State(status.state)
    self.term = status.term
    self.leaderName = status.leaderID.nonEmpty
    self.leaderAddress = status.leaderRpcAddr.nonEmpty
    self.firstIndex = status.firstIndex
    self.lastIndex = status.lastIndex
    self.lastTerm = status.lastTerm
    self.logEndOffset = status.logEndOffset
    self.flushedIndex = status.flushedIndex
    self.commitIndex = status.commitIndex
    self.startOffset = status.startOffset
    self.endOffset = status.endOffset
    self.members = try ClusterMember.list(status.members)
    self.configurationIndex = status.configurationIndex
    self.isConfigurationCommitted = status.configurationIsCommitted
    self.transferTarget = status.transferTarget.nonEmpty
    self.uncommittedBytes = status.uncommittedBytes
    self.hasSpace = status.hasRoom_p
    self.membersWithoutSpace = status.membersWithoutRoom
    self.disk = status.hasDisk ? status.disk : nil
    self.version = status.version
    self.problem = status.problem.nonEmpty
    self.restorableUntil = status.archive.restorableUntil == 0 ? nil : status.archive.restorableUntil
    self.archiveProblem = status.archive.problem.nonEmpty
    self.remote = status.hasRemote ? status.remote : nil
    self.retention = status.hasRetention ? RetentionReport(status.retention) : nil
    self.settings = status.settings
    self.kafka = status.hasKafka ? status.kafka : nil
    self.queueProblems = status.queueProblems
    self.recovery = status.hasRecovery ? RecoveryReport(status.recovery) : nil
    self.memoryProblem = status.memoryProblem.nonEmpty
    self.clockProblem = status.clockProblem.nonEmpty
    for file in ReloadedFile.allCases { self.fileVersions[file] = self.settings.removeValue(forKey: file.statusKey) }
    self.tls = status.hasTls ? status.tls : nil
    // A release that knows only version 1 does not say so.
    self.clusterVersion = max(1, status.clusterVersion)
    self.supportedVersion = max(1, status.supportedVersion)
  }
}

extension String {
  /// proto3 does not tell an empty text from none.
  package var nonEmpty: String? { self.isEmpty ? nil : self }
}
