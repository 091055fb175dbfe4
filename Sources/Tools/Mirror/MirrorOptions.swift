package import LogFormat

package struct MirrorOptions: Sendable {
  package var name: String
  /// The source's bootstrap servers.
  package var address: String
  package var topics: NameSelection
  /// Whether `topics` is known to be all that is to move. If not, a promotion cannot tell that no topic stays behind.
  package var isSelectionKnown = true
  package var groups = NameSelection.all
  /// Whether ACLs and quotas are copied.
  package var copiesACLs = false
  /// Whether a promotion compares them.
  package var provesRights = true
  /// Whether a topic that was promoted and then deleted is copied again.
  package var copiesDeletedTopics = false
  /// nil: as fast as both clusters allow.
  package var bytesPerSecond: Int?
  package var inspector: (any RecordInspector)?
  /// For the ages of tombstones.
  package var clock: @Sendable () -> Timestamp = { .now }
  /// Gets a line for people.
  package var note: @Sendable (String) -> Void = { _ in }

  package init(name: String, address: String, topics: NameSelection) {
    (self.name, self.address, self.topics) = (name, address, topics)
  }
}

/// Some topics, or some groups.
package enum NameSelection: Sendable {
  case all
  /// A regular expression that matches a whole name, as in Kafka's tools.
  case pattern(String)
  case names(Set<String>)
  /// Those that a pattern matches, and these too.
  case patternOrNames(String, Set<String>)

  package var pattern: String? {
    switch self {
    case .pattern(let pattern), .patternOrNames(let pattern, _): pattern
    case .all, .names: nil
    }
  }

  package func adding(_ more: some Sequence<String>) -> NameSelection {
    switch self {
    case .all: .all
    case .pattern(let pattern): .patternOrNames(pattern, Set(more))
    case .names(let names): .names(names.union(more))
    case .patternOrNames(let pattern, let names): .patternOrNames(pattern, names.union(more))
    }
  }

  package init(pattern: String) throws(MirrorError) {
    do { _ = try Regex(pattern) } catch { throw MirrorError("'\(pattern)' is not a regular expression: \(error)") }
    self = .pattern(pattern)
  }

  package func select<Element>(_ all: [Element], by name: (Element) -> String) -> [Element] {
    switch self {
    case .all: return all
    case .names(let names): return all.filter { names.contains(name($0)) }
    case .pattern(let pattern): return Self.patternOrNames(pattern, []).select(all, by: name)
    case .patternOrNames(let pattern, let names):
      let regex = try? Regex(pattern)
      return all.filter { names.contains(name($0)) || (try? regex?.wholeMatch(in: name($0))) != nil }
    }
  }
}
