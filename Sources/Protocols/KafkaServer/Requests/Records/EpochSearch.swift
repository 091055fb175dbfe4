import LogFormat
import ReplicaInterface

/// Finds where a leader epoch ends in a partition: at the first batch of a later epoch, or else at the partition's end. A value: the shell reads.
///
/// Consumers ask after every election, when the answer is near the end and in memory. So the steps go back from there and double, until they
/// halve what is left. The result is only ever the start of a batch that was seen to be later, for one that is too low would make consumers
/// read records again.
struct EpochSearch {
  struct Batch {
    var offsets: Range<Offset>
    var epoch: Int32
  }

  private let epoch: Int32
  private let start: Offset
  /// The offsets whose epoch is not known yet.
  private var open: Range<UInt64>
  private var stride: UInt64 = 1
  /// The result, once there is no ``next``.
  private(set) var end: Offset

  init(epoch: Int32, in extent: LogExtent) {
    (self.epoch, start, end) = (epoch, extent.start, extent.end)
    open = extent.start.rawValue..<extent.end.rawValue
  }

  /// The offset to read.
  var next: Offset? {
    open.isEmpty ? nil : Offset(open.upperBound - min(stride, (open.upperBound - open.lowerBound + 1) / 2))
  }

  /// - Parameter batch: the one that holds ``next``, or the first behind it where compaction has left a gap; nil: there is none.
  mutating func take(_ batch: Batch?) {
    guard let read = next?.rawValue else { return }
    if stride <= UInt64.max / 2 { stride *= 2 }
    guard let batch else { return open = open.lowerBound..<read }
    if batch.epoch > epoch {
      end = min(end, max(start, batch.offsets.lowerBound))
      open = open.lowerBound..<max(open.lowerBound, min(read, batch.offsets.lowerBound.rawValue))
    } else {
      open = min(open.upperBound, max(read + 1, batch.offsets.upperBound.rawValue))..<open.upperBound
    }
  }
}
