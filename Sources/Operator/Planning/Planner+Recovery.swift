import KubernetesClient
import ProgLogClient

/// The loss of more voters than a quorum can spare. Recovery is never automatic: a person who knows that they will not
/// come back confirms it with a token, and one survivor continues.
struct QuorumLoss: Sendable, Hashable {
  /// The cluster that has no quorum, and what it would be called afterwards.
  var clusterID: String
  var newClusterID: String
  /// The most advanced of the voters and readers that answer, as an election would have it (Raft §5.4.1), and how far it is.
  var survivor: NodeReport
  var speaking: Int
  var quorum: Int
  /// The UIDs of the other servers' claims, except those that are known to be new.
  var otherClaims: [String]

  /// Nil while a quorum answers, may do so by itself, or works without the operator hearing it; and while nobody answers.
  init?(_ situation: Situation) {
    let cluster = situation.cluster
    let speaking = cluster.votersThatSpeak
    guard cluster.leader == nil, !speaking.isEmpty, !cluster.followsUnseenLeader, situation.signOfLeader == nil,
      speaking.count + situation.returningVoters.count < cluster.quorum, let clusterID = cluster.clusterIDs.first,
      cluster.clusterIDs.count == 1, cluster.recoveringPod == nil,
      let survivor =
        (speaking
        + cluster.members.filter {
          situation.isReader($0.identity.name) && cluster.reports[$0.identity.name]?.identity == $0.identity
        }).compactMap({ cluster.reports[$0.identity.name] })
        .max(by: { ($0.lastTerm, $0.lastIndex, $1.identity.name) < ($1.lastTerm, $1.lastIndex, $0.identity.name) })
    else { return nil }
    self.clusterID = clusterID
    self.survivor = survivor
    self.speaking = speaking.count
    quorum = cluster.quorum
    otherClaims = situation.ordinals.filter { ordinal in
      let name = situation.podName(ordinal)
      return name != survivor.identity.name && cluster.reports[name].map { $0.clusterID != nil } ?? true
    }.compactMap { situation.claim($0)?.uid }
    newClusterID = Self.newClusterID(after: clusterID, lastIndex: Int64(clamping: survivor.lastIndex))
  }

  /// Where the survivor goes on: the end of its log, committed or not. Nil: it is of a version that tells only what it knows to be
  /// committed, which is nothing after a restart.
  var lostAfter: UInt64? {
    let end = max(survivor.logEndOffset, survivor.endOffset)
    return end == 0 && survivor.lastIndex > 1 ? nil : end
  }

  /// A clause about what a recovery loses.
  static func cost(lastIndex: UInt64, lostAfter: UInt64?) -> String {
    "whatever was acknowledged after entry \(lastIndex) is lost: records of every topic"
      + (lostAfter.map { " (in the topic 'log' from offset \($0) on)" } ?? "")
      + ", the progress of groups and queues, and changes of topics, users and settings"
  }

  var cost: String {
    let loss = Self.cost(lastIndex: survivor.lastIndex, lostAfter: lostAfter)
    guard let recovery = survivor.recovery else { return loss }
    let archive = recovery.archiveProblem.map {
      ". The archive cannot be used: \($0). To go on without it, annotate with \(token)\(Self.withoutArchive)"
    }
    return
      "\(recovery.hasArchive ? "unless the archive has it, " : "")\(loss). On that server, \(recovery.topics)\(archive ?? "")"
  }

  /// Behind the token, this consents to losing what only the archive has.
  static let withoutArchive = "-without-archive"

  /// The ID of a cluster that continues from an entry of another. It is derived from both, so its origin can be told.
  static func newClusterID(after clusterID: String, lastIndex: Int64) -> String {
    (1...2).map { Fingerprint("recovered \($0) \(clusterID) \(lastIndex)").text }.joined()
  }

  /// Names this very situation, so that it cannot be consented to by accident, or once for all.
  var token: String {
    Fingerprint("\(clusterID) \(survivor.identity.name) \(survivor.identity.incarnation) \(survivor.lastIndex)").text
  }

  var claim: Step.RecoveryClaim {
    Step.RecoveryClaim(clusterID: clusterID, newClusterID: newClusterID, lastIndex: survivor.lastIndex)
  }

  /// `status.recovery`.
  var status: StatusObject<LogSchema.Recovery> {
    var status = StatusObject<LogSchema.Recovery>()
    status.token = token
    status.clusterID = clusterID
    status.survivor = survivor.identity.name
    status.lastIndex = Int64(clamping: survivor.lastIndex)
    status.message =
      "\(speaking) of the voters answer and a quorum is \(quorum). If the others will never come back, annotate the "
      + "ProgLog with \(Names.recoverAnnotation)=\(token): \(survivor.identity.name) then continues alone, the "
      + "others get new volumes in place of theirs, and \(cost)"
    status.abandonedClaims = otherClaims
    status.lostAfter = lostAfter.map(Int64.init(clamping:))
    return status
  }
}

extension Situation {
  /// How long a pod may take to come or to go before it is taken for lost: images are pulled and volumes attached meanwhile. In
  /// seconds.
  static let returnGrace: Int64 = 120

  /// Voters that do not answer while their pods end, are to be made or start, each with that in a clause. Whose volume is another one
  /// now is none of them.
  var returningVoters: [String] {
    cluster.voters.filter { cluster.reports[$0.identity.name] == nil }.compactMap { voter in
      ordinal(of: voter.identity.name).flatMap(whyReturning)
    }
  }

  /// How others know that the cluster has a leader, in a clause. Silence alone may be the operator's own fault: a network policy, or
  /// a lack of CPU time.
  var signOfLeader: String? {
    let followers = cluster.reports.sorted { $0.key < $1.key }
    for (pod, report) in followers {
      if let leader = report.leaderName, cluster.silent[leader] != nil { return "\(pod) follows \(leader)" }
    }
    guard cluster.votersThatSpeak.count < cluster.quorum else { return nil }
    // A server is only ready while it knows a leader.
    return cluster.silent.keys.sorted().first { observation[.pod, $0]?.isReady == true }.map { "Pod \($0) is ready" }
  }

  /// For a cluster that seems to work.
  func silence(despite sign: String) -> String {
    let (pods, why) = (cluster.silent.keys.sorted(), cluster.silent.min { $0.key < $1.key }?.value ?? "")
    return
      "the operator gets no answer from \(pods.joined(separator: ", ")) (\(why)), but \(sign), so the log may be serving: if "
      + "this lasts, check network policies and the operator's CPU"
  }

  fileprivate func whyReturning(_ ordinal: Int) -> String? {
    let name = podName(ordinal)
    guard let pod = observation[.pod, name] else { return "Pod \(name) is yet to be created" }
    if canGetFormerTemplate(pod) { return "Pod \(name) is down with a change that can be taken back" }
    let ready = pod.condition("Ready")
    // Kubernetes writes there until when it has to be gone. On a node that is not heard of (`Unknown`) nothing ends it.
    let isStuck = ready?["status"]?.string == "Unknown" || lacksKubelet(pod)
    let deletion = isStuck ? nil : pod.metadata["deletionTimestamp"]?.string
    let end = deletion.map { OperatorClock.seconds(of: $0) ?? observation.time }
    let start = pod.readinessChange
    guard let change = end ?? start, observation.time - change < Self.returnGrace else { return nil }
    if end != nil { return "Pod \(name) is still stopping" }
    let age = pod.creationSeconds.map { observation.time - $0 } ?? 0
    return "Pod \(name) \(age < Self.returnGrace ? "is starting" : "has just stopped answering")"
  }
}

extension Situation {
  /// Returns the offer in `status.recovery` that this pod carries out, unless the recovery was started by other means.
  fileprivate func acceptedOffer(at pod: String) -> (token: String, claim: Step.RecoveryClaim)? {
    guard let offer = observation.status.recovery, let token = offer.token,
      let abandoned = offer.clusterID, let lastIndex = offer.lastIndex
    else { return nil }
    let new = QuorumLoss.newClusterID(after: abandoned, lastIndex: lastIndex)
    guard cluster.reports[pod]?.clusterID == new else { return nil }
    return (token, Step.RecoveryClaim(clusterID: abandoned, newClusterID: new, lastIndex: UInt64(clamping: lastIndex)))
  }

  fileprivate func recoveryProgress(at pod: String) -> String {
    guard let problem = cluster.reports[pod]?.recovery?.archiveProblem else {
      return "Pod \(pod) is beginning a new cluster, and may be reading the archive"
    }
    let consent = acceptedOffer(at: pod).map {
      "annotate the ProgLog with \(Names.recoverAnnotation)=\($0.token)\(QuorumLoss.withoutArchive)"
    }
    return
      "Pod \(pod) is beginning a new cluster, and waits for the archive: \(problem). It goes on once that can be read. To "
      + "give up what only the archive has, \(consent ?? "repeat 'logctl cluster recover' with --without-archive")"
  }
}

extension Planner {
  /// Waits for a survivor that has given up its cluster, or passes on the consent to leave out the rest of the archive.
  func recovering(_ pod: String, _ situation: Situation) -> Step {
    if case (let token, var claim)? = situation.acceptedOffer(at: pod),
      situation.observation.resource.annotations[Names.recoverAnnotation] == token + QuorumLoss.withoutArchive
    {
      claim.usesArchive = false
      return administer(
        .recover(at: pod, claim), pod, .recovering,
        because: "the annotation \(Names.recoverAnnotation) gives up what only the archive has")
    }
    let progress = situation.recoveryProgress(at: pod)
    return situation.cluster.reports[pod]?.recovery?.archiveProblem == nil
      ? pending(.leaderMissing, progLog(situation), because: progress)
      : refuse(.quorumLost, progLog(situation), because: progress)
  }

  func leaderless(_ situation: Situation) -> [Step] {
    let cluster = situation.cluster
    if let sign = situation.signOfLeader {
      return [pending(.memberSilent, progLog(situation), because: situation.silence(despite: sign))]
    }
    guard let loss = QuorumLoss(situation) else {
      let (speaking, returning) = (cluster.votersThatSpeak.count, situation.returningVoters)
      var because = "a quorum of the voters answers but has not elected a leader yet"
      if speaking < cluster.quorum {
        because = (["\(speaking) of \(cluster.voters.count) voters answer"] + returning).joined(separator: "; ")
      }
      return [pending(.leaderMissing, progLog(situation), because: because)]
    }
    let asked = situation.observation.resource.annotations[Names.recoverAnnotation]
    guard asked == loss.token || asked == loss.token + QuorumLoss.withoutArchive else {
      var because =
        "\(loss.speaking) of \(cluster.voters.count) voters answer and a quorum is \(loss.quorum): see status.recovery"
      if asked != nil { because += "; the annotation \(Names.recoverAnnotation) is not the token given there" }
      return [refuse(.quorumLost, progLog(situation), because: because)]
    }
    let survivor = loss.survivor.identity.name
    var claim = loss.claim
    claim.usesArchive = asked == loss.token
    var step = administer(
      .recover(at: survivor, claim), survivor, .recovering,
      because: "the annotation \(Names.recoverAnnotation) gives up cluster \(loss.clusterID); \(loss.cost)")
    // Record the loss first: otherwise nobody would report it if the operator died in between.
    if situation.observation.status.recovery?.token != loss.token {
      step.heldBackBy = "it must be recorded in status.recovery first"
    }
    return [step]
  }

  /// `status.recovery` while a quorum is lost, and `status.lastRecovery` from when one was given up. Tells the one from the other
  /// by the name of the cluster: whoever carried it out may be gone.
  func describeRecovery(_ situation: Situation, in status: inout LogStatus) {
    let cluster = situation.cluster
    if let pod = cluster.recoveringPod {
      status.recovery?.message = situation.recoveryProgress(at: pod)
    }
    // Nobody can be asked; what was found before is not forgotten.
    guard !cluster.clusterIDs.isEmpty, cluster.recoveringPod == nil else { return }
    status.lastRecovery?.abandonedClaims = situation.abandonedClaims
    let offered = status.recovery
    // A survivor that restarts while it reads the archive is silent for a while, and its recovery is not over.
    if cluster.leader == nil, let survivor = offered?.survivor, cluster.reports[survivor] == nil,
      let token = offered?.token,
      situation.observation.resource.annotations[Names.recoverAnnotation]?.hasPrefix(token) == true,
      situation.ordinal(of: survivor).flatMap(situation.whyReturning) != nil
    {
      return
    }
    status.recovery = QuorumLoss(situation)?.status
    guard let offered, let abandoned = offered.clusterID, let lastIndex = offered.lastIndex
    else { return }
    let newClusterID = QuorumLoss.newClusterID(after: abandoned, lastIndex: lastIndex)
    guard cluster.clusterIDs.contains(newClusterID) else { return }
    var done = StatusObject<LogSchema.LastRecovery>()
    done.time = StatusTime(seconds: situation.observation.time)
    done.abandonedClusterID = abandoned
    done.clusterID = newClusterID
    done.lastIndex = lastIndex
    done.survivor = offered.survivor
    done.lostAfter = offered.lostAfter
    done.abandonedClaims = offered.abandonedClaims
    done.earlierClusterIDs = situation.abandonedClusterIDs.filter { $0 != abandoned }
    let cost = QuorumLoss.cost(
      lastIndex: UInt64(clamping: lastIndex), lostAfter: offered.lostAfter.map(UInt64.init(clamping:)))
    let kept = offered.survivor.flatMap { cluster.reports[$0]?.recovery }
    let exception = kept?.hasArchive == true && kept?.archiveProblem == nil ? "unless the archive had it, " : ""
    let topics = kept.map { ". Now \($0.topics)" } ?? ""
    let rest = kept?.archiveProblem.map { ". The archive may have more, which a restore would keep: \($0)" } ?? ""
    done.message =
      "ProgLog \(situation.observation.resource.key) recovered from a lost quorum, and \(exception)\(cost)\(topics)\(rest)"
    status.lastRecovery = done
  }
}
