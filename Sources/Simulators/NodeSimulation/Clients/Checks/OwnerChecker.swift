import Broker
import GroupProtocols
import NIOCore

/// Checks the partitions that the running members of one group believe they own, from moment to moment.
final class OwnerChecker {
  /// One member's view. Its timeouts count from when it sent a request, so they pass no later than the coordinator's.
  final class Claim {
    let name: String
    var topics: [WorkloadTopic]
    fileprivate(set) var partitions: [PartitionKey] = []
    /// False while it is joining, or has partitions to give up.
    fileprivate var isSettled = false
    fileprivate var sessionEnd = NIODeadline.distantPast
    fileprivate var rebalanceEnd = NIODeadline.distantPast
    /// When it sent the newest heartbeat that was answered.
    fileprivate(set) var heardAt = NIODeadline.distantPast

    fileprivate init(name: String, topics: [WorkloadTopic]) { (self.name, self.topics) = (name, topics) }
  }

  static let sessionTimeout = NodeSettings.groupTiming.sessionTimeout
  static let rebalanceTimeout = TimeAmount.milliseconds(800)

  private let reporter: CheckReporter
  /// The claims of the running members.
  private(set) var claims: [Claim] = []
  /// When a member last came back from a silence as long as its session.
  private var lastLapse = NIODeadline.distantPast
  /// Members stay for as long as it is set, also after the other clients have finished.
  var isWatched = false

  init(_ reporter: CheckReporter) { self.reporter = reporter }

  private var now: NIODeadline { reporter.world.now }

  func add(_ name: String, topics: [WorkloadTopic]) -> Claim {
    claims.append(Claim(name: name, topics: topics))
    return claims[claims.count - 1]
  }

  func remove(_ claim: Claim) { claims.removeAll { $0 === claim } }

  /// The member no longer reads these partitions.
  func release(_ partitions: [PartitionKey], of claim: Claim) {
    claim.partitions.removeAll(where: partitions.contains)
    claim.isSettled = false
  }

  /// The coordinator has answered a request that the member sent at `sentAt`.
  ///
  /// - Parameter isSettled: false: the member is to give up partitions, or has yet to take some.
  func confirm(_ claim: Claim, owning partitions: [PartitionKey], isSettled: Bool = true, sentAt: NIODeadline) {
    if now >= claim.sessionEnd { lastLapse = now }
    (claim.partitions, claim.isSettled, claim.heardAt) = (partitions, isSettled, sentAt)
    claim.sessionEnd = sentAt + Self.sessionTimeout
    if isSettled { claim.rebalanceEnd = sentAt + Self.rebalanceTimeout }
    guard isInForce(claim) else { return }
    for other in claims where other !== claim {
      guard let shared = partitions.first(where: other.partitions.contains) else { continue }
      reporter.require(!isInForce(other), "a partition has one owner", "\(claim.name) and \(other.name) own \(shared)")
      reporter.world.cover("a partition is taken from a member whose time is over")
    }
  }

  private func isInForce(_ claim: Claim) -> Bool { now < min(claim.sessionEnd, claim.rebalanceEnd) }

  /// Whether the coordinator may have removed a member for its silence since then.
  func mayHaveExpiredMember(since time: NIODeadline) -> Bool {
    lastLapse >= time || claims.contains { now >= $0.sessionEnd }
  }

  /// Why the members do not agree yet; nil: each partition of their topics has one owner.
  func disagreement(over partitions: [PartitionKey]) -> String? {
    for claim in claims {
      guard claim.isSettled, isInForce(claim) else { return "\(claim.name) has not settled" }
      if let extra = claim.partitions.first(where: { !claim.topics.contains(where: $0.belongs) }) {
        return "\(claim.name) owns \(extra) without a subscription"
      }
    }
    let wanted = partitions.filter { key in claims.contains { $0.topics.contains(where: key.belongs) } }
    return wanted.first { key in !claims.contains { $0.partitions.contains(key) } }.map { "nobody owns \($0)" }
  }
}
