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
    let sharedBytes = cluster.maximumBytes == nil ? [:] : sharedBytesFromEachStart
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
          let shared = source == .tail ? own : sharedBytes[run.times.lowerBound] ?? own
          ratio = Double(shared) / Double(max(limit, 1))
        }
        outlooks[number, default: [:]][offset] = RecordOutlook(
          appended: history.retentionTimes(of: run), maximumAge: age, sizeRatio: ratio)
      }
    }
    return outlooks
  }
}
