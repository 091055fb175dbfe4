/// Which topics, groups and transactional IDs a namespace may name. A name belongs to the longest granted prefix that it begins with.
struct Grants {
  let log: Identity
  /// The namespaces that each prefix is granted to.
  private let owners: [String: Set<String>]
  /// Sorted, so that a prefix comes before those that begin with it.
  private let prefixes: [String]

  init(_ grants: [ProgLogSpec.Grant], of log: Identity) {
    self.log = log
    owners = grants.reduce(into: [:]) { $0[$1.prefix, default: []].insert($1.namespace) }
    prefixes = owners.keys.sorted()
  }

  /// How many prefixes each namespace has.
  var counts: [String: Int] { owners.values.joined().reduce(into: [:]) { $0[$1, default: 0] += 1 } }

  func isGranted(_ prefix: String, to namespace: String) -> Bool { owners[prefix]?.contains(namespace) ?? false }

  /// The prefix that a name, or the beginning of a pattern, belongs to.
  func prefix(of name: String) -> String? {
    // `log` is every log's own, whatever it begins with.
    name == TopicRule.log ? nil : prefixes.last { name.utf8.starts(with: $0.utf8) }
  }

  /// The granted prefixes that begin with `stem` and are longer.
  func prefixes(within stem: String) -> [String] { prefixes.filter { $0 != stem && $0.utf8.starts(with: stem.utf8) } }

  /// - Parameter topic: a name, or a beginning with a `*` behind.
  func check(_ topic: String, for namespace: String) throws(TeamRefusal) { try check("topic", topic, for: namespace) }

  /// A user needs a grant even if its rules name nothing: rules from elsewhere may give any certificate rights.
  func check(_ rules: [TopicRule], for namespace: String) throws(TeamRefusal) {
    for rule in rules {
      for topic in rule.topics { try check(topic, for: namespace) }
      for group in rule.groups ?? [] { try check("group", group, for: namespace) }
      for id in rule.transactionalIDs ?? [] { try check("transactional ID", id, for: namespace) }
    }
    guard namespace != log.namespace, !owners.values.contains(where: { $0.contains(namespace) }) else { return }
    throw TeamRefusal(
      .notGranted,
      "ProgLog \(log.namespace)/\(log.name) grants nothing to namespace \(namespace), so its users get no credentials: see its "
        + "spec.grants")
  }

  /// The namespaces whose resources may use a name.
  func namespaces(allowed name: String) -> Set<String> {
    (prefix(of: name).flatMap { owners[$0] } ?? []).union([log.namespace])
  }

  func allows(_ name: String, to namespace: String) -> Bool { namespaces(allowed: name).contains(namespace) }

  func check(_ kind: String, _ name: String, for namespace: String) throws(TeamRefusal) {
    if namespace == log.namespace { return }
    let longest = prefix(of: name)
    if let longest, isGranted(longest, to: namespace) { return }
    let own = prefixes.filter { isGranted($0, to: namespace) }
    let refusal =
      "ProgLog \(log.namespace)/\(log.name) grants \(kind) '\(name)' to no resource of namespace \(namespace)"
    if let longest, own.contains(where: name.hasPrefix) {
      throw TeamRefusal(
        .notGranted,
        "\(refusal): it belongs to the longer prefix '\(longest)' of another namespace; see its spec.grants")
    }
    let granted = own.isEmpty ? "none" : "those that begin with \(own.joined(separator: " or "))"
    throw TeamRefusal(.notGranted, "\(refusal); of its \(kind)s it grants \(granted): see its spec.grants")
  }
}

// MARK: - Overlaps

extension Grants {
  /// Whether a prefix takes its names away from a namespace that has the next shorter one.
  func isSeparate(_ prefix: String) -> Bool { enclosing(prefix) != nil }

  /// A clause for each prefix that several namespaces share, or that takes names away from one.
  var overlaps: [String] {
    func list(_ namespaces: Set<String>) -> String { namespaces.sorted().joined(separator: " and ") }
    return prefixes.compactMap { prefix in
      let own = owners[prefix] ?? []
      if let (shorter, losers) = enclosing(prefix) {
        return "names that begin with '\(prefix)' belong to \(list(own)), not to \(list(losers)) with '\(shorter)'"
      }
      return own.count > 1 ? "\(list(own)) share '\(prefix)'" : nil
    }
  }

  private func enclosing(_ prefix: String) -> (shorter: String, losers: Set<String>)? {
    guard let shorter = prefixes.last(where: { $0 != prefix && prefix.hasPrefix($0) }) else { return nil }
    let losers = (owners[shorter] ?? []).subtracting(owners[prefix] ?? [])
    return losers.isEmpty ? nil : (shorter, losers)
  }
}
