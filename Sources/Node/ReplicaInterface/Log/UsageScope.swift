import LogFormat
import ReplicatedState

/// A user or a set of topics: the subject of a limit, and the name of a team.
package enum UsageScope: Sendable, Hashable, CustomStringConvertible {
  case user(String)
  /// A topic's name, or its beginning with a `*` behind.
  case topics(String)
  /// Kafka's clients with this ID, of one user or of all.
  case client(String, user: String?)

  /// Compares names by their bytes, as rights do, so that one user cannot use up what another has.
  package static func == (left: Self, right: Self) -> Bool {
    switch (left, right) {
    case (.user(let left), .user(let right)), (.topics(let left), .topics(let right)):
      ExactText(left) == ExactText(right)
    case (.client(let left, let leftUser), .client(let right, let rightUser)):
      ExactText(left) == ExactText(right) && leftUser.map { ExactText($0) } == rightUser.map { ExactText($0) }
    default: false
    }
  }

  package var description: String {
    switch self {
    case .user(let name): "user \(name)"
    case .client(let id, let user): "client \(id)" + (user.map { " of user \($0)" } ?? "")
    case .topics(let pattern): pattern.hasSuffix("*") ? "topics \(pattern)" : "topic \(pattern)"
    }
  }
}
