import ConfigFiles
package import ReplicaInterface

/// How much users and teams may take of a cluster, so that one of them does not take what all have.
package struct UsageLimits: Sendable, Hashable {
  /// The limits of one user, or of all users of the topics that match one pattern. nil means unlimited.
  package struct Limit: Sendable, Hashable {
    /// Bytes a second.
    package var produceRate: Int?
    package var consumeRate: Int?
    /// The maximum number of partitions of all the topics together.
    package var partitions: Int?
    /// The maximum sum of the topics' configured retention sizes, in bytes.
    package var keptBytes: UInt64?
    /// Whether these topics are outside the entries with shorter prefixes, because they are another team's. `*` still applies.
    package var isSeparate = false
  }

  /// The user, topics or Kafka clients to which a limit applies.
  package typealias Scope = UsageScope

  package var users: [String: Limit] = [:]
  /// By name or pattern.
  package var topics: [String: Limit] = [:]
  /// How long the beginnings of patterns are, in bytes: so many lookups find all that match a name.
  private var beginnings: [Int] = []

  package init(users: [String: Limit] = [:], topics: [String: Limit] = [:]) {
    self.users = users
    self.topics = topics
    beginnings = Set(topics.keys.filter { $0.hasSuffix("*") }.map { $0.utf8.count - 1 }).sorted()
  }

  /// The limits that are about a topic.
  package func limits(on topic: String) -> [(scope: Scope, limit: Limit)] {
    var patterns = [topic]
    let length = topic.utf8.count
    for beginning in beginnings where beginning <= length {
      let pattern = String(decoding: topic.utf8.prefix(beginning), as: UTF8.self) + "*"
      if topics[pattern]?.isSeparate == true { patterns.removeAll { $0 != topic && $0 != "*" } }
      patterns.append(pattern)
    }
    if topics[topic]?.isSeparate == true { patterns.removeAll { $0 != topic && $0 != "*" } }
    return patterns.compactMap { pattern in topics[pattern].map { (.topics(pattern), $0) } }
  }

  /// The team that a name belongs to: the narrowest entry that covers it, or else the user. `*` is everybody, and so no team.
  package func team(of name: String, user: String?) -> Scope? {
    // The name's own entry comes first, then the patterns from the shortest on.
    let scopes = limits(on: name).map(\.scope).filter { $0 != .topics("*") }
    return scopes.first == .topics(name) ? scopes.first : scopes.last ?? user.map { .user($0) }
  }

  var namesTeams: Bool { topics.keys.contains { $0 != "*" } }

  func limits(on topic: String, by user: String?) -> [(scope: Scope, limit: Limit)] {
    let ofUser = user.flatMap { name in users[name].map { (Scope.user(name), $0) } }
    return (ofUser.map { [$0] } ?? []) + limits(on: topic)
  }
}

/// Why somebody gets no more.
package enum UsageRefusal: Error, Sendable, Hashable, CustomStringConvertible {
  /// Other calls of this caller are already waiting.
  case rate(UsageLimits.Scope, UsageMeter.Direction, bytesPerSecond: Int)
  case partitions(UsageLimits.Scope, wanted: Int, limit: Int)
  case keptBytes(UsageLimits.Scope, wanted: UInt64, limit: UInt64)
  /// A limit on what is kept is one on what topics are set to keep.
  case keepsAll(UsageLimits.Scope, limit: UInt64)

  package var description: String {
    switch self {
    case .rate(let scope, let direction, let rate):
      "\(scope) may \(direction.rawValue) \(Quantity.text(bytes: rate)) a second, and too many calls are already waiting: send less at a "
        + "time, or ask for a higher limit"
    case .partitions(let scope, let wanted, let limit):
      "\(scope) may have \(limit) partitions in all, and would have \(wanted): delete topics, or ask for a higher limit"
    case .keptBytes(let scope, let wanted, let limit):
      "\(scope) may keep \(Quantity.text(bytes: Int(clamping: limit))) in all, and would keep "
        + "\(Quantity.text(bytes: Int(clamping: wanted))) (the bytes that each partition keeps, times their number): set a lower "
        + "--retention-bytes, or ask for a higher limit"
    case .keepsAll(let scope, let limit):
      "\(scope) may keep \(Quantity.text(bytes: Int(clamping: limit))) in all, so each topic needs a size limit: set "
        + "--retention-bytes"
    }
  }
}
