import NIOCore
import ReplicatedState

/// The bytes a second that a node reads to merge or fetch files. Unless it is set, it follows the producers, so that no backlog
/// builds up. A value without I/O.
struct MergeRate {
  /// Keeps up with 32 MiB/s, and leaves most of a disk's time to syncs.
  static let leastBytesPerSecond = 128 << 20
  /// A merge reads a segment twice. As much again is for files that are written again, and to catch up.
  private static let readsPerByte = 4.0
  /// Producers' bursts are averaged over at least this.
  private static let window = TimeAmount.seconds(5)

  private(set) var bytesPerSecond: Int
  /// Merges that must keep up with the producers read at least this much.
  private var keepingUpBytesPerSecond = 0.0
  private let isFixed: Bool
  private var sample: (bytes: UInt64, time: NIODeadline)?

  init(fixed: Int?) { (bytesPerSecond, isFixed) = (fixed ?? Self.leastBytesPerSecond, fixed != nil) }

  /// - Parameter appendedBytes: all that the log has taken so far.
  mutating func observe(appendedBytes: UInt64, at now: NIODeadline) {
    if let sample {
      guard now - sample.time >= Self.window else { return }
      let appended = Double(appendedBytes - sample.bytes) / (Duration(now - sample.time) / .seconds(1))
      keepingUpBytesPerSecond = appended * Self.readsPerByte
      if !isFixed { bytesPerSecond = max(Self.leastBytesPerSecond, Int(keepingUpBytesPerSecond)) }
    }
    sample = (appendedBytes, now)
  }

  /// The bytes a second below which a merge is overdue. Sorting has no deadline of its own, but a sweep may be waiting.
  ///
  /// - Parameter sweep: the rate that erasure needs.
  func required(for job: MergeJob, isTiered: Bool, sweep: Double) -> Double {
    let mustKeepUp = isTiered || !job.onlyMovesSegments
    return min(max(mustKeepUp ? keepingUpBytesPerSecond : 0, sweep), Double(bytesPerSecond))
  }
}
