import KubernetesClient
import ProgLogClient

/// The clusters and volumes that recoveries from a lost quorum have given up.
extension Situation {
  private var lastRecovery: StatusObject<LogSchema.LastRecovery>? { observation.status.lastRecovery }

  var abandonedClusterIDs: [String] { observation.resource.abandonedClusterIDs }

  /// The UIDs of the claims that the last recovery gave up. One is dropped for good when it is gone, when its server joins after all, or
  /// when that server returns with a longer log: then a person decides.
  var abandonedClaims: [String] {
    let listed = lastRecovery?.abandonedClaims ?? []
    guard isRecoveredCluster else { return listed }
    let expendable = ordinals.filter { ordinal in
      guard cluster.member(podName(ordinal)) == nil else { return false }
      guard let report = report(of: podName(ordinal)) else { return true }
      return report.clusterID == lastRecovery?.abandonedClusterID
        && Int64(clamping: report.lastIndex) <= (lastRecovery?.lastIndex ?? 0)
    }
    return listed.filter(expendable.compactMap { claim($0)?.uid }.contains)
  }

  private var isRecoveredCluster: Bool {
    cluster.leader?.clusterID.map { $0 == lastRecovery?.clusterID } ?? false
  }

  /// Whether servers are in different clusters, apart from those that only wait for their turn to be replaced.
  var hasRivalClusters: Bool {
    guard cluster.clusterIDs.count > 1 else { return false }
    let staying = cluster.reports.filter { spec.replicas == 1 || ordinal(of: $0.key).map(isAbandoned) != true }
    return Set(staying.values.compactMap(\.clusterID)).count > 1
  }

  /// Until the new cluster has a second copy, only the one volume is given up that makes room for it.
  func obstacle(toAbandoning ordinal: Int) -> String? {
    // Voters of the old cluster could elect a leader if they returned, so their claims go as soon as that is harmless.
    if soundVoters.count > 1 || voting.contains(ordinal) && isVolumeKept(ordinal) { return nil }
    let others = voting.filter { podName($0) != cluster.leaderPod }
    let isRoomMade = others.contains { !isAbandoned($0) || deletedClaim($0) != nil }
    let first = others.first { report(of: podName($0)) == nil } ?? others.first
    return !isRoomMade && ordinal == first
      ? nil : "a second voter must have the recovered log first. To go on anyway: \(replaceCommand(ordinal))"
  }

  /// Whether the last recovery lets the operator delete a server's volume.
  func isAbandoned(_ ordinal: Int) -> Bool {
    isRecoveredCluster && abandonedClaims.contains { $0 == claim(ordinal)?.uid }
  }
}

extension KubernetesObject {
  /// The clusters that recoveries of this ProgLog have given up, the oldest first.
  var abandonedClusterIDs: [String] {
    let last = LogStatus(of: self).lastRecovery
    let earlier = last?.earlierClusterIDs ?? []
    return earlier + [last?.abandonedClusterID].compactMap(\.self)
  }
}
