import NIOCore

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
  private let isFixed: Bool
  private var sample: (bytes: UInt64, time: NIODeadline)?

  init(fixed: Int?) { (bytesPerSecond, isFixed) = (fixed ?? Self.leastBytesPerSecond, fixed != nil) }

  /// - Parameter appendedBytes: all that the log has taken so far.
  mutating func observe(appendedBytes: UInt64, at now: NIODeadline) {
    guard !isFixed else { return }
    if let sample {
      guard now - sample.time >= Self.window else { return }
      let appended = Double(appendedBytes - sample.bytes) / (Duration(now - sample.time) / .seconds(1))
      bytesPerSecond = max(Self.leastBytesPerSecond, Int(appended * Self.readsPerByte))
    }
    sample = (appendedBytes, now)
  }
}
