import CommitLog
import LogFormat
import NIOCore
import ReplicatedState

/// The runs that merges copy as they are, because removing records from them has needed too much space. A value without I/O.
///
/// Only these runs wait, so the later records of their partitions are still compacted. They are tried again when the spare
/// space has doubled, and from time to time, because newer records may have replaced enough of theirs.
struct GrowingRuns: Sendable {
  /// In intervals. An attempt writes all the spare space, so the wait doubles, up to an hour by default.
  private static let shortestWait = 10
  private static let longestWait = 360

  private struct Wait {
    var offsets = OffsetSet()
    var spareBytes: UInt64
    var intervals: Int
    var until: NIODeadline
  }

  private let interval: Duration
  private var waits: [PartitionNumber: Wait] = [:]

  init(interval: Duration) { self.interval = interval }

  /// A merge of these offsets has not fitted into so many spare bytes.
  mutating func note(_ runs: [PartitionNumber: OffsetSet], spareBytes: UInt64, at now: NIODeadline) {
    for (number, offsets) in runs {
      var wait = Wait(spareBytes: spareBytes, intervals: Self.shortestWait, until: now)
      if let earlier = waits[number], earlier.until > now {
        wait.offsets = earlier.offsets
        wait.intervals = earlier.intervals
      } else if let earlier = waits[number] {
        wait.intervals = min(2 * earlier.intervals, Self.longestWait)
      }
      wait.offsets = wait.offsets.union(offsets)
      wait.until = now + TimeAmount(interval * wait.intervals)
      waits[number] = wait
    }
  }

  /// - Parameter limits: must have their spare bytes already.
  mutating func restrict(_ limits: inout MergePlanner.Limits, at now: NIODeadline) {
    waits = waits.filter { [interval] in Duration(now - $0.value.until) < interval * Self.longestWait }
    let spareBytes = limits.spareBytes
    limits.growingRuns = waits.filter { $0.value.until > now && spareBytes / 2 <= $0.value.spareBytes }
      .mapValues(\.offsets)
  }
}
