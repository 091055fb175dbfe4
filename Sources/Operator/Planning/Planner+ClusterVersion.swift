import KubernetesClient
import ProgLogClient

/// A newer version of the cluster that all its servers support.
///
/// After it was raised, servers that do not support it cannot come back. So the operator waits for `spec.versionDelay`, in which the image can be
/// set back as well.
struct VersionRise {
  var present: UInt32
  var next: UInt32
  var supportedBy: [NodeIdentity: UInt32]
  /// When all servers were first seen to support it, in seconds since 1970; nil: that is not recorded yet.
  var since: Int64?
  /// When it is raised.
  var due: Int64

  /// Nil: there is none, or not all servers say what they support.
  init?(_ situation: Situation) {
    let (cluster, observation) = (situation.cluster, situation.observation)
    guard let leader = cluster.leader, !cluster.members.isEmpty else { return nil }
    var supportedBy: [NodeIdentity: UInt32] = [:]
    for member in cluster.members {
      guard let report = cluster.reports[member.identity.name], report.identity == member.identity else { return nil }
      supportedBy[member.identity] = report.supportedVersion
    }
    guard let next = supportedBy.values.min(), next > leader.clusterVersion else { return nil }
    (present, self.next, self.supportedBy) = (leader.clusterVersion, next, supportedBy)
    let recorded = observation.status.clusterVersion
    let isSame = recorded?.next == Int64(next)
    since = isSame ? recorded?.nextSince?.seconds : nil
    due = (since ?? observation.time) + situation.spec.versionDelay
  }
}

extension Planner {
  /// - Parameter others: what else is to be done: the version comes last, when all servers are as they should be. An old log
  ///   cannot get there before its version is raised.
  func clusterVersion(_ situation: Situation, beside others: [Step]) -> [Step] {
    guard let rise = VersionRise(situation), rise.since != nil, rise.due <= situation.observation.time,
      let leader = situation.cluster.leaderPod,
      situation.oldLog != nil
        || others.allSatisfy({ $0.isRefused && !$0.isFailure || $0.reason == .trustSpreading || !$0.isOfLog })
    else { return [] }
    return [
      administer(
        .raiseVersion(to: rise.next, supportedBy: rise.supportedBy, at: leader), leader, .versionSupported,
        because: "all servers support version \(rise.next), and the cluster has version \(rise.present)")
    ]
  }

  /// `status.clusterVersion`. Nothing of it moves with time alone.
  func describeClusterVersion(_ situation: Situation, in status: inout LogStatus) {
    guard let present = situation.cluster.leader?.clusterVersion else {
      return
    }
    var version = StatusObject<LogSchema.ClusterVersion>()
    version.present = Int64(present)
    if let rise = VersionRise(situation) {
      let since = rise.since ?? situation.observation.time
      version.next = Int64(rise.next)
      version.nextSince = StatusTime(seconds: since)
      version.nextDue = StatusTime(seconds: rise.due)
    }
    status.clusterVersion = version
  }
}
