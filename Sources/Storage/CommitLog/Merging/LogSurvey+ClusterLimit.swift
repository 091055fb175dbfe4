import LogFormat
import ReplicatedState

/// The cluster's limit in bytes removes the records before one time, from all partitions that share it. That is the latest
/// time from which the limit is certainly reached: a run counts as if all its records were as old as its first.
extension LogSurvey {
  /// The starts of the partitions in which a run reaches across that time.
  struct Cut: Sendable {
    var time: Timestamp
    var starts: [PartitionNumber: Offset] = [:]
  }

  /// For each time at which runs begin, the size of those and all later runs.
  var sharedBytesFromEachStart: [Timestamp: UInt64] {
    var bytesByStart: [Timestamp: UInt64] = [:]
    for (_, history) in PartitionHistories(self) where history.settings.followsCluster {
      for (run, _) in history.runs where run.bytes > 0 { bytesByStart[run.times.lowerBound, default: 0] += run.bytes }
    }
    var sum: UInt64 = 0
    for (start, bytes) in bytesByStart.sorted(by: { $0.key > $1.key }) {
      sum += bytes
      bytesByStart[start] = sum
    }
    return bytesByStart
  }

  /// Returns nil if the records do not reach the limit.
  func timeOfCut(limit: UInt64) -> Timestamp? { sharedBytesFromEachStart.filter { $0.value >= limit }.keys.max() }

  /// Without these starts, old records of a slow partition would outlast younger ones of a busy partition.
  mutating func findStartsByClusterSize(limit: UInt64?, in log: Log) {
    guard let time = limit.flatMap(timeOfCut) else { return cut = nil }
    guard cut?.time != time else { return }
    var found = Cut(time: time)
    for (number, history) in PartitionHistories(self) where history.settings.followsCluster && history.isWhole {
      guard case (let run, .file(let index))? = history.run(across: time), !files[index].isStored else { continue }
      // Damage is noted by the read, and repaired elsewhere.
      found.starts[number] = try? firstOffset(from: time, in: run, log)
    }
    cut = found
  }

  private func firstOffset(from time: Timestamp, in run: Run, _ log: Log) throws(LogError) -> Offset? {
    let catalog = log.merged.catalog
    guard let located = catalog.locations(of: run.partition, from: run.offsets.lowerBound).first.map({ catalog[$0] }),
      located.stored.run.offsets.upperBound == run.offsets.upperBound
    else { return nil }
    return try log.merged.reading(located.file) { (reader) throws(LogError) in
      try reader.firstOffset(of: located.stored) { ages.date(of: $0) >= time }
    }
  }
}
