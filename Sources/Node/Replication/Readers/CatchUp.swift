import LogFormat
import NIOCore
import ReplicatedState

/// Whether a node gets what its leader commits. How far the leader was it learns from the answers to reads; that the rest does not come
/// shows with time.
struct CatchUp: Hashable, Sendable {
  /// Without any progress: longer than an election, a slow disk's sync and a leader's pause before it tries again.
  static let timeout = TimeAmount.seconds(15)

  /// The highest commit index that the leader has reported.
  private var wanted = LogIndex(0)
  private var readable = LogIndex(0)
  private var movedAt: NIODeadline?

  mutating func leaderHad(_ index: LogIndex) { wanted = max(wanted, index) }

  /// - Returns: how many entries are missing, when none has come for too long.
  mutating func stalledEntries(readable now: LogIndex, at time: NIODeadline) -> UInt64? {
    if now != readable || now >= wanted || movedAt == nil {
      readable = now
      movedAt = time
    }
    guard now < wanted, let movedAt, time - movedAt >= Self.timeout else { return nil }
    return wanted.rawValue - now.rawValue
  }
}
