/// A user or a set of topics: the subject of a limit, and the name of a team.
package enum UsageScope: Sendable, Hashable, CustomStringConvertible {
  case user(String)
  /// A topic's name, or its beginning with a `*` behind.
  case topics(String)
  /// Kafka's clients with this ID, of one user or of all.
  case client(String, user: String?)

  package var description: String {
    switch self {
    case .user(let name): "user \(name)"
    case .client(let id, let user): "client \(id)" + (user.map { " of user \($0)" } ?? "")
    case .topics(let pattern): pattern.hasSuffix("*") ? "topics \(pattern)" : "topic \(pattern)"
    }
  }
}
