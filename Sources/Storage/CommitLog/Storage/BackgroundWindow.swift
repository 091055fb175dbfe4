import NIOCore

/// Decides how much background I/O may be under way: reads that miss the page cache, and the writes of merges and
/// copies. A value without I/O.
///
/// A volume serves its operations in turn, so a sync waits for all that was issued before it. The window therefore
/// holds only what the volume completes within ``targetLatency``, and opens once during each sync. That keeps an idle
/// volume busy. Under load, syncs carry more bytes and take longer, so the share of the background falls by itself.
struct BackgroundWindow {
  /// Network volumes count up to this much as one operation.
  static let operationBytes = 256 << 10
  /// A small operation counts as this much, because volumes limit the number of operations too.
  static let leastCostBytes = 64 << 10
  /// This keeps the fastest disks busy.
  static let largestBytes = 16 << 20
  /// Amazon's gp3 takes 2 ms for one large operation. A leader hands over if its syncs are 5 ms slower than the others'.
  static let targetLatency = TimeAmount.milliseconds(3)
  /// The window opens at least this often, which leaves the background 5 MB/s of a saturated volume.
  static let longestWait = TimeAmount.milliseconds(50)
  /// One read or write yields for at most this long, because it holds one of few threads.
  static let longestYield = TimeAmount.seconds(1)
  /// After this time without a sync, there is no producer to protect.
  static let idleTime = TimeAmount.seconds(10)
  /// Volumes allow short bursts, in which every operation is quick. The window must not grow much during one.
  private static let growthBytes = 4 << 10

  /// Work that is late competes with producers, as does all other background I/O meanwhile.
  var overdue: Set<BackgroundWork> = []
  private(set) var bytes = operationBytes
  private var inFlightBytes = 0
  private var bytesDuringSync = 0
  private var syncCount = 0
  private var lastSync: NIODeadline?
  /// Whether the window has held something back. One that is never full would grow without evidence.
  private var wasFull = false

  static func cost(ofBytes count: Int) -> Int { max(count, leastCostBytes) }

  func yields(at now: NIODeadline) -> Bool {
    overdue.isEmpty && (syncCount > 0 || lastSync.map { now - $0 < Self.idleTime } == true)
  }

  mutating func beginSync() {
    if syncCount == 0 { bytesDuringSync = 0 }
    syncCount += 1
  }

  mutating func endSync(at now: NIODeadline) {
    syncCount -= 1
    lastSync = now
  }

  /// Returns how many of the operations may start now. Report their end with ``finish(cost:after:)``.
  ///
  /// - Parameter began: when the first operation of the same read or write was asked for.
  mutating func admit(
    _ costs: some Sequence<Int>, began: NIODeadline, waitingSince: NIODeadline, now: NIODeadline
  ) -> Int {
    let yields = yields(at: now) && now - began < Self.longestYield
    let hasWaited = now - waitingSince >= Self.longestWait
    if hasWaited || !yields || syncCount == 0 { bytesDuringSync = 0 }
    var used = hasWaited ? 0 : max(inFlightBytes, bytesDuringSync)
    var count = 0
    for cost in costs {
      guard used == 0 || used + cost <= (yields ? bytes : Self.largestBytes) else {
        wasFull = yields
        break
      }
      used += cost
      inFlightBytes += cost
      bytesDuringSync += cost
      count += 1
    }
    return count
  }

  mutating func finish(cost: Int, after latency: TimeAmount) {
    inFlightBytes -= cost
    if latency > Self.targetLatency {
      bytes = max(bytes / 2, Self.operationBytes)
    } else if wasFull {
      bytes = min(bytes + Self.growthBytes, Self.largestBytes)
    }
    wasFull = false
  }
}

/// Work beside the producers' that has a deadline.
package enum BackgroundWork: Sendable {
  case merging
  case archiving
  /// Merges and uploads must make room before the disk is full.
  case freeingSpace
}
