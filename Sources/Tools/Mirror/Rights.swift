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

  /// How far a move has come.
  struct Stage {
    var closed: [String] = []
    /// Their ACLs are no longer followed, because the source may close them to its clients.
    var promoted: [String] = []
    /// This cluster's ACLs, which matter only after a promotion.
    var here: Set<ACL> = []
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

  /// Those of a source's ACLs that leave the promoted topics alone.
  ///
  /// A denial that covers a promoted topic is narrowed to the remaining topics, and to the names that the other ACLs allow.
  func followed(at stage: Stage) -> Rights {
    let shared = acls.filter { $0.isAbout(anyOf: stage.promoted) }
    let rest = acls.subtracting(shared)
    let narrowed = shared.subtracting(stage.here).filter { $0.permission == .deny && $0.isBroad }.flatMap { denial in
      denial.literals(for: stage.closed) + rest.filter(denial.restricts).map { denial.on($0.name, $0.patternType) }
    }
    return Rights(acls: rest.union(narrowed))
  }

  /// The changes that follow a source, which has these rights now.
  ///
  /// Only what was seen at the source is ever removed, because the cluster may have rights of its own.
  /// - Parameter before: the source's rights as they were last followed.
  func changes(since before: Rights, at stage: Stage = Stage()) -> Changes {
    func ordered(_ acls: Set<ACL>, first: ACL.Permission) -> [ACL] {
      let acls = acls.sorted()
      return acls.filter { $0.permission == first } + acls.filter { $0.permission != first }
    }
    let wanted = followed(at: stage).acls
    var added = wanted.subtracting(before.acls)
    var removed = before.acls.subtracting(wanted).filter { !$0.isAbout(anyOf: stage.promoted) }
    if !stage.promoted.isEmpty {
      // A denial that the start has left out comes with the first topic or permission that needs it.
      let missing = wanted.subtracting(stage.here).subtracting(added).filter { $0.permission == .deny }
      added.formUnion(missing.filter { $0.isAbout(anyOf: stage.closed) || added.contains(where: $0.restricts) })
      // A revoked permission that stays for the sake of a promoted topic keeps its exceptions.
      let kept = stage.here.subtracting(acls).filter { $0.isBroad && $0.isAbout(anyOf: stage.promoted) }
      removed = removed.filter { !kept.contains(where: $0.restricts) }
    }
    var changes = Changes(added: ordered(added, first: .deny), removed: ordered(removed, first: .allow))
    for quota in Set(quotas.keys).union(before.quotas.keys) where quotas[quota] != before.quotas[quota] {
      changes.quotas.updateValue(quotas[quota], forKey: quota)
    }
    return changes
  }

  /// The ACLs that a copier adds when it starts.
  ///
  /// After a promotion, one that is missing here may have been revoked here. So only those of the remaining topics are added.
  func firstChanges(at stage: Stage) -> Changes {
    let skipped: Set<ACL> =
      stage.promoted.isEmpty ? [] : followed(at: stage).acls.filter { !$0.isAbout(anyOf: stage.closed) }
    return Rights(acls: acls).changes(since: Rights(acls: skipped), at: stage)
  }

  /// How the rights here differ from these, which are the source's, as far as clients of the topics are concerned.
  func differences(from here: Rights, for topics: [String]) -> [String] {
    let principals = Set(acls.map(\.principal))
    let absent = acls.subtracting(here.acls).filter { $0.resourceType != .topic || $0.isAbout(anyOf: topics) }
    // For these topics, a narrowed denial is as good as the whole.
    let denials = acls.filter { $0.permission == .deny && $0.resourceType == .topic && $0.isBroad }
    let missing = absent.filter { !denials.contains($0) || !here.acls.isSuperset(of: $0.literals(for: topics)) }
    let surplus = here.acls.subtracting(acls).filter { acl in
      guard acl.resourceType == .topic else { return principals.contains(acl.principal) }
      return acl.isAbout(anyOf: topics)
        && !denials.contains { $0.includes(acl) && $0.on(acl.name, acl.patternType) == acl }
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

  private var isWildcard: Bool { patternType == .literal && name == Self.wildcard }

  /// Whether it covers more than one name.
  fileprivate var isBroad: Bool { patternType == .prefixed || isWildcard }

  /// Whether it covers every name that `other` covers.
  fileprivate func includes(_ other: ACL) -> Bool {
    isWildcard || !other.isWildcard && (isBroad || !other.isBroad) && covers(other.name)
  }

  /// Whether this is a denial that may take away some of what `other` allows, whatever their hosts and operations.
  fileprivate func restricts(_ other: ACL) -> Bool {
    guard permission == .deny, other.permission == .allow, resourceType == other.resourceType else { return false }
    return (principal == other.principal || principal == Self.everybody || other.principal == Self.everybody)
      && (includes(other) || other.includes(self))
  }

  private static let everybody = ExactText(userPrefix + wildcard.text)

  /// A literal copy for each of the topics that it covers.
  fileprivate func literals(for topics: [String]) -> [ACL] {
    topics.map { ExactText($0) }.filter(covers).map { on($0, .literal) }
  }

  fileprivate func on(_ name: ExactText, _ patternType: PatternType) -> ACL {
    var copy = self
    copy.name = name
    copy.patternType = patternType
    return copy
  }
}
