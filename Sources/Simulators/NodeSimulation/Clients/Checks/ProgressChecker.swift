import KafkaProtocol
import NIOCore

/// Checks that every client goes on during a ``LastingFault``, with each kind of request that it sends.
final class ProgressChecker {
  private struct Key: Hashable {
    var client: String
    var api: KafkaAPI
  }

  private static let longestPause = TimeAmount.seconds(5)
  /// A client that has not tried again after this time no longer needs to, as when it has lost its partitions.
  private static let longestBackoff = TimeAmount.milliseconds(1500)

  private let reporter: CheckReporter
  /// From the first of the attempts that have failed in a row, to the end of the last one.
  private var failures: [Key: ClosedRange<NIODeadline>] = [:]

  init(_ reporter: CheckReporter) { self.reporter = reporter }

  var isRequired: Bool { !reporter.world.lastinglyFaulty.isEmpty }

  var isHeldUp: Bool { failures.values.contains { reporter.world.now - $0.upperBound < Self.longestBackoff } }

  /// - Parameter failure: nil: the request has got its client further.
  func ended(_ api: KafkaAPI, of client: String, sentAt: NIODeadline, failure: String?) {
    let (key, now) = (Key(client: client, api: api), reporter.world.now)
    guard isRequired else { return }
    let earlier = failures.removeValue(forKey: key).flatMap { sentAt - $0.upperBound < Self.longestBackoff ? $0 : nil }
    let since = min(earlier?.lowerBound ?? sentAt, sentAt)
    reporter.require(
      now - since <= Self.longestPause, "clients go on while a quorum is sound",
      "\(client) was held up for \((now - since).milliseconds) ms: \(failure ?? api.name)")
    if failure != nil { failures[key] = since...now }
  }
}
