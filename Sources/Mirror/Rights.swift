package import KafkaClient
import LogFormat
package import ReplicatedState

/// The ACLs and quotas of one cluster. A value without I/O.
package struct Rights: Sendable {
  package struct Quota: Hashable, Sendable, CustomStringConvertible {
    package var entity: QuotaEntity
    package var key: QuotaKey

    /// nil if this release does not know such a quota.
    package init?(entity parts: [(type: String, name: String?)], key: String) {
      guard let entity = QuotaEntity(parts: parts), let key = QuotaKey(name: key) else { return nil }
      (self.entity, self.key) = (entity, key)
    }

    package var description: String { "\(key.name) of \(entity)" }
  }

  package typealias Quotas = [Quota: Double]

  package struct Changes: Sendable {
    /// Denials first, so that an interruption leaves nobody with more rights than at the source.
    package var added: [ACL] = []
    /// Permissions first, for the same reason.
    package var removed: [ACL] = []
    /// nil: the quota is removed.
    package var quotas: [Quota: Double?] = [:]

    var isEmpty: Bool { added.isEmpty && removed.isEmpty && quotas.isEmpty }
  }

  var acls: Set<ACL> = []
  var quotas = Quotas()
  /// Those of a source that cannot be stored here, each with the reason.
  private(set) var omitted: [String] = []

  init(acls: Set<ACL> = [], quotas: Quotas = [:]) { (self.acls, self.quotas) = (acls, quotas) }

  init(source acls: [KafkaACL], _ quotas: [KafkaQuota]) {
    for found in acls {
      let acl = ACL(found)
      if let acl, acl.problem == nil {
        self.acls.insert(acl)
      } else {
        let name = acl?.description ?? "of \(found.principal) on \(found.name)"
        omitted.append("the ACL '\(name)' is not copied: \(acl?.problem ?? "its kind is unknown here")")
      }
    }
    for found in quotas {
      let quota = Quota(entity: found.entity, key: found.key)
      let problem = quota.flatMap { AccessChange.quota($0.entity, $0.key, found.value).problem }
      if let quota, problem == nil {
        self.quotas[quota] = found.value
      } else {
        omitted.append("the quota \(quota?.description ?? found.key) is not copied: \(problem ?? "it is unknown here")")
      }
    }
  }

  /// The changes that follow a source, which has these rights now.
  ///
  /// Only what was seen at the source is ever removed, because the cluster may have rights of its own.
  /// - Parameters:
  ///   - before: the source's rights when they were last copied.
  ///   - promoted: topics whose ACLs are no longer followed, because the source may close them to its clients.
  func changes(since before: Rights, promoted: [String] = []) -> Changes {
    func followed(_ acls: Set<ACL>, first: ACL.Permission) -> [ACL] {
      let acls = acls.filter { !$0.isAbout(anyOf: promoted) }.sorted()
      return acls.filter { $0.permission == first } + acls.filter { $0.permission != first }
    }
    var changes = Changes(
      added: followed(acls.subtracting(before.acls), first: .deny),
      removed: followed(before.acls.subtracting(acls), first: .allow))
    for quota in Set(quotas.keys).union(before.quotas.keys) where quotas[quota] != before.quotas[quota] {
      changes.quotas.updateValue(quotas[quota], forKey: quota)
    }
    return changes
  }

  /// The ACLs that a copier adds when it starts.
  ///
  /// After a promotion, one that is missing here may have been revoked here. So only those of the remaining topics are added.
  func firstChanges(closed: [String], promoted: [String]) -> Changes {
    let wanted = promoted.isEmpty ? acls : acls.filter { $0.isAbout(anyOf: closed) }
    return Rights(acls: wanted).changes(since: Rights(), promoted: promoted)
  }

  /// How the rights here differ from these, which are the source's, as far as clients of the topics are concerned.
  func differences(from here: Rights, for topics: [String]) -> [String] {
    let principals = Set(acls.map(\.principal))
    let missing = acls.subtracting(here.acls).filter { $0.resourceType != .topic || $0.isAbout(anyOf: topics) }
    let surplus = here.acls.subtracting(acls).filter {
      $0.resourceType == .topic ? $0.isAbout(anyOf: topics) : principals.contains($0.principal)
    }
    return missing.sorted().map { "the ACL '\($0)' is only at the source" }
      + surplus.sorted().map { "the ACL '\($0)' is only here" }
      + quotas.filter { here.quotas[$0.key] != $0.value }.map { "the quota \($0.key) differs" }.sorted()
  }
}

extension ACL {
  /// nil if this release does not know one of its numbers.
  package init?(_ found: KafkaACL) {
    guard let permission = Permission(rawValue: found.permission), let operation = Operation(rawValue: found.operation),
      let type = ResourceType(rawValue: found.resourceType), let pattern = PatternType(rawValue: found.patternType)
    else { return nil }
    self.init(permission, principal: found.principal, host: found.host, operation, on: type, found.name, pattern)
  }

  fileprivate func isAbout(anyOf topics: [String]) -> Bool {
    resourceType == .topic && topics.contains { covers(ExactText($0)) }
  }
}
