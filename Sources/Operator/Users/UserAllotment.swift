import KubernetesClient

/// Which ProgLogUsers get an entry in a file of the servers that holds only so many: the oldest, and no team all of them.
struct UserAllotment {
  /// For each namespace but the log's own: a quarter of what such a file holds.
  static let entriesOfTeam = 250

  private(set) var granted: [TeamUser] = []
  /// With the limit that each has met.
  private(set) var refused: [(user: TeamUser, limit: String)] = []

  /// - Parameter users: the oldest first.
  init(_ users: [TeamUser], entries: Int, of log: Identity) {
    var counts: [String: Int] = [:]
    for user in users {
      let namespace = user.key.namespace
      if namespace != log.namespace, counts[namespace, default: 0] >= Self.entriesOfTeam {
        refused.append((user, "at most \(Self.entriesOfTeam) ProgLogUsers of a namespace"))
      } else if granted.count >= entries {
        refused.append((user, "at most \(entries) ProgLogUsers of this log"))
      } else {
        counts[namespace, default: 0] += 1
        granted.append(user)
      }
    }
  }
}
