import KubernetesClient
import ProgLogClient

/// The consequences of the servers' state for the teams of a log.
extension Situation {
  /// How long a log may have no leader before its users say so, in seconds. An election takes a few.
  static let leaderlessGrace: Int64 = 30
  private static let serversTooOld = TeamRefusal.Reason.serversTooOld.rawValue
  private static let registryUnavailable = Step.Reason.registryUnavailable.rawValue

  /// Whether a server ignores narrow actions, the file of valid certificates and separate limits.
  private var hasOlderServers: Bool { cluster.reports.values.contains { $0.settings["acl-version"] == nil } }

  /// Since when pods have been running without a leader; nil if there is one, or no pod runs. In seconds since 1970.
  private var leaderlessSince: Int64? {
    guard cluster.leader == nil, !observation.answers.isEmpty else { return nil }
    return observation.status.leaderlessSince?.seconds ?? observation.time
  }

  /// The reason why no leader answers, as a predicate of the log.
  var leaderAbsence: String {
    signOfLeader == nil ? "has no leader" : "may be serving, but does not answer the operator"
  }

  /// The leader to ask about a feature that needs a version of the cluster.
  /// - Parameter feature: a noun in the plural.
  func leader(serving feature: String, from version: UInt32) throws(TeamRefusal) -> (pod: String, clusterID: String) {
    guard let pod = cluster.leaderPod, let report = cluster.leader, let clusterID = report.clusterID else {
      throw TeamRefusal(.logNotReady, "the log \(leaderAbsence) at the moment: see its status")
    }
    if report.clusterVersion >= version { return (pod, clusterID) }
    var when = ", and servers that support it"
    if let rise = VersionRise(self), rise.next >= version {
      when = ", which it gets at \(OperatorClock { rise.due }.text())"
    }
    throw TeamRefusal(
      .logNotReady,
      "\(feature) need version \(version) of the log's cluster\(when): see status.clusterVersion of the ProgLog")
  }

  /// The ProgLog's status remembers the time for its users, so that an election does not write each of theirs.
  func describeTeams(in status: inout LogStatus) {
    let since = builder.inputs.teams.accepted.isEmpty ? nil : leaderlessSince
    status.leaderlessSince = since.map(StatusTime.init(seconds:))
  }

  /// The `Ready` condition of a user whose credentials and rules are set up. They are useless unless the servers work.
  /// - Parameter ready: what to say if they do.
  func condition(ofUser resource: KubernetesObject, otherwise ready: Condition) -> Condition {
    guard cluster.leader != nil else { return conditionWithoutLeader(resource) }
    let rules = builder.inputs.teams.accepted.first { $0.key == resource.key }?.rules ?? []
    let namesSubjects = rules.contains { !$0.subjects.isEmpty }
    var ready = ready
    if spec.hasSchemaRegistry || namesSubjects, let absence = registryAbsence {
      // Other users may never call the registry, and their records are served.
      ready.isTrue = !namesSubjects
      ready.reason = Self.registryUnavailable
      ready.message += "; but ProgLog \(observation.resource.key) \(absence)"
    }
    guard hasOlderServers else { return ready }
    if spec.acl.configMap == nil, rules.contains(where: { $0.groups != nil || $0.transactionalIDs != nil }) {
      return Condition(
        .ready, false, Self.serversTooOld,
        "servers of an earlier release refuse a user whose rules name groups or transactionalIDs: upgrade the log's image, or "
          + "remove these fields")
    }
    ready.message +=
      "; servers of an earlier release are running, which allow only groups and transactional IDs that its topics' names match, "
      + "and accept certificates of deleted users"
    return ready
  }

  private func conditionWithoutLeader(_ resource: KubernetesObject) -> Condition {
    let since = leaderlessSince
    if let since, observation.time - since < Self.leaderlessGrace, let previous = UserStatus(of: resource).ready,
      previous.isTrue || [Self.serversTooOld, Self.registryUnavailable].contains(previous.reason)
    {
      return previous
    }
    let problem = spec.isHibernated ? "is hibernated" : since == nil ? "has no running server" : leaderAbsence
    return Condition(
      .ready, false, TeamRefusal.Reason.logNotReady.rawValue,
      "ProgLog \(observation.resource.key) \(problem): see its status")
  }

  /// Present only while grants overlap. The log works, so it is not `Degraded`.
  var grantsOverlap: Condition? {
    let overlaps = Grants(spec.grants.includingSubjects, of: builder.identity).overlaps
    guard !overlaps.isEmpty else { return nil }
    let more = overlaps.count > Self.overlapsNamed ? ["\(overlaps.count - Self.overlapsNamed) more"] : []
    let older = hasOlderServers ? ["servers of an earlier release still apply the limits of shorter prefixes too"] : []
    return Condition(
      .grantsOverlap, true, "LongestPrefixWins",
      (Array(overlaps.prefix(Self.overlapsNamed)) + more + older).joined(separator: "; ")
        + ". If that is not intended, change the prefixes in spec.grants")
  }

  /// More would make the message unreadable.
  private static let overlapsNamed = 8
}
