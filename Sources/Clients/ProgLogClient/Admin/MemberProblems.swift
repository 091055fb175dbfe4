/// The problems of one member.
struct MemberProblems {
  /// Entries that a member may lack without it being worth a word: as many as a learner may and be made a voter.
  private static let maximumLag: UInt64 = 1024

  let member: ClusterMember
  /// The member's own report, if it answered.
  let own: NodeReport?
  let clusterVersion: UInt32

  private var name: String { self.member.identity.name }

  var list: [ClusterProblem] {
    let found: [(ClusterProblem.Kind, String?)] = [
      (.transition, self.silence), (self.kindOfLag, self.lag), (.transition, self.moved),
      (self.own?.state == .leader ? .producersRefused : .diskFull, self.diskSpace),
      (self.own?.refusesProducers == true ? .producersRefused : .other, self.leading),
      (.incompleteCopy, self.following),
    ]
    return found.compactMap { kind, sentence in
      var problem = sentence.map { ClusterProblem(kind, $0) }
      problem?.member = self.name
      return problem
    }
  }

  private var kindOfLag: ClusterProblem.Kind {
    if self.member.progress?.refusesEntries == true { return self.own?.hasSpace == false ? .diskFull : .other }
    return self.own?.problem == nil ? .transition : .incompleteCopy
  }

  private var silence: String? {
    guard let progress = self.member.progress, !progress.isActive else { return nil }
    return "\(self.name) does not answer the leader"
  }

  private var lag: String? {
    guard let progress = self.member.progress, progress.isActive else { return nil }
    if progress.refusesEntries {
      return "\(self.name) answers, and takes none of the \(progress.lag) entries that it lacks: \(self.cause)"
    }
    if progress.lag > Self.maximumLag { return "\(self.name) lags: it lacks \(progress.lag) entries of the log" }
    if !progress.isReplicating, let problem = self.own?.problem {
      return "\(self.name) is not a full copy: \(problem)"
    }
    guard progress.isReplicating else { return "\(self.name) gets no entries: the leader looks for where to begin" }
    return nil
  }

  private var cause: String {
    // Such a release takes the newer entries for damaged ones.
    if let own, own.supportedVersion < self.clusterVersion {
      return "it supports only version \(own.supportedVersion), and the cluster has version \(self.clusterVersion): "
        + "install the new release there"
    }
    return self.own?.problem
      ?? "its disk is full, or a batch is larger than its max-store-bytes, or than its version takes; its log says which"
  }

  private var moved: String? {
    guard let own, own.address != self.member.address else { return nil }
    return
      "\(self.name) says that it is reached at \(own.address), and the members look for it at \(self.member.address)"
  }

  /// No other member reports on the leader.
  private var leading: String? {
    guard let own, own.state == .leader, own.hasSpace, let problem = own.problem else { return nil }
    return "\(self.name) leads, but \(problem)"
  }

  /// A member may keep up with the leader, or have none, and still know of a problem.
  private var following: String? {
    guard let own, own.state != .leader, own.hasSpace, let problem = own.problem, self.lag?.contains(problem) != true
    else { return nil }
    return "\(self.name): \(problem)"
  }

  private var diskSpace: String? {
    guard let own, !own.hasSpace else { return nil }
    // Said already.
    guard self.member.progress?.refusesEntries != true else { return nil }
    let full = own.membersWithoutSpace.isEmpty ? [self.name] : own.membersWithoutSpace
    return
      "\(full.joined(separator: " and ")) \(full.count == 1 ? "has" : "have") no room: \(own.problem ?? "its disk is full, or refuses to be written")"
  }
}

extension NodeReport {
  /// A report has no field for this, but every description of a `ProducerRefusal` has these words.
  package var refusesProducers: Bool { self.problem?.contains("producers are refused") == true }
}
