import CommitLog
import CoreMetrics
import NIOCore
import Synchronization

/// Keeps a merge from taking what producers need: the disk's time, and the last of its space.
struct MergePace {
  /// A merge looks at the free space and pauses after reading this much.
  private static let leastStepBytes = 128 << 10
  /// While space is ample, it takes larger steps, because each pause costs as much as copying half a megabyte.
  private static let stepsPerSecond = 128
  /// On a nearly full disk a merge may take all but this share, which is half of what the plan leaves free.
  private static let leastFreeShare: UInt64 = 16
  /// A merge may lag this far behind its required rate before it stops yielding to producers.
  private static let toleratedLag = Duration.seconds(2)
  private static let counter = Counter(label: "proglog_merge_read_bytes_total")

  private let files: NodeFiles
  private let bytesPerSecond: Int
  private let requiredBytesPerSecond: Double
  private let start: NIODeadline
  private var stepStart: NIODeadline
  private var (total, inStep) = (0, 0)
  private var stepBytes = leastStepBytes
  /// The merge stops below this; nil before the first step.
  private var leastFreeBytes: UInt64?

  init(_ files: NodeFiles, bytesPerSecond: Int, required: Double) {
    self.files = files
    self.bytesPerSecond = bytesPerSecond
    requiredBytesPerSecond = required
    start = files.now
    stepStart = start
  }

  /// Takes back what ``read(_:)`` has told the node about this work.
  func end() {
    guard total > 0 else { return }
    files.log.note(.merging, isOverdue: false)
    files.activity.withLock { $0 = "" }
  }

  mutating func read(_ bytes: Int) throws {
    inStep += bytes
    guard inStep >= stepBytes else { return }
    total += inStep
    Self.counter.increment(by: inStep)
    files.activity.withLock { [total] in $0 = "merging: \(total >> 20) MiB read" }
    try files.makeSpace(for: 0)
    let space = files.space
    let free = space.freeBytes
    let least = leastFreeBytes ?? min(DiskSpace.leastFreeBytes, free / Self.leastFreeShare)
    leastFreeBytes = least
    guard free >= least else { throw LogError.noSpace(file: files.log.path) }
    stepBytes = max(
      Self.leastStepBytes,
      space.pressure == .ample ? min(bytesPerSecond, MergeRate.leastBytesPerSecond) / Self.stepsPerSecond : 0)
    // With tiering every byte is merged, and a disk that fills would stop producers altogether.
    let isBehind = files.tierPolicy?.isBehind(segmentCount: files.log.segmentCount, space: space) == true
    let expected = requiredBytesPerSecond * ((Duration(files.now - start) - Self.toleratedLag) / .seconds(1))
    files.log.note(.merging, isOverdue: isBehind || space.pressure != .ample || Double(total) < expected)
    guard files.pause(until: stepStart + TimeAmount(.seconds(isBehind ? 0 : inStep) / bytesPerSecond)) else {
      throw CancellationError()
    }
    (stepStart, inStep) = (files.now, 0)
  }
}
