import Authorization
import KubernetesClient

/// Divides the space for users' rules in the servers' ConfigMap. Each grant has an equal share, and so has the log's own
/// namespace. A user within its namespace's shares is never refused; what is left over is lent to the others.
struct RuleBudget {
  /// In bytes: about two thirds of what a ConfigMap can hold. The rest is for the spec's own rules, and the other files.
  static let total = 672 * 1024
  /// A policy line without its subject, object and action, in bytes.
  private static let lineBytes = "p, , , , allow\n".utf8.count
  /// An entry of the file of valid certificates without its subject, in bytes: a time, a UID and punctuation.
  private static let entryBytes = 66

  /// In bytes, by namespace.
  private let shares: [String: Int]

  init(_ grants: Grants) {
    var counts = grants.counts
    counts[grants.log.namespace, default: 0] += 1
    let share = Self.total / counts.values.reduce(0, +)
    shares = counts.mapValues { $0 * share }
  }

  /// - Parameter users: the oldest first.
  func refusals(among users: [TeamUser]) -> [ObjectKey: TeamRefusal] {
    var (unused, free) = (shares, Self.total)
    var borrowers: [(key: ObjectKey, bytes: Int)] = []
    var demand: [String: Int] = [:]
    for user in users {
      let (namespace, bytes) = (user.key.namespace, Self.bytes(of: user))
      if bytes <= unused[namespace] ?? 0 {
        unused[namespace, default: 0] -= bytes
        free -= bytes
      } else {
        borrowers.append((user.key, bytes))
        demand[namespace, default: 0] += bytes
      }
    }
    var refusals: [ObjectKey: TeamRefusal] = [:]
    // The most modest namespace first, so that the one that asks for too much is the one that is refused.
    for (key, bytes) in borrowers.sorted(by: {
      demand[$0.key.namespace, default: 0] < demand[$1.key.namespace, default: 0]
    }) {
      if bytes <= free {
        free -= bytes
        continue
      }
      refusals[key] = TeamRefusal(
        .tooManyRules,
        "its rules take \(bytes) bytes, with which the users of namespace \(key.namespace) exceed their share of "
          + "\(shares[key.namespace] ?? 0) bytes and what other namespaces leave unused: use patterns, or fewer users")
    }
    return refusals
  }

  private static func bytes(of user: TeamUser) -> Int {
    let subject = user.subject.utf8.count
    return user.permissions.reduce(subject + entryBytes) {
      $0 + lineBytes + subject + $1.object.utf8.count + $1.action.text.utf8.count
    }
  }
}
