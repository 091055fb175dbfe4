import CRE2
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Finds the topics that match the patterns of subscriptions, off the event loop. Call it on the event loop.
final class TopicPatterns {
  struct Invalid: Error, Equatable { var reason: String }

  /// In RE2's instructions, of which a match may take as many for each character of each topic. A list of 200 names has this many.
  private static let maximumSize: Int32 = 4096
  /// The members of a group mostly have one pattern, and share a result for this long.
  private static let lifetime = TimeAmount.seconds(1)
  /// Each result has at most a reference to the name of each topic.
  private static let maximumResults = 64

  private let environment: any NodeEnvironment
  private var results: [String: EventLoopFuture<[String]>] = [:]
  private var expiry = NIODeadline.distantPast

  init(environment: any NodeEnvironment) { self.environment = environment }

  /// Fails with ``Invalid``, or when the node stops.
  func topics(matching pattern: String, in table: TopicTable) -> EventLoopFuture<[String]> {
    if environment.now >= expiry { (results, expiry) = ([:], environment.now + Self.lifetime) }
    if let result = results[pattern] { return result }
    let result = environment.runComputing {
      try Self.names(matching: pattern, among: table.topicsByName.map(\.name.rawValue))
    }
    if results.count < Self.maximumResults { results[pattern] = result }
    return result
  }

  /// Topic `log` is read only by those who name it, as Kafka's internal topics are.
  static func names(matching pattern: String, among names: [String]) throws(Invalid) -> [String] {
    let compiled = cre2_compile(pattern, pattern.utf8.count)
    defer { cre2_free(compiled) }
    if let error = cre2_error(compiled) {
      throw Invalid(reason: "the pattern is not in RE2's syntax: \(String(cString: error).prefix(200))")
    }
    guard cre2_size(compiled) <= maximumSize else {
      throw Invalid(
        reason:
          "the pattern has \(cre2_size(compiled)) instructions, but the limit is \(maximumSize): subscribe to the topics by name"
      )
    }
    return names.filter { cre2_matches_whole(compiled, $0, $0.utf8.count) }
  }
}
