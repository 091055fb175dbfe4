import HTTPTypes
import LogFormat
import ProgLogAPI
import ProgLogClient
import ReplicatedState

/// The users, ACLs and quotas in the log, and the servers' decisions about a user.
struct AccessSource: Sendable {
  struct User: Encodable, Sendable {
    let name: String
    let mechanisms: [String]
  }

  struct Quota: Encodable, Sendable {
    struct Part: Encodable, Sendable {
      let type: String
      /// `nil`: the default for all of that type.
      let name: String?
    }

    let entity: [Part]
    let key: String
    /// As text, because JSON has no infinity.
    let value: String
  }

  struct Question: Decodable, Sendable {
    let user: String
    let resource: String
    let name: String?
    let host: String?
    let subject: String?
  }

  struct Verdict: Encodable, Sendable {
    struct Decision: Encodable, Sendable {
      let right: String
      let isAllowed: Bool
      let reason: String
    }

    let decisions: [Decision]
    let acls: [HostValue]
  }

  private static let resources: [String: AdminClient.ACL.ResourceType] = [
    "topic": .topic, "group": .group, "transactional-id": .transactionalID, "cluster": .cluster,
  ]

  let leader: LeaderCall
  let host: any ConsoleHost

  func users() async throws -> [User] {
    try await self.leader { try await $0.users(at: $1) }.map { user in
      let mechanisms = user.credentials.compactMap { ScramMechanism(rawValue: Int8(clamping: $0.mechanism.rawValue)) }
      return User(name: user.name, mechanisms: mechanisms.map(\.description))
    }
  }

  func acls() async throws -> [HostValue] { try await self.leader { try await $0.acls(at: $1) }.map(self.shown) }

  func quotas() async throws -> [Quota] {
    try await self.leader { try await $0.quotas(at: $1) }.map { quota in
      Quota(
        entity: quota.entity.map { Quota.Part(type: $0.type, name: $0.hasName ? $0.name : nil) }, key: quota.key,
        value: "\(quota.value)")
    }
  }

  @Sendable func check(_ question: Question) async throws -> Verdict {
    guard let type = Self.resources[question.resource] else {
      throw PageError(
        .badRequest, "the resource must be one of \(Self.resources.keys.sorted().joined(separator: ", "))")
    }
    var request = Proglog_Admin_V1_CheckAccessRequest()
    request.user = String(question.user.trimmingPrefix("User:"))
    request.resourceType = type
    request.name = question.name ?? ""
    request.host = question.host ?? ""
    request.certificateSubject = question.subject ?? ""
    let answer = try await self.leader { try await $0.checkAccess(request, at: $1) }
    return Verdict(
      decisions: answer.decisions.map { Verdict.Decision(right: $0.right, isAllowed: $0.allowed, reason: $0.reason) },
      acls: answer.acls.map(self.shown))
  }

  private func shown(_ acl: AdminClient.ACL) -> HostValue { HostValue(value: self.host.view(of: acl)) }
}
