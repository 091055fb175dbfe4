import LogFormat
import ReplicatedState

/// A survey knows only the runs of a partition, and one run may be a whole segment. Where that is large beside the partition's limit in
/// bytes, the run is read to find a start within it.
extension LogSurvey {
  /// A partition may exceed its limit by a quarter, so that it is not read again after every few records.
  private static let surplusShare: UInt64 = 4
  /// The number of bytes that one survey may read. The rest waits for the next survey, which the new start offsets
  /// trigger.
  static let budgetBytes: UInt64 = 256 << 20
  private static let readBytes = 1 << 20

  func findStartsBySize(in log: Log) -> [PartitionNumber: Offset] {
    var (starts, read) = ([PartitionNumber: Offset](), UInt64(0))
    guard state.topics.topicsByName.contains(where: { $0.settings.keptBytes != nil }) else { return starts }
    for (number, history) in PartitionHistories(self) where read < Self.budgetBytes && history.isWhole {
      guard let limit = history.settings.keptBytes, let (run, later) = history.oldestRun(within: limit),
        run.bytes + later > limit + limit / Self.surplusShare, history.storedEnd ?? Offset(0) <= run.offsets.lowerBound
      else { continue }
      read += run.bytes
      // Damage is noted by the read, and repaired elsewhere.
      starts[number] = try? Self.start(in: run, keeping: limit - later, log)
    }
    return starts
  }

  /// The last batch from which the run has at least that many bytes.
  private static func start(in run: Run, keeping wanted: UInt64, _ log: Log) throws(LogError) -> Offset? {
    var (batches, next) = ([(offset: Offset, bytes: UInt64)](), run.offsets.lowerBound)
    while next < run.offsets.upperBound {
      let read = try log.read(run.partition, from: next, maximumBytes: readBytes)
      guard let last = read.last else { break }
      batches += read.prefix { $0.baseOffset < run.offsets.upperBound }.map { ($0.baseOffset, UInt64($0.byteCount)) }
      next = last.nextOffset
    }
    var kept: UInt64 = 0
    for (offset, bytes) in batches.reversed() {
      kept += bytes
      if kept >= wanted { return offset }
    }
    return nil
  }
}
