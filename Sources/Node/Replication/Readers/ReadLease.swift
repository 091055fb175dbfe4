import DequeModule
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Whether this node knows enough of the log to serve reads.
///
/// Any topic may have been erased, and any right withdrawn, since the leader last confirmed this node's log. The maximum staleness
/// bounds that time.
///
/// Compacted topics need more. A node that was paused or cut off may have a value whose tombstone has expired on the others. Its reader would go on at another
/// node, and keep the deleted key. Only the leader can tell a node that it has missed nothing, so the node asks before such a read.
/// One answer serves for ``TopicSettings/readLeaseMilliseconds``, and tombstones stay that much longer.
struct ReadLease: Hashable, Sendable {
  /// The longest pause between two questions to the leader. Their answers also tell a node that it is behind.
  private static let renewalInterval = TimeAmount.seconds(5)

  /// With an answer for each second, this follows a node that is over an hour behind.
  private static let maximumAwaited = 4096

  private struct Answer: Hashable {
    let index: LogIndex
    let asked: NIODeadline
  }

  /// The leader's answers whose entries have not come yet. They count even if their requests have given up.
  private var awaited: Deque<Answer> = []
  /// When this node first knew of a cluster.
  private var neededSince: NIODeadline?
  /// This node has every entry that was committed before this time.
  private var confirmedAsOf: NIODeadline?

  /// - Parameter asked: when the question was sent. The answer may have waited through a pause.
  mutating func confirm(asOf asked: NIODeadline) { confirmedAsOf = max(asked, confirmedAsOf ?? asked) }

  mutating func leaderHad(_ index: LogIndex, asked: NIODeadline) {
    guard awaited.count < Self.maximumAwaited, awaited.last.map({ asked - $0.asked >= .seconds(1) }) ?? true else {
      return
    }
    awaited.append(Answer(index: index, asked: asked))
  }

  mutating func reached(_ readable: LogIndex) {
    while let first = awaited.first, first.index <= readable { confirm(asOf: awaited.removeFirst().asked) }
  }

  mutating func begin(at now: NIODeadline) { neededSince = neededSince ?? now }

  func needsRenewal(at now: NIODeadline, maximumStaleness: TimeAmount?) -> Bool {
    guard let age = confirmedAsOf.map({ now - $0 }) else { return true }
    return age >= Self.renewalInterval || maximumStaleness.map { age * 4 >= $0 } == true
  }

  func freshness(at now: NIODeadline, maximumStaleness: TimeAmount) -> Freshness {
    guard now - (confirmedAsOf ?? neededSince ?? now) <= maximumStaleness else { return .stale }
    return confirmedAsOf == nil ? .starting : .fresh
  }

  func coversRead(of settings: TopicSettings, arrivedAt arrival: NIODeadline) -> Bool {
    guard settings.needsKeys else { return true }
    return confirmedAsOf.map { arrival <= $0 + .milliseconds(Int64(settings.readLeaseMilliseconds)) } ?? false
  }
}
