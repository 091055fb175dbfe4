import LogFormat
import NIOCore
import Raft
import ReplicatedState

/// The followers that take entries, but so slowly that no consumer should be sent to them. A value.
///
/// A follower whose disk crawls answers every heartbeat and is never far behind in entries, so its lag is measured in time.
struct FollowerLag {
  /// A follower has to keep up for so many election timeouts, or one that is always a little too slow would get consumers in between.
  private static let recoveryTimeouts: Int64 = 5

  /// Every follower should have this entry an election timeout after that time.
  private var mark: (committed: LogIndex, time: NIODeadline)?
  private var recoveries: [String: NIODeadline] = [:]

  /// The names of the members.
  var lagging: Set<String> { Set(recoveries.keys) }

  /// - Parameter matches: by name, the last entry that each follower has flushed; only followers that answer.
  mutating func observe(
    _ matches: [String: LogIndex], committed: LogIndex, at now: NIODeadline, electionTimeout: TimeAmount
  ) {
    recoveries = recoveries.filter { $0.value > now }
    if let mark {
      guard now - mark.time >= electionTimeout else { return }
      for (name, match) in matches where match < mark.committed {
        recoveries[name] = now + electionTimeout * Self.recoveryTimeouts
      }
    }
    mark = (committed, now)
  }

  mutating func observe(_ status: Raft.Status, at now: NIODeadline, electionTimeout: TimeAmount) {
    // A follower that lags is probed most of the time, and each late acknowledgement ends that for a moment. So probed ones count too.
    let matches = status.followers.filter(\.isActive).map { ($0.peer.id.name, $0.match) }
    observe(Dictionary(matches) { $1 }, committed: status.commitIndex, at: now, electionTimeout: electionTimeout)
  }
}
