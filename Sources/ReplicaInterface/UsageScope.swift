/// A user or a set of topics: the subject of a limit, and the name of a team.
package enum UsageScope: Sendable, Hashable, CustomStringConvertible {
  case user(String)
  /// A topic's name, or its beginning with a `*` behind.
  case topics(String)

  package var description: String {
    switch self {
    case .user(let name): "user \(name)"
    case .topics(let pattern): pattern.hasSuffix("*") ? "topics \(pattern)" : "topic \(pattern)"
    }
  }
}
