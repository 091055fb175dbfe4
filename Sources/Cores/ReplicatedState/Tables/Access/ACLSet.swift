import LogFormat

/// ACLs by principal, resource and host. A check costs a lookup for each length that the caller's prefixes have, and a few more.
package struct ACLSet: Hashable, Sendable {
  private struct Principal: PageKey {
    var isUser: Bool
    /// The principal's name. A user's is stored without `User:`, so that a check need not build a string.
    var name: ExactText

    init(user: String) { (isUser, name) = (true, ExactText(user)) }

    init(_ principal: ExactText) {
      let (bytes, prefix) = (principal.text.utf8, ACL.userPrefix.utf8)
      isUser = bytes.starts(with: prefix)
      name = isUser ? ExactText(String(decoding: bytes.dropFirst(prefix.count), as: UTF8.self)) : principal
    }
  }

  private struct Pattern: Hashable {
    var resourceType: ACL.ResourceType
    var patternType: ACL.PatternType
    var name: ExactText
  }

  /// The ACLs of one principal.
  private struct Grants: Hashable {
    /// By canonical host, each list in order.
    var patterns: [Pattern: [String: [ACL]]] = [:]
    /// How many prefixed ACLs have a name of so many bytes.
    var prefixLengths: [Int: Int] = [:]
    /// How many ACLs name one host.
    var hostCount = 0

    var all: [ACL] { patterns.values.flatMap { $0.values.joined() } }

    mutating func count(_ acl: ACL, _ difference: Int) {
      if acl.host != ACL.wildcard { hostCount += difference }
      guard acl.patternType == .prefixed else { return }
      let count = prefixLengths[acl.name.byteCount, default: 0] + difference
      prefixLengths[acl.name.byteCount] = count == 0 ? nil : count
    }
  }

  private var principals = PagedDictionary<Principal, Grants>()
  package private(set) var count = 0

  package var isEmpty: Bool { count == 0 }

  package func contains(_ acl: ACL) -> Bool {
    principals[Principal(acl.principal)]?.patterns[Self.pattern(of: acl)]?[acl.canonicalHost]?.contains(acl) ?? false
  }

  /// In order.
  package func selected(by filter: ACLFilter) -> [ACL] {
    let candidates =
      filter.principal.map { principals[Principal($0)]?.all ?? [] } ?? principals.flatMap { $0.value.all }
    return candidates.filter(filter.selects).sorted()
  }

  /// Whether one of the patterns in the user's own ACLs for that type of resource passes the test.
  package func hasPattern(
    of user: String, on type: ACL.ResourceType, where test: (ACL.PatternType, ExactText) -> Bool
  ) -> Bool {
    principals[Principal(user: user)]?.patterns.keys.contains {
      $0.resourceType == type && test($0.patternType, $0.name)
    }
      ?? false
  }

  /// Visits the user's own ACLs that cover the resource and the host.
  ///
  /// - Parameter host: as ``ACL/canonicalHost(_:)`` spells it. Evaluated only if one of the user's ACLs names a host.
  package func forEach(
    of user: String, host: () -> String?, on type: ACL.ResourceType, _ name: String,
    _ visit: (ACL.Permission, ACL.Operation) -> Void
  ) {
    guard let grants = principals[Principal(user: user)] else { return }
    let host = grants.hostCount > 0 ? host() : nil
    func visitPattern(_ patternType: ACL.PatternType, _ name: ExactText) {
      guard let hosts = grants.patterns[Pattern(resourceType: type, patternType: patternType, name: name)] else {
        return
      }
      for acl in hosts[ACL.wildcard.text] ?? [] { visit(acl.permission, acl.operation) }
      for acl in host.flatMap({ hosts[$0] }) ?? [] { visit(acl.permission, acl.operation) }
    }
    visitPattern(.literal, ExactText(name))
    visitPattern(.literal, ACL.wildcard)
    for length in grants.prefixLengths.keys where length <= name.utf8.count {
      // nil in the middle of a character, where no prefix ends.
      if let prefix = String(validating: name.utf8.prefix(length), as: UTF8.self) {
        visitPattern(.prefixed, ExactText(prefix))
      }
    }
  }

  /// - Precondition: it is not in the set.
  mutating func insert(_ acl: ACL) {
    let (principal, pattern, host) = (Principal(acl.principal), Self.pattern(of: acl), acl.canonicalHost)
    func insert(into list: inout [ACL]) { list.insert(acl, at: list.sortedIndex { $0 < acl }) }
    // Taken out, so that it is changed in place.
    var grants = principals.removeValue(forKey: principal) ?? Grants()
    insert(into: &grants.patterns[pattern, default: [:]][host, default: []])
    grants.count(acl, 1)
    principals[principal] = grants
    count += 1
  }

  /// - Precondition: it is in the set.
  mutating func remove(_ acl: ACL) {
    let (principal, pattern, host) = (Principal(acl.principal), Self.pattern(of: acl), acl.canonicalHost)
    var grants = principals.removeValue(forKey: principal) ?? Grants()
    grants.patterns[pattern]?[host]?.removeAll { $0 == acl }
    if grants.patterns[pattern]?[host]?.isEmpty == true { grants.patterns[pattern]?[host] = nil }
    if grants.patterns[pattern]?.isEmpty == true { grants.patterns[pattern] = nil }
    grants.count(acl, -1)
    if !grants.patterns.isEmpty { principals[principal] = grants }
    count -= 1
  }

  private static func pattern(of acl: ACL) -> Pattern {
    Pattern(resourceType: acl.resourceType, patternType: acl.patternType, name: acl.name)
  }
}
