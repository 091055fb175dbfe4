import ProgLogAPI

/// Something that is wrong in a cluster.
package struct ClusterProblem: Sendable, Hashable {
  package enum Kind: Sendable {
    case producersRefused
    /// A member other than the leader has no disk space.
    case diskFull
    case archive
    /// A state that every rolling restart or change of members goes through.
    case transition
    /// A member does not have all records, and says why. A new member does so while it copies them.
    case incompleteCopy
    case other
  }

  package var kind: Kind
  package var sentence: String
  /// The member that it concerns, if it is about that member's copy of the log.
  package var member: String?

  init(_ kind: Kind, _ sentence: String) {
    self.kind = kind
    self.sentence = sentence
  }
}

/// Finds the problems in the reports of a cluster's nodes. Both `logctl cluster status` and the operator show this
/// list, so a problem that is added here needs no change in either.
package struct ClusterProblems {
  private let best: NodeReport?
  private let reports: [NodeReport]

  /// - Parameters:
  ///   - best: The report of the node that knows the most about the cluster.
  ///   - reports: The reports of all nodes that answered.
  package init(best: NodeReport?, reports: [NodeReport]) {
    self.best = best
    self.reports = reports
  }

  private var members: [ClusterMember] { self.best?.members ?? [] }

  private func report(of member: ClusterMember) -> NodeReport? { self.reports.first { $0.identity == member.identity } }

  /// - Parameter absence: Says why a member has no report, which only the caller knows.
  package func list(absence: (ClusterMember) -> String? = { _ in nil }) -> [ClusterProblem] {
    var problems = self.ofLeader
    if let problem = self.best?.retention?.erasureProblem {
      problems.append(ClusterProblem(.other, "erasure is overdue: \(problem)"))
    }
    for member in self.members {
      let own = self.report(of: member)
      if own == nil, let sentence = absence(member) { problems.append(ClusterProblem(.transition, sentence)) }
      problems += MemberProblems(member: member, own: own, clusterVersion: self.best?.clusterVersion ?? 1).list
    }
    problems += self.ofEachNode(.archive) { $0.remote?.problem.nonEmpty }
    problems += self.ofEachNode(.other) { $0.clockProblem }
    problems += self.ofEachNode(.transition) { $0.kafka?.problem }
    let settings = SettingDifferences(members: self.members, reports: self.reports)
    let listeners = ListenerReports(members: self.members, reports: self.reports)
    return problems + (settings.list + listeners.gaps).map { ClusterProblem(.transition, $0) }
  }

  private func ofEachNode(_ kind: ClusterProblem.Kind, _ problem: (NodeReport) -> String?) -> [ClusterProblem] {
    self.reports.compactMap { report in problem(report).map { ClusterProblem(kind, "\(report.identity.name): \($0)") } }
  }

  private var ofLeader: [ClusterProblem] {
    guard let best, best.state == .leader else { return [] }
    var problems: [ClusterProblem] = []
    if !best.isConfigurationCommitted {
      let sentence = "the newest change of the members, entry \(best.configurationIndex), is not committed yet"
      problems.append(ClusterProblem(.transition, sentence))
    }
    if let target = best.transferTarget {
      problems.append(ClusterProblem(.transition, "leadership is being handed to \(target)"))
    }
    if let problem = best.archiveProblem {
      problems.append(ClusterProblem(.archive, "the backup has a problem: \(problem)"))
    }
    if let problem = best.memoryProblem { problems.append(ClusterProblem(.other, problem)) }
    return problems + best.queueProblems.map { ClusterProblem(.other, $0) }
  }
}

extension KafkaReport {
  fileprivate var problem: String? {
    guard !self.listeners.isEmpty, !self.unknownMembers.isEmpty else { return nil }
    return
      "it cannot tell Kafka's clients where they reach \(self.unknownMembers.joined(separator: ", ")): its log says why"
  }
}
