import LogFormat

/// The ACLs, SCRAM users and quotas of a cluster. It follows from the entries of the log alone, so every replica has the same.
package struct AccessTable: Hashable, Sendable {
  /// Encoded. So many bytes are 150,000 ACLs or 50,000 passwords of usual size.
  package static let maximumBytes = 8 << 20

  private struct User: Hashable {
    var credentials: [ScramMechanism: ScramCredential] = [:]
    /// See ``AccessTable/incarnation(of:)``. It is not stored, so it takes no part in comparisons.
    let incarnation: [UInt8]

    static func == (left: Self, right: Self) -> Bool { left.credentials == right.credentials }
    func hash(into hasher: inout Hasher) { hasher.combine(credentials) }
    subscript(mechanism: ScramMechanism) -> ScramCredential? { credentials[mechanism] }
  }

  package private(set) var acls = ACLSet()
  private var credentials = PagedDictionary<ExactText, User>()
  private var quotaValues = PagedDictionary<QuotaEntity, [QuotaKey: Double]>()
  /// The encoded size of the contents.
  package private(set) var byteCount = 0

  package init() {}

  package var isEmpty: Bool { byteCount == 0 }
  package var hasQuotas: Bool { !quotaValues.isEmpty }

  package func credential(of user: String, _ mechanism: ScramMechanism) -> ScramCredential? {
    credentials[ExactText(user)]?[mechanism]
  }

  /// A value that stays while the user's passwords change, and is another one after the user was removed and added again: the salt
  /// of its first password. A table that is decoded begins with the present salts. nil: there is no such user.
  package func incarnation(of user: String) -> [UInt8]? { credentials[ExactText(user)]?.incarnation }

  /// The credential of the first user, in name order, that has one for the mechanism. It looks at every user.
  package func firstCredential(_ mechanism: ScramMechanism) -> ScramCredential? {
    credentials.lazy.filter { $0.value[mechanism] != nil }.min { $0.key < $1.key }?.value[mechanism]
  }

  /// By mechanism; empty if there is no such user.
  package func credentials(of user: String) -> [(mechanism: ScramMechanism, credential: ScramCredential)] {
    ScramMechanism.allCases.compactMap { mechanism in credential(of: user, mechanism).map { (mechanism, $0) } }
  }

  /// In order.
  package var users: [String] { credentials.map(\.key).sorted().map(\.text) }

  /// As it was set for exactly this entity.
  package func quota(_ key: QuotaKey, of entity: QuotaEntity) -> Double? { quotaValues[entity]?[key] }

  /// In order.
  package var quotas: [(entity: QuotaEntity, values: [(key: QuotaKey, value: Double)])] {
    quotaValues.sorted { $0.key < $1.key }.map { entity, values in
      (entity, QuotaKey.allCases.compactMap { key in values[key].map { (key, $0) } })
    }
  }

  /// Whether every change fits. Changes that free no less than they add always do, if they free it first.
  package func hasSpace(for changes: AccessChanges) -> Bool {
    if changes.changes.reduce(byteCount, { $0 + $1.encodedBytes }) <= Self.maximumBytes { return true }
    var copy = self
    return changes.changes.allSatisfy { copy.apply($0) }
  }

  package mutating func apply(_ changes: AccessChanges) {
    // The leader has checked for space; a change that has none is skipped, which keeps checkpoints within their bound.
    for change in changes.changes { _ = apply(change) }
  }

  /// - Returns: whether there was space.
  mutating func apply(_ change: AccessChange) -> Bool {
    let before = stored(inPlaceOf: change)
    let bytes = byteCount - (before?.encodedBytes ?? 0) + (change.isRemoval ? 0 : change.encodedBytes)
    guard bytes <= Self.maximumBytes else { return false }
    byteCount = bytes
    switch change {
    case .addACL(let acl): if before == nil { acls.insert(acl) }
    case .removeACL(let acl): if before != nil { acls.remove(acl) }
    case .credential(let user, let mechanism, let credential):
      var changed = credentials[user] ?? User(incarnation: credential?.salt ?? [])
      changed.credentials[mechanism] = credential
      credentials[user] = changed.credentials.isEmpty ? nil : changed
    case .quota(let entity, let key, let value):
      var all = quotaValues[entity] ?? [:]
      all[key] = value
      quotaValues[entity] = all.isEmpty ? nil : all
    }
    return true
  }

  /// The item that a change replaces or removes, expressed as the change that would add it.
  private func stored(inPlaceOf change: AccessChange) -> AccessChange? {
    switch change {
    case .addACL(let acl), .removeACL(let acl): acls.contains(acl) ? .addACL(acl) : nil
    case .credential(let user, let mechanism, _):
      credential(of: user.text, mechanism).map { .credential(user: user, mechanism, $0) }
    case .quota(let entity, let key, _): quota(key, of: entity).map { .quota(entity, key, $0) }
    }
  }

  /// The changes that build this table, in one order for equal tables.
  var contents: [AccessChange] {
    let passwords = users.flatMap { user in
      credentials(of: user).map { AccessChange.credential(user: ExactText(user), $0.mechanism, $0.credential) }
    }
    return acls.selected(by: ACLFilter()).map { .addACL($0) } + passwords
      + quotas.flatMap { entity, values in values.map { .quota(entity, $0.key, $0.value) } }
  }
}
