import DequeModule
import LogFormat
package import ReplicaInterface
import ReplicatedState

/// Finds the team of a topic and the user that writes to it; nil if the limits name none.
package typealias TeamLookup = (_ topic: String, _ user: String?) -> UsageScope?

/// Divides the table of idempotent producers among teams. A value that only the leader has.
///
/// A pair of producer and partition is reserved here before its batch is accepted, and released once the table may evict it. So there
/// are never more than the table can protect, counting those whose entry is not proposed yet.
struct ProducerShares {
  typealias Team = UsageScope
  typealias Pair = TopicProducers.Pair

  /// Pairs that one review looks at, which takes some milliseconds.
  private static let pairsPerReview = 65_536

  /// The table's limit.
  var capacity: Int
  private var owners = PagedDictionary<Pair, Team>()
  /// The same pairs, in the order in which they are reviewed.
  private var queue: Deque<Pair> = []
  /// The number of pairs of each team that has any.
  private(set) var counts: [Team: Int] = [:]

  init(capacity: Int) { self.capacity = capacity }

  var count: Int { owners.count }

  /// The team that the limits name; or else the user; or else, without authentication, the topic.
  static func team(of topic: String, user: String?, lookup: TeamLookup?) -> Team {
    lookup?(topic, user) ?? user.map { .user($0) } ?? .topics(topic)
  }

  /// Seven eighths of what the other teams leave. A fixed share would waste the table in a cluster with one team; with this one, the
  /// largest team is always refused first.
  func limit(of team: Team) -> Int {
    let available = capacity - (count - counts[team, default: 0])
    return available - available / 8
  }

  func contains(_ pair: Pair) -> Bool { owners[pair] != nil }

  /// - Returns: false if the pair is new and the team has used up its share.
  mutating func reserve(_ pair: Pair, for team: Team) -> Bool {
    guard contains(pair) || counts[team, default: 0] < limit(of: team) else { return false }
    adopt(pair, for: team)
    return true
  }

  /// Counts a pair that an earlier leader has accepted, whatever the team's share is.
  mutating func adopt(_ pair: Pair, for team: Team) {
    guard !contains(pair) else { return }
    owners[pair] = team
    queue.append(pair)
    counts[team, default: 0] += 1
  }

  mutating func release(where isReleased: (Pair) -> Bool) {
    for _ in 0..<min(queue.count, Self.pairsPerReview) {
      let pair = queue.removeFirst()
      guard isReleased(pair) else {
        queue.append(pair)
        continue
      }
      guard let team = owners.removeValue(forKey: pair), let count = counts[team] else { continue }
      counts[team] = count > 1 ? count - 1 : nil
    }
  }
}
