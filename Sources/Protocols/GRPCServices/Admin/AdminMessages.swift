import Basics
import Broker
import CommitLog
import ConfigFiles
import LogFormat
import ProgLogAPI
import RPCServer
import Raft
import ReplicaInterface
import ReplicatedState
import SwiftProtobuf
import Telemetry
import Transport

/// Validation and conversion of `proglog.admin.v1` requests.
extension JoinRequest {
  init(_ request: Proglog_Admin_V1_JoinRequest) throws(RPCStatus) {
    let role: Member.Role
    switch request.role {
    case .unspecified, .voter: role = .voter
    case .learner: role = .learner
    case .UNRECOGNIZED(let number):
      throw .invalidField("role", "\(number) is not a valid role; use VOTER or LEARNER")
    }
    self.init(
      peer: try Peer(request.node), address: try AdminField.address(request.rpcAddr), role: role,
      clusterID: request.clusterID.isEmpty ? nil : try AdminField.clusterID(request.clusterID),
      wasMember: request.isMember)
  }
}

extension Peer {
  init(_ node: Proglog_Admin_V1_Node) throws(RPCStatus) {
    guard let incarnation = LogIncarnation(hexadecimal: node.incarnation) else {
      throw .invalidField(
        "node.incarnation",
        "\"\(node.incarnation)\" is not a valid incarnation; use the 32 hexadecimal digits that GetStatus shows")
    }
    self.init(id: try AdminField.name(node.id, "node.id"), incarnation: incarnation)
  }
}

extension VersionRaise {
  init(_ request: Proglog_Admin_V1_RaiseVersionRequest) throws(RPCStatus) {
    var supported: [Peer: ClusterVersion] = [:]
    for member in request.members {
      supported[try Peer(member.node)] = ClusterVersion(rawValue: member.supportedVersion)
    }
    self.init(version: ClusterVersion(rawValue: request.version), supported: supported)
  }
}

extension RPCStatus {
  init(_ failure: VersionRaise.Failure, _ gate: Gate, for call: RPCCall) {
    switch failure {
    case .notWritten(let error): self = gate.status(of: .notWritten(error), for: call)
    case .refused(let refusal):
      let code: RPCStatus.Code =
        switch refusal {
        case .unknownVersion: .invalidArgument
        case .lower, .tooOld, .unreachable: .failedPrecondition
        case .unasked, .changing: .unavailable
        }
      self.init(code, refusal.description, details: [Self.errorInfo(AdminReason.versionRefused.rawValue)])
    }
  }
}

extension ForceNewCluster {
  init(_ request: Proglog_Admin_V1_RecoverRequest) throws(RPCStatus) {
    let abandoned = try AdminField.clusterID(request.clusterID)
    let new =
      request.newClusterID.isEmpty
      ? ClusterID.random() : try AdminField.clusterID(request.newClusterID, "new_cluster_id")
    guard new != abandoned else {
      throw .invalidField(
        "new_cluster_id",
        "this is the cluster to abandon, whose nodes could then rejoin; use another ID, or none")
    }
    self.init(abandoned: abandoned, clusterID: new, lastIndex: LogIndex(request.lastIndex))
    usesArchive = request.useArchive || !request.hasUseArchive
  }
}

/// The fields that several messages have.
enum AdminField {
  /// The length of the longest DNS name, plus brackets and a port.
  private static let maximumAddressBytes = NodeID.maximumBytes + 8

  static func name(_ text: String, _ field: String) throws(RPCStatus) -> NodeID {
    guard NodeName.isValid(text) else {
      throw .invalidField(
        field, "\"\(text.prefix(NodeID.maximumBytes))\" is not a valid node name; use \(NodeName.rule)")
    }
    return NodeID(text)
  }

  static func clusterID(_ text: String, _ field: String = "cluster_id") throws(RPCStatus) -> String {
    guard ClusterID.isValid(text) else {
      throw .invalidField(
        field, "\"\(text.prefix(LogMetadata.maximumClusterIDBytes))\" is not a valid cluster ID; use \(ClusterID.rule)")
    }
    return text
  }

  static func address(_ text: String) throws(RPCStatus) -> String {
    guard text.utf8.count <= maximumAddressBytes, let address = HostPort(text) else {
      throw .invalidField(
        "rpc_addr",
        "\"\(text.prefix(maximumAddressBytes))\" is not a valid address; write HOST:PORT, with an IPv6 host in brackets"
      )
    }
    if let fault = address.advertisingFault {
      throw .invalidField(
        "rpc_addr", "other nodes cannot reach \(text): \(fault); start the node with --advertise-rpc-addr")
    }
    return address.description
  }
}

extension RPCStatus {
  static func invalidField(_ field: String, _ problem: String) -> RPCStatus {
    RPCStatus(
      .invalidArgument, "\(field): \(problem)",
      details: [errorInfo(AdminReason.invalidField.rawValue, [AdminMetadata.field: field])])
  }
}

/// Conversion of a node's status to `proglog.admin.v1` messages.
extension Proglog_Admin_V1_GetStatusResponse {
  /// - Parameter security: nil: the node speaks plaintext.
  init(_ status: NodeStatus, _ security: NodeFingerprints?) {
    self.init()
    node = Proglog_Admin_V1_Node(status.peer)
    rpcAddr = status.address
    clusterID = status.clusterID ?? ""
    state = Proglog_Admin_V1_RaftState(status.raft.role.role)
    term = status.raft.role.term.rawValue
    leaderID = status.raft.role.leader?.id.name ?? ""
    leaderRpcAddr = status.leader?.address ?? ""
    firstIndex = status.raft.startIndex.rawValue
    lastIndex = status.raft.lastIndex.rawValue
    lastTerm = status.raft.lastTerm.rawValue
    logEndOffset = status.raft.endOffset.rawValue
    flushedIndex = status.raft.flushedIndex.rawValue
    commitIndex = status.raft.commitIndex.rawValue
    startOffset = status.extent.start.rawValue
    endOffset = status.extent.end.rawValue
    members = status.memberMessages
    configurationIndex = status.raft.configuration?.index.rawValue ?? 0
    configurationIsCommitted = status.raft.isConfigurationCommitted
    transferTarget = status.raft.transferTarget?.id.name ?? ""
    uncommittedBytes = UInt64(status.raft.uncommittedBytes)
    hasRoom_p = status.raft.hasSpace
    membersWithoutRoom = status.membersWithoutSpace.map(\.name)
    version = BuildVersion.current
    problem = status.problem ?? ""
    memoryProblem = status.memoryProblem ?? ""
    clockProblem = status.clockProblem ?? ""
    settings = status.settings.values
    clusterVersion = status.clusterVersion.rawValue
    supportedVersion = status.supportedVersion.rawValue
    if let archived = status.archive {
      archive.restorableUntil = (archived.until?.microseconds ?? 0) / 1_000_000
      archive.problem = archived.problem ?? ""
    }
    if let stored = status.remote {
      (remote.files, remote.bytes, remote.borrowedBytes) = (UInt32(stored.files), stored.bytes, stored.borrowedBytes)
      (remote.localBytes, remote.problem) = (stored.localBytes, stored.problem ?? "")
    }
    if let measured = status.disk { disk = Proglog_Admin_V1_DiskStatus(measured) }
    retention = Proglog_Admin_V1_RetentionStatus(status.retention)
    if let security { tls = Proglog_Admin_V1_TLSStatus(security) }
    for (listener, isLoaded) in security?.areListenersLoaded ?? [:] {
      settings["kafka-\(listener)-certificate"] = isLoaded ? "loaded" : "missing"
    }
    // The operator learns from this that the node can serve Kafka's clients at one address.
    settings["kafka-one-address"] = "supported"
  }
}

extension Proglog_Admin_V1_DiskStatus {
  init(_ status: DiskStatus) {
    self.init()
    totalBytes = status.totalBytes
    freeBytes = status.freeBytes
    requiredBytes = status.requiredBytes
    logBytes = status.logBytes
    evictableBytes = status.evictableBytes
  }
}

extension Proglog_Admin_V1_TLSStatus {
  init(_ fingerprints: NodeFingerprints) {
    self.init()
    server = Use(fingerprints.server)
    peer = Use(fingerprints.peer)
  }
}

extension Proglog_Admin_V1_TLSStatus.Use {
  init(_ fingerprints: NodeFingerprints.Use) {
    self.init()
    certificate = fingerprints.certificate
    authorities = fingerprints.authorities
  }
}

extension Proglog_Admin_V1_ChangeResponse {
  init(_ status: NodeStatus) {
    self.init()
    members = status.memberMessages
    configurationIndex = status.raft.configuration?.index.rawValue ?? 0
  }
}

extension Proglog_Admin_V1_RecoveryStatus {
  /// They fit on a screen, and into the status of a ProgLog.
  private static let listedTopics = 20

  init(_ status: RecoveryStatus) {
    self.init()
    isRunning = status.isRunning
    hasArchive_p = status.hasArchive
    archiveProblem = status.archiveProblem ?? ""
    topics = status.topics.prefix(Self.listedTopics).map { topic in
      .with {
        $0.name = topic.name.rawValue
        $0.offsets = topic.offsets
        $0.fromArchive = topic.fromArchive
      }
    }
    moreTopics = UInt32(status.topics.count - topics.count)
  }
}

extension Proglog_Admin_V1_RecoverResponse {
  init(_ outcome: ForceNewCluster.Outcome) {
    self.init()
    clusterID = outcome.clusterID
    commitIndex = outcome.commitIndex.rawValue
    lastIndex = outcome.lastIndex.rawValue
  }
}

extension Proglog_Admin_V1_JoinResponse {
  init(_ step: Step, reason: String = "", for peer: Peer, _ status: NodeStatus) {
    self.init()
    self.step = step
    self.reason = reason
    clusterID = status.configuration?.clusterID ?? ""
    // An uncommitted configuration may still be rolled back.
    if status.raft.isConfigurationCommitted, let member = status.configuration?[peer] {
      role = Proglog_Admin_V1_Role(member.role)
    }
  }
}

extension NodeStatus {
  fileprivate var memberMessages: [Proglog_Admin_V1_Member] {
    configuration?.members.map { member in
      var message = Proglog_Admin_V1_Member()
      message.node = Proglog_Admin_V1_Node(member.peer)
      message.rpcAddr = member.address
      message.role = Proglog_Admin_V1_Role(member.role)
      message.isLeader = member.peer == raft.role.leader
      if let follower = raft.followers.first(where: { $0.peer == member.peer }) {
        message.progress = Proglog_Admin_V1_Progress(follower, lastIndex: raft.lastIndex.rawValue)
      }
      return message
    } ?? []
  }
}

extension Proglog_Admin_V1_Progress {
  init(_ follower: Raft.Status.Follower, lastIndex: UInt64) {
    self.init()
    matchIndex = follower.match.rawValue
    lag = lastIndex - min(lastIndex, follower.match.rawValue)
    inflightBytes = UInt64(follower.inflightBytes)
    isActive = follower.isActive
    isReplicating = follower.isReplicating
    refusesEntries = follower.refusesEntries
    source = follower.source?.id.name ?? ""
  }
}

extension Proglog_Admin_V1_Node {
  init(_ peer: Peer) {
    self.init()
    id = peer.id.name
    incarnation = peer.incarnation.hexadecimal
  }
}

extension Proglog_Admin_V1_Role {
  init(_ role: Member.Role) {
    switch role {
    case .learner: self = .learner
    case .voter: self = .voter
    }
  }
}

extension Proglog_Admin_V1_RaftState {
  init(_ role: RoleSummary.Role) {
    switch role {
    case .follower: self = .follower
    case .preCandidate: self = .preCandidate
    case .candidate: self = .candidate
    case .leader: self = .leader
    }
  }
}
