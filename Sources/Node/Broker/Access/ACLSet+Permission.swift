import ReplicatedState

/// Kafka's rules for ACLs. The replicated table only stores and finds them.
extension ACLSet {
  /// The spellings of a certificate's subject. It is no array, which each check would have to allocate.
  typealias Aliases = (String?, String?)

  /// The permission that the ACLs give a request. A denial wins; nil: none applies.
  ///
  /// - Parameters:
  ///   - aliases: the user's other names.
  ///   - host: as ``ACL/canonicalHost(_:)`` spells it. Evaluated only if one of the user's ACLs names a host.
  func permission(
    of user: String, aliases: Aliases = (nil, nil), host: @autoclosure () -> String?, to operation: ACL.Operation,
    on type: ACL.ResourceType, _ name: String
  ) -> ACL.Permission? {
    var verdict: ACL.Permission?
    func judge(_ user: String) {
      forEach(of: user, host: host, on: type, name) { permission, named in
        let applies = named == operation || named == .all || (permission == .allow && named.implies(operation))
        if applies, verdict != .deny { verdict = permission }
      }
    }
    judge(user)
    if let alias = aliases.0 { judge(alias) }
    if let alias = aliases.1 { judge(alias) }
    judge(ACL.wildcard.text)
    return verdict
  }

  /// Whether the operation is allowed on at least one name of that type, as Kafka's `authorizeByResourceType` decides it.
  func allowsOnAny(
    _ type: ACL.ResourceType, _ operation: ACL.Operation, to user: String, aliases: Aliases = (nil, nil), host: String?
  ) -> Bool {
    [user, aliases.0, aliases.1, ACL.wildcard.text].compactMap(\.self).contains { owner in
      hasPattern(of: owner, on: type) { patternType, pattern in
        // No ACL has a control character, so only prefixes and `*` apply to a name that ends in one.
        let isOneName = patternType == .literal && pattern != ACL.wildcard
        let name = isOneName ? pattern.text : pattern.text + "\0"
        return permission(of: user, aliases: aliases, host: host, to: operation, on: type, name) == .allow
      }
    }
  }
}

extension ACL.Operation {
  /// Whether allowing this operation allows `other` too. A denial implies nothing.
  fileprivate func implies(_ other: Self) -> Bool {
    switch self {
    case .read, .write, .delete, .alter: other == .describe
    case .alterConfigs: other == .describeConfigs
    default: false
    }
  }
}
