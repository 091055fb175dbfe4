import ProgLogAPI
import ProgLogClient

/// One server, as the status lists it.
struct Member: Sendable, Hashable {
  var name: String
  var isReady: Bool
  var node: String?
  var zone: String?
  /// `host:port` for gRPC and for the JSON API; nil while there is none.
  var address: String?
  var httpAddress: String?
  /// Nil: it is no member of the cluster, or nobody could be asked.
  var role: ClusterMember.Role?
  var isLeader = false
  var incarnation: String?
  var matchIndex: UInt64?
  var commitIndex: UInt64?
  var lag: UInt64?
  var disk: DiskReport?

  init(_ ordinal: Int, _ situation: Situation) {
    name = situation.podName(ordinal)
    isReady = situation.pod(ordinal)?.isReady ?? false
    node = situation.nodeName(ordinal)
    zone = situation.zone(ordinal)
    let builder = situation.builder
    if builder.accessType(ordinal) == .clusterIP {
      let host = "\(Names.podService(builder.name, ordinal)).\(builder.identity.namespace).svc"
      (address, httpAddress) = ("\(host):\(Port.rpc.number)", "\(host):\(Port.http.number)")
    }
    if let external = builder.inputs.addresses[name] { (address, httpAddress) = (external.rpc, external.http) }
    let cluster = situation.cluster
    if let member = cluster.member(name) {
      role = member.role
      incarnation = member.identity.incarnation
      isLeader = cluster.leaderPod == name
      matchIndex = isLeader ? cluster.leader?.flushedIndex : member.progress?.matchIndex
      lag = isLeader ? 0 : member.progress?.lag
    }
    commitIndex = cluster.reports[name]?.commitIndex
    disk = cluster.reports[name]?.disk
  }

  /// - Parameter previous: what was known of it before, for what nobody can be asked about now.
  func status(previous: StatusObject<LogSchema.Member>?, isClusterKnown: Bool) -> StatusObject<LogSchema.Member> {
    var status = StatusObject<LogSchema.Member>()
    status.name = name
    status.ready = isReady
    status.node = node
    status.zone = zone
    status.address = address
    status.httpAddress = httpAddress
    status.volumeBytes = disk.map { Int64(clamping: $0.totalBytes) }
    status.volumeUsedBytes = disk.map { Int64(clamping: $0.totalBytes - min($0.totalBytes, $0.freeBytes)) }
    guard isClusterKnown else {
      // Who the members are is not forgotten because they do not answer.
      status.role = previous?.role
      status.incarnation = previous?.incarnation
      return status
    }
    status.role = role
    status.incarnation = incarnation
    if isLeader { status.leader = true }
    status.matchIndex = matchIndex.map(Int64.init(clamping:))
    status.commitIndex = commitIndex.map(Int64.init(clamping:))
    status.lag = lag.map(Int64.init(clamping:))
    return status
  }
}

extension StatusObject<LogSchema.Member> {
  /// Drops the fields that change with every record. They are written along with other changes, and never cause a
  /// write: a converged log would be written about for ever.
  var withoutVolatileFields: Self {
    var member = self
    member.matchIndex = nil
    member.commitIndex = nil
    member.lag = nil
    member.volumeBytes = nil
    member.volumeUsedBytes = nil
    return member
  }

  /// Whether the volume's figures are off by a twentieth of its size. Otherwise a log at rest would look empty until
  /// it was full.
  func hasOtherVolumeUse(than previous: Self) -> Bool {
    guard let size = self.volumeBytes, let used = self.volumeUsedBytes else { return false }
    return max(abs(size - (previous.volumeBytes ?? 0)), abs(used - (previous.volumeUsedBytes ?? 0))) > size / 20
  }
}
