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

  /// The spellings of a certificate's subject. It is no array, which each check would have to allocate.
  package typealias Aliases = (String?, String?)

  /// Whether the operation is allowed on at least one name of that type, as Kafka's `authorizeByResourceType` decides it.
  package func allowsOnAny(
    _ type: ACL.ResourceType, _ operation: ACL.Operation, to user: String, aliases: Aliases = (nil, nil), host: String?
  ) -> Bool {
    [user, aliases.0, aliases.1, ACL.wildcard.text].compactMap { $0.flatMap { principals[Principal(user: $0)] } }
      .contains { grants in
        grants.patterns.keys.contains { pattern in
          guard pattern.resourceType == type else { return false }
          // No ACL has a control character, so only prefixes and `*` apply to a name that ends in one.
          let isOneName = pattern.patternType == .literal && pattern.name != ACL.wildcard
          let name = isOneName ? pattern.name.text : pattern.name.text + "\0"
          return permission(of: user, aliases: aliases, host: host, to: operation, on: type, name) == .allow
        }
      }
  }

  /// The permission that the ACLs give a request. A denial wins; nil: none applies.
  ///
  /// - Parameters:
  ///   - aliases: the user's other names.
  ///   - host: as ``ACL/canonicalHost(_:)`` spells it. Evaluated only if one of the user's ACLs names a host.
  package func permission(
    of user: String, aliases: Aliases = (nil, nil), host: @autoclosure () -> String?, to operation: ACL.Operation,
    on type: ACL.ResourceType, _ name: String
  ) -> ACL.Permission? {
    var (isAllowed, isDenied) = (false, false)
    func judge(_ acls: [ACL]?) {
      for acl in acls ?? [] {
        let applies = acl.operation == operation || acl.operation == .all
        if acl.permission == .deny {
          isDenied = isDenied || applies
        } else {
          isAllowed = isAllowed || applies || acl.operation.implies(operation)
        }
      }
    }
    func judge(user: String) {
      guard let grants = principals[Principal(user: user)] else { return }
      let host = grants.hostCount > 0 ? host() : nil
      func judgePattern(_ patternType: ACL.PatternType, _ name: ExactText) {
        guard let hosts = grants.patterns[Pattern(resourceType: type, patternType: patternType, name: name)] else {
          return
        }
        judge(hosts[ACL.wildcard.text])
        if let host { judge(hosts[host]) }
      }
      judgePattern(.literal, ExactText(name))
      judgePattern(.literal, ACL.wildcard)
      for length in grants.prefixLengths.keys where length <= name.utf8.count {
        // nil in the middle of a character, where no prefix ends.
        if let prefix = String(validating: name.utf8.prefix(length), as: UTF8.self) {
          judgePattern(.prefixed, ExactText(prefix))
        }
      }
    }
    judge(user: user)
    if let alias = aliases.0 { judge(user: alias) }
    if let alias = aliases.1 { judge(user: alias) }
    judge(user: ACL.wildcard.text)
    return isDenied ? .deny : isAllowed ? .allow : nil
  }

  /// - Precondition: it is not in the set.
  mutating func insert(_ acl: ACL) {
    let (principal, pattern, host) = (Principal(acl.principal), Self.pattern(of: acl), acl.canonicalHost)
    // Taken out, so that it is changed in place.
    var grants = principals.removeValue(forKey: principal) ?? Grants()
    grants.patterns[pattern, default: [:]][host, default: []].append(acl)
    grants.patterns[pattern]?[host]?.sort()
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
