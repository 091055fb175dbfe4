import KubernetesClient
import ProgLogClient

/// Who is to be a member of the cluster. Each function gives what is to be done in its order; `Planner.disruptions` lets one
/// of all these steps be taken at a time.
extension Planner {
  func membership(_ situation: Situation) -> [Step] {
    let cluster = situation.cluster
    // Other survivors are still in the old cluster.
    if cluster.leader == nil, let pod = cluster.recoveringPod { return [recovering(pod, situation)] }
    if situation.hasRivalClusters { return [clustersDiffer(situation)] }
    guard cluster.clusterIDs.first != nil else { return firstStart(situation) }
    guard cluster.leader != nil else { return leaderless(situation) }
    if let change = cluster.changeInFlight {
      return [pending(.changeInFlight, progLog(situation), because: change)]
    }
    return wiped(situation) + learners(situation) + missing(situation) + losingVolume(situation) + surplus(situation)
      + unknown(situation)
  }

  // MARK: The first start

  /// Bootstrap is done once in a log's life, on a server that was in no cluster, when no server was: an empty disk alone is
  /// never a reason.
  private func firstStart(_ situation: Situation) -> [Step] {
    if let failed = failedRestore(situation) { return [failed] }
    if situation.recordedClusterID != nil, let sign = situation.signOfLeader {
      return [pending(.memberSilent, progLog(situation), because: situation.silence(despite: sign))]
    }
    let missing = situation.wanted.filter { situation.cluster.reports[situation.podName($0)] == nil }
    guard missing.isEmpty else {
      // A pod that does not run says so itself.
      return missing.compactMap { ordinal in
        situation.cluster.silent[situation.podName(ordinal)].map {
          pending(
            .memberSilent, situation.reference(pod: ordinal),
            because: "all servers must answer before a cluster is formed: \($0)")
        }
      }
    }
    if let lost = situation.recordedClusterID {
      return [
        refuse(
          .clusterLost, progLog(situation),
          because: "no server remembers cluster \(lost): their volumes are new. Restore the volumes, or delete the "
            + "ProgLog and create it again to start with an empty log")
      ]
    }
    if let claim = staleClaim(situation) { return [claim] }
    // A restored server begins its cluster by itself, and an empty log must never take its place.
    guard situation.spec.restore == nil else {
      return [
        refuse(
          .restoreFailed, situation.reference(pod: 0),
          because: "its volume had an empty log before spec.restore was set: delete its claim and the pod")
      ]
    }
    let first = situation.podName(0)
    var step = administer(
      .bootstrap(at: first, clusterID: Self.clusterID(of: situation.builder.identity)), first, .firstStart,
      because: "no server belongs to a cluster yet")
    switch situation.recordedFirstMember {
    // Its cluster may be gone with its volume before anybody has heard of it. An operator that knew nothing of it would
    // begin a second one.
    case nil: step.heldBackBy = "it must be recorded in status.firstMember first"
    case situation.cluster.reports[first]?.identity: break
    case let lost?:
      return [
        refuse(
          .clusterLost, progLog(situation),
          because: "the log was to start on \(lost.name), whose volume is a different one now: whether the log had "
            + "started is unknown. Restore the volume, or delete the ProgLog and create it again to start with an empty "
            + "log")
      ]
    }
    return [step]
  }

  /// `status.firstMember`: on which volume the log begins, written before it does and kept.
  func describeFirstMember(_ situation: Situation, in status: inout LogStatus) {
    let reports = situation.cluster.reports
    guard situation.spec.restore == nil, situation.recordedFirstMember == nil, situation.recordedClusterID == nil,
      situation.cluster.clusterIDs.isEmpty,
      situation.statefulSet != nil, situation.wanted.allSatisfy({ reports[situation.podName($0)] != nil }),
      let first = reports[situation.podName(0)]?.identity
    else { return }
    var member = StatusObject<LogSchema.FirstMember>()
    member.name = first.name
    member.incarnation = first.incarnation
    status.firstMember = member
  }

  /// A volume of a server that the spec does not have may hold the only copies of records: a new cluster would forget it.
  private func staleClaim(_ situation: Situation) -> Step? {
    let claims = situation.observation.all(.persistentVolumeClaim).filter { claim in
      guard claim.name.hasPrefix("\(Names.dataVolume)-") else { return false }
      let pod = String(claim.name.dropFirst(Names.dataVolume.utf8.count + 1))
      return situation.ordinal(of: pod).map { !situation.wanted.contains($0) } ?? false
    }
    return claims.first.map { claim in
      refuse(
        .staleClaims, ObjectReference(type: .persistentVolumeClaim, name: claim.name),
        because: "it is left over from an earlier log of this name that had more servers: "
          + "raise spec.replicas to get that log back, or delete the claim to start with an empty one")
    }
  }

  /// 32 hexadecimal digits. The ProgLog's own uid: a plan that is made twice asks for the same cluster.
  static func clusterID(of identity: Identity) -> String {
    let digits = identity.uid.lowercased().filter(\.isHexDigit)
    return digits.count == 32 ? digits : Fingerprint("\(identity.uid)/1").text + Fingerprint("\(identity.uid)/2").text
  }

  private func clustersDiffer(_ situation: Situation) -> Step {
    let who = situation.cluster.reports.sorted { $0.key < $1.key }
      .compactMap { pod, report in report.clusterID.map { "\(pod) in \($0)" } }
    return refuse(
      .clustersDiffer, progLog(situation),
      because: "servers belong to different clusters (\(who.joined(separator: ", "))): find out which ones have the "
        + "log, then delete the claim and the pod of each one that does not")
  }

  // MARK: Changes, in their order

  /// A server whose disk is new votes no more: what it had promised is lost. It goes, and comes back as a learner.
  private func wiped(_ situation: Situation) -> [Step] {
    let cluster = situation.cluster
    return cluster.members.compactMap { member in
      let name = member.identity.name
      guard let report = cluster.reports[name], report.identity.incarnation != member.identity.incarnation else {
        return nil
      }
      return remove(
        member, situation, .memberWiped, because: "its volume is new: it has forgotten how it voted")
    }
  }

  private func learners(_ situation: Situation) -> [Step] {
    let cluster = situation.cluster
    return cluster.members.compactMap { member in
      let name = member.identity.name
      guard member.role == .learner, let ordinal = situation.ordinal(of: name), situation.voting.contains(ordinal),
        isAsMember(member, cluster), situation.mayJoin(ordinal), situation.pod(ordinal)?.isInReaderSet != true
      else { return nil }
      if cluster.isCaughtUp(member) {
        return administer(
          .promote(name, at: cluster.leaderPod ?? ""), name, .memberCaughtUp, because: "it has the whole log")
      }
      let lag =
        cluster.reports[name]?.problem ?? member.progress.map { "it lacks \($0.lag) entries" }
        ?? "the leader has not heard from it yet"
      return pending(.memberCatchingUp, situation.reference(pod: name), because: lag)
    }
  }

  private func missing(_ situation: Situation) -> [Step] {
    let cluster = situation.cluster
    return situation.wanted.compactMap { ordinal in
      let name = situation.podName(ordinal)
      guard cluster.member(name) == nil, situation.pod(ordinal)?.isBeingDeleted == false, situation.mayJoin(ordinal)
      else { return nil }
      guard let report = cluster.reports[name] else {
        // A pod that does not run says so itself.
        return cluster.silent[name].map {
          pending(.memberSilent, situation.reference(pod: ordinal), because: "it cannot be added as a member: \($0)")
        }
      }
      return administer(
        .add(report.identity, address: address(ordinal, situation), at: cluster.leaderPod ?? ""), name, .memberMissing,
        because: situation.spec.sizeClause)
    }
  }

  /// A server whose claim is being deleted takes its volume along when it stops. So the cluster lets go of it while it runs: then the
  /// others have all that was acknowledged, and it comes back on a new volume. One after the other, those that are down first, who
  /// leads last.
  private func losingVolume(_ situation: Situation) -> [Step] {
    // Only a restart would bring the server back.
    guard situation.oldLog == nil else { return [] }
    let cluster = situation.cluster
    func isLeader(_ member: ClusterMember) -> Bool { member.identity == cluster.leader?.identity }
    let leaving = cluster.members.compactMap { member -> (rank: Int, member: ClusterMember)? in
      guard let ordinal = situation.ordinal(of: member.identity.name), situation.wanted.contains(ordinal),
        situation.claimAtRisk(ordinal) != nil, situation.outage(ordinal) == nil,
        member.role == .learner || cluster.voters.count > 1
      else { return nil }
      return (isLeader(member) ? 2 : situation.pod(ordinal)?.isReady == true ? 1 : 0, member)
    }
    guard let next = leaving.min(by: { $0.rank < $1.rank })?.member else { return [] }
    let because = "its claim was deleted, and its volume will be lost when it stops"
    var step =
      isLeader(next)
      ? moveLeadership(situation, because: "it leads, and \(because)", staysForGood: false)
      : remove(next, situation, .claimDeleted, because: because)
    let others = Set(situation.voting.map(situation.podName)).subtracting(leaving.map(\.member.identity.name))
    let away = others.sorted().first { name in
      cluster.member(name)?.role != .voter || situation.observation[.pod, name]?.isReady != true
    }
    if let away { step.heldBackBy = "one at a time: Pod \(away) must be back as a voter first" }
    return [step]
  }

  /// The highest first, as the StatefulSet takes pods away.
  private func surplus(_ situation: Situation) -> [Step] {
    let cluster = situation.cluster
    guard !situation.spec.isHibernated else { return [] }
    let members = cluster.members.compactMap { member in
      situation.ordinal(of: member.identity.name).map { (ordinal: $0, member: member) }
    }
    // A voter that is to be a reader leaves, and is added again with its volume.
    let leaving = members.filter {
      !($0.member.role == .voter ? situation.voting : situation.wanted).contains($0.ordinal)
    }
    return leaving.sorted { $0.ordinal > $1.ordinal }.map {
      let because = situation.spec.sizeClause
      guard $0.member.identity == cluster.leader?.identity else {
        return remove($0.member, situation, .memberSurplus, because: because)
      }
      return moveLeadership(situation, because: "it leads, and \(because)")
    }
  }

  /// Members that somebody else has added are somebody else's.
  private func unknown(_ situation: Situation) -> [Step] {
    situation.cluster.members.map(\.identity.name).filter { situation.ordinal(of: $0) == nil }.map { name in
      refuse(
        .unknownMember, progLog(situation),
        because: "\(name) is a member of the cluster but not a pod of this ProgLog; "
          + "remove it with 'logctl cluster remove \(name)'")
    }
  }

  private func remove(
    _ member: ClusterMember, _ situation: Situation, _ reason: Step.Reason, because: String
  ) -> Step {
    let cluster = situation.cluster
    let name = member.identity.name
    var step = administer(.remove(name, at: cluster.leaderPod ?? ""), name, reason, because: because)
    let votersLeft = cluster.voters.count - (member.role == .voter ? 1 : 0)
    if votersLeft == 0 || !cluster.keepsQuorum(without: [name], of: votersLeft) {
      step.heldBackBy = "a quorum of the other voters must be caught up first"
    }
    return step
  }

  /// To a voter that stays and need not be restarted, if there is one.
  /// - Parameter staysForGood: whether the target must be a pod that the spec keeps.
  func moveLeadership(_ situation: Situation, because: String, staysForGood: Bool = true) -> Step {
    let cluster = situation.cluster
    let leader = cluster.leaderPod ?? ""
    let candidates = cluster.voters.filter { voter in
      guard let ordinal = situation.ordinal(of: voter.identity.name) else { return false }
      return voter.identity.name != leader && (situation.voting.contains(ordinal) || !staysForGood)
        && cluster.isCaughtUp(voter) && isAsMember(voter, cluster)
    }
    let needsEndpoint = situation.fitness(leader).isReachable
    let names = candidates.map(\.identity.name).filter { !needsEndpoint || situation.fitness($0).isReachable }
    let target = best(of: names, situation)
    var step = administer(.transferLeadership(to: target, at: leader), leader, .leaderMustMove, because: because)
    if target == nil { step.heldBackBy = "no other remaining voter is \(candidates.isEmpty ? "caught up" : "ready")" }
    return step
  }

  /// Whether who answers under a member's name is that member.
  private func isAsMember(_ member: ClusterMember, _ cluster: ClusterState) -> Bool {
    cluster.reports[member.identity.name].map { $0.identity == member.identity } ?? true
  }

  private func address(_ ordinal: Int, _ situation: Situation) -> String {
    "\(Names.memberHost(situation.name, ordinal, in: situation.builder.identity.namespace)):\(Port.rpc.number)"
  }
}

extension Situation {
  /// A server that is lost, misplaced or about to be replaced is neither added nor promoted, and no other waits for that.
  fileprivate func mayJoin(_ ordinal: Int) -> Bool {
    deletedClaim(ordinal) == nil && outage(ordinal) == nil && (spec.replicas == 1 || whyReplaced(ordinal) == nil)
      && !isMisplaced(ordinal)
  }
}

// MARK: - Making steps

extension Planner {
  func progLog(_ situation: Situation) -> ObjectReference {
    ObjectReference(type: .progLog, name: situation.name)
  }

  func pending(_ reason: Step.Reason, _ object: ObjectReference, because: String) -> Step {
    Step(action: .await, object: object, reason: reason, because: because)
  }

  func refuse(_ reason: Step.Reason, _ object: ObjectReference, because: String) -> Step {
    Step(action: .refuse, object: object, reason: reason, because: because)
  }

  func administer(
    _ change: Step.MembershipChange, _ pod: String, _ reason: Step.Reason, because: String
  ) -> Step {
    Step(
      action: .administer(change), object: ObjectReference(type: .pod, name: pod), reason: reason, because: because)
  }
}
