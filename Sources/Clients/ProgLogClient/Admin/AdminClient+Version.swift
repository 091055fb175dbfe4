import ProgLogAPI

/// The cluster version that a member supports, by its own report.
package struct MemberVersion: Sendable, Hashable {
  package var identity: NodeIdentity
  /// Where the members look for it.
  package var address: String
  /// Its report, or why there is none.
  package var answer: Result<NodeReport, AdminError>

  package init(identity: NodeIdentity, address: String, answer: Result<NodeReport, AdminError>) {
    self.identity = identity
    self.address = address
    self.answer = answer
  }

  /// The newest version of a cluster that it supports; `nil`: it did not answer.
  package var supported: UInt32? { (try? self.answer.get())?.supportedVersion }
}

/// The version of a cluster, and what its members would support.
package struct ClusterVersions: Sendable, Hashable {
  package var present: UInt32
  /// In the order of their names.
  package var members: [MemberVersion]

  package init(present: UInt32, members: [MemberVersion]) {
    self.present = present
    self.members = members
  }
}

extension AdminClient {
  /// Asks all members of a node's cluster what they support.
  package func versions(at address: NodeAddress) async throws -> ClusterVersions {
    let cluster = try await self.status(of: address)
    let members = try await withThrowingTaskGroup(of: (Int, MemberVersion).self) { group in
      for (number, member) in cluster.members.enumerated() {
        group.addTask { (number, try await self.version(of: member, in: cluster, through: address)) }
      }
      var answers: [(Int, MemberVersion)] = []
      for try await answer in group { answers.append(answer) }
      return answers.sorted { $0.0 < $1.0 }.map(\.1)
    }
    return ClusterVersions(present: cluster.clusterVersion, members: members)
  }

  private func version(
    of member: ClusterMember, in cluster: NodeReport, through entry: NodeAddress
  ) async throws -> MemberVersion {
    let answer: Result<NodeReport, AdminError>
    do {
      // The node that was asked has answered already, perhaps at another address than the one it is registered with.
      let report =
        cluster.identity == member.identity
        ? cluster : try await self.status(of: member, orThrough: [entry])
      answer =
        report.identity == member.identity
        ? .success(report)
        : .failure(
          .failed(
            .unavailable(address: member.address, cause: "\(report.identity.name) answers there, with other data")))
    } catch let error as AdminError {
      answer = .failure(error)
    } catch let error as ProgLogError {
      answer = .failure(.failed(error))
    }
    return MemberVersion(identity: member.identity, address: member.address, answer: answer)
  }

  /// Raises the version of a cluster, once all its members support it. There is no way back.
  ///
  /// Asks all members, and tells the leader what they said; it refuses if one is missing or too old. A cluster that has
  /// the version already is left as it is.
  ///
  /// - Parameter address: the leader's.
  /// - Returns: the version that the cluster has then.
  package func raiseVersion(to version: UInt32, at address: NodeAddress) async throws -> UInt32 {
    let answers = try await self.versions(at: address).members.compactMap { member in
      member.supported.map { (member.identity, $0) }
    }
    return try await self.raiseVersion(
      to: version, supportedBy: Dictionary(answers) { one, _ in one }, at: address)
  }

  /// The same for one who has asked the members already.
  package func raiseVersion(
    to version: UInt32, supportedBy members: [NodeIdentity: UInt32], at address: NodeAddress
  ) async throws -> UInt32 {
    var request = Proglog_Admin_V1_RaiseVersionRequest()
    request.version = version
    request.members = members.sorted { $0.key.name < $1.key.name }.map { identity, supported in
      var message = Proglog_Admin_V1_RaiseVersionRequest.MemberVersion()
      message.node = identity.message
      message.supportedVersion = supported
      return message
    }
    let message = request
    return try await self.repeatable {
      try await self.call(address, changes: true) { admin, options in
        try await admin.raiseVersion(message, options: options).version
      }
    }
  }
}
