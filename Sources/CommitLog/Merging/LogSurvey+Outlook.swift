package import LogFormat
import ReplicatedState

/// The survey's estimate of the age of the record at one offset, and of how near retention is to it.
package struct RecordOutlook: Equatable, Sendable {
  /// The append times of the run that holds the record.
  package var appended: ClosedRange<Timestamp>
  /// The age from which it may be deleted; nil: none.
  package var maximumAge: Duration?
  /// The share of a limit in bytes that it and the later records take. From 1 on it may be deleted; 0 without such a limit.
  package var sizeRatio: Double

  package init(appended: ClosedRange<Timestamp>, maximumAge: Duration? = nil, sizeRatio: Double = 0) {
    (self.appended, self.maximumAge, self.sizeRatio) = (appended, maximumAge, sizeRatio)
  }
}

extension LogSurvey {
  /// Offsets behind all that the survey has are left out. It takes time for each run of each partition.
  package func outlooks(
    of wanted: [PartitionNumber: Set<Offset>], by cluster: RetentionPolicy, now: Timestamp
  ) -> [PartitionNumber: [Offset: RecordOutlook]] {
    guard !wanted.isEmpty else { return [:] }
    let sharedBytes = cluster.maximumBytes == nil ? [:] : sharedBytesFromEachEnd
    var outlooks: [PartitionNumber: [Offset: RecordOutlook]] = [:]
    for (number, history) in PartitionHistories(self) {
      guard let offsets = wanted[number] else { continue }
      let age = history.expiry(by: cluster, now: now).map {
        Duration.microseconds(now.microseconds) - .microseconds($0.microseconds)
      }
      for offset in offsets {
        let index = history.runs.sortedIndex { $0.run.offsets.upperBound <= offset }
        guard index < history.runs.count else { continue }
        let (run, source) = history.runs[index]
        let own = history.runs[(index + 1)...].reduce(run.suffix(from: offset)?.bytes ?? 0) { $0 + $1.run.bytes }
        var ratio = history.settings.keptBytes.map { Double(own) / Double(max($0, 1)) } ?? 0
        if history.settings.followsCluster, let limit = cluster.maximumBytes {
          // The segment that is being written is never deleted for its size, so the other records in it push nothing out yet.
          let shared = source == .tail ? own : sharedBytes[Self.end(of: run, in: source)] ?? own
          ratio = Double(shared) / Double(max(limit, 1))
        }
        outlooks[number, default: [:]][offset] = RecordOutlook(
          appended: history.retentionTimes(of: run), maximumAge: age, sizeRatio: ratio)
      }
    }
    return outlooks
  }

  /// A span counts at its start, where it can only make a limit delete too little for now, and never too much.
  private static func end(of run: Run, in source: PartitionHistory.Source) -> Timestamp {
    source == .span ? run.times.lowerBound : run.times.upperBound
  }

  /// For each time at which runs end, the size of those and all later runs. Only the partitions that share the
  /// cluster's size limit count.
  var sharedBytesFromEachEnd: [Timestamp: UInt64] {
    var bytesByEnd: [Timestamp: UInt64] = [:]
    for (_, history) in PartitionHistories(self) where history.settings.followsCluster {
      for (run, source) in history.runs { bytesByEnd[Self.end(of: run, in: source), default: 0] += run.bytes }
    }
    var sum: UInt64 = 0
    for (end, bytes) in bytesByEnd.sorted(by: { $0.key > $1.key }) {
      sum += bytes
      bytesByEnd[end] = sum
    }
    return bytesByEnd
  }
}
