import KubernetesClient
import ProgLogClient

/// The consequences of the servers' state for the teams of a log.
extension Situation {
  /// How long a log may have no leader before its users say so, in seconds. An election takes a few.
  static let leaderlessGrace: Int64 = 30
  private static let registryUnavailable = "RegistryUnavailable"

  /// Since when pods have been running without a leader; nil if there is one, or no pod runs. In seconds since 1970.
  private var leaderlessSince: Int64? {
    guard cluster.leader == nil, !observation.answers.isEmpty else { return nil }
    return observation.status.leaderlessSince?.seconds ?? observation.time
  }

  /// The reason why no leader answers, as a predicate of the log.
  var leaderAbsence: String {
    signOfLeader == nil ? "has no leader" : "may be serving, but does not answer the operator"
  }

  /// The leader to ask about topics and queues.
  func leader() throws(TeamRefusal) -> (pod: String, clusterID: String) {
    guard let pod = cluster.leaderPod, let clusterID = cluster.leader?.clusterID else {
      throw TeamRefusal(.logNotReady, "the log \(leaderAbsence) at the moment: see its status")
    }
    return (pod, clusterID)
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
    return ready
  }

  private func conditionWithoutLeader(_ resource: KubernetesObject) -> Condition {
    let since = leaderlessSince
    if let since, observation.time - since < Self.leaderlessGrace, let previous = UserStatus(of: resource).ready,
      previous.isTrue || previous.reason == Self.registryUnavailable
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
    return Condition(
      .grantsOverlap, true, "LongestPrefixWins",
      (Array(overlaps.prefix(Self.overlapsNamed)) + more).joined(separator: "; ")
        + ". If that is not intended, change the prefixes in spec.grants")
  }

  /// More would make the message unreadable.
  private static let overlapsNamed = 8
}
