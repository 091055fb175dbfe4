import KubernetesClient
import ProgLogClient

/// `spec.leader.preferredZone`.
extension Planner {
  /// - Parameter others: the rest of the plan. Leadership is moved last, so that it never works against a restart or a change of members.
  func leaderZone(_ situation: Situation, beside others: [Step]) -> [Step] {
    guard let zone = situation.spec.preferredLeaderZone, !situation.spec.isHibernated else { return [] }
    let pods = situation.voting.filter { situation.pod($0)?.isReady == true }
    if pods.count == situation.spec.replicas, !pods.contains(where: { situation.zone($0) == zone }) {
      let found = pods.map { "\(situation.podName($0)): \(situation.zone($0) ?? "unknown")" }.joined(separator: ", ")
      return [
        refuse(
          .zoneUnavailable, progLog(situation),
          because: "no server is in zone \(zone) of spec.leader.preferredZone (\(found)); a server's zone is the label "
            + "\(Names.zoneLabel) of its pod, or else of its node")
      ]
    }
    guard let target = preference(zone, situation, others).target, let leader = situation.cluster.leaderPod,
      situation.recordedLeaderMove.isDue(for: target, at: situation.observation.time)
    else { return [] }
    return [
      administer(
        .transferLeadership(to: target.pod, at: leader), leader, .leaderZonePreferred,
        because: "\(target.pod) is in the preferred zone \(zone) and has caught up")
    ]
  }

  /// `status.leaderZone`.
  func describeLeaderZone(_ situation: Situation, _ steps: [Step], in status: inout LogStatus) {
    guard let zone = situation.spec.preferredLeaderZone else {
      status.leaderZone = nil
      return
    }
    let (target, message) = preference(zone, situation, steps.filter { $0.reason != .leaderZonePreferred })
    var described = situation.recordedLeaderMove.next(for: target, at: situation.observation.time).status
    described.preferred = zone
    described.message = message
    status.leaderZone = described
  }

  private func preference(
    _ zone: String, _ situation: Situation, _ others: [Step]
  ) -> (target: LeaderMove.Target?, message: String) {
    let cluster = situation.cluster
    guard let leader = cluster.leader else { return (nil, "there is no leader") }
    let inZone = situation.voting.filter { situation.zone($0) == zone }
    if inZone.isEmpty { return (nil, "no server is in the zone") }
    if inZone.map(situation.podName).contains(leader.identity.name) { return (nil, "the leader is in the zone") }
    guard !situation.observation.resource.isPaused else { return (nil, "the log is paused") }
    guard cluster.changeInFlight == nil, others.allSatisfy(\.leavesServersAlone) else {
      return (nil, "other steps come first")
    }
    guard let pod = inZone.first(where: situation.isFitToLead).map(situation.podName) else {
      return (nil, "no server in the zone is a caught-up voter with disk space and without damage")
    }
    return (LeaderMove.Target(pod: pod, term: Int64(clamping: leader.term)), "leadership is going to move to \(pod)")
  }
}

extension Step {
  fileprivate var leavesServersAlone: Bool {
    isRefused || isWaitingForTurn || !isOfLog
      || [.trustSpreading, .routePending, .externalCertificatePending].contains(reason)
  }
}

extension Situation {
  /// Attempts for another zone do not count.
  fileprivate var recordedLeaderMove: LeaderMove {
    let recorded = observation.status.leaderZone
    return LeaderMove(status: recorded?.preferred == spec.preferredLeaderZone ? recorded : nil)
  }

  fileprivate func isFitToLead(_ ordinal: Int) -> Bool {
    let name = podName(ordinal)
    return cluster.member(name).map(cluster.wouldKeepLeadership) == true && fitness(name) == .fit
      && deletedClaim(ordinal) == nil
  }
}
