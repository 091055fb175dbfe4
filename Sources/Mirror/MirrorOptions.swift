package import CommitLog

package struct MirrorOptions: Sendable {
  package var name: String
  /// The source's bootstrap servers.
  package var address: String
  package var topics: NameSelection
  package var groups = NameSelection.all
  /// nil: as fast as both clusters allow.
  package var bytesPerSecond: Int?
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

  package init(pattern: String) throws(MirrorError) {
    do { _ = try Regex(pattern) } catch { throw MirrorError("'\(pattern)' is not a regular expression: \(error)") }
    self = .pattern(pattern)
  }

  package func select<Element>(_ all: [Element], by name: (Element) -> String) -> [Element] {
    switch self {
    case .all: return all
    case .names(let names): return all.filter { names.contains(name($0)) }
    case .pattern(let pattern):
      let regex = try? Regex(pattern)
      return all.filter { (try? regex?.wholeMatch(in: name($0))) != nil }
    }
  }
}
