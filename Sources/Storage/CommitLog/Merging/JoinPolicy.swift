import LogFormat
import ReplicatedState

/// Chooses the files that are merged only to save memory. A value without I/O.
///
/// Each merge of segments adds a run for every partition that was written to. Merging several such files together leaves
/// one run for each partition, in files that have fewer partitions each.
struct JoinPolicy {
  /// Runs become old enough to be joined without any change of the log, and producers may be waiting for that.
  static let longestPause = Duration.seconds(60)
  /// Files are written again only if a third of their runs go.
  private static let leastGainShare = 3
  /// A longer run costs little for its records, and the writer would soon end it anyway.
  private static let largestRunBytes: UInt64 = 1 << 20

  /// The most that one merge may write.
  var maximumBytes: UInt64
  var now: Timestamp

  /// Returns the oldest files that are worth joining, or none.
  func filesToJoin(among files: [LogSurvey.File]) -> [MergedFile] {
    let dated = files.compactMap { file in times(of: file).map { (survey: file, times: $0) } }
    let classes = Dictionary(grouping: dated, by: \.survey.file.retentionClass.rawValue)
    for (_, members) in classes.sorted(by: { $0.key < $1.key }) {
      var rest = members.sorted { $0.times.lowerBound < $1.times.lowerBound }[...]
      while let first = rest.popFirst() {
        var group = [first.survey]
        var bytes = first.survey.file.bytes
        while let next = rest.first, bytes + next.survey.file.bytes <= maximumBytes,
          MergedFileWriter.fitsOneRun(from: first.times.lowerBound, to: next.times.upperBound, now: now)
        {
          group.append(rest.removeFirst().survey)
          bytes += next.survey.file.bytes
        }
        if group.count > 1, isWorthJoining(group) { return group.map(\.file) }
      }
    }
    return []
  }

  private func times(of file: LogSurvey.File) -> ClosedRange<Timestamp>? {
    file.runs.reduce(nil) { all, run in
      min(
        run.times.lowerBound, all?.lowerBound ?? .distantFuture)...max(
          run.times.upperBound, all?.upperBound ?? .distantPast)
    }
  }

  /// It counts only the runs that the writer is sure to join, or the same files would be merged again and again.
  private func isWorthJoining(_ files: [LogSurvey.File]) -> Bool {
    var ends: [PartitionNumber: Offset] = [:]
    var joined = 0
    for file in files {
      for run in file.runs where !run.isClean && run.bytes < Self.largestRunBytes {
        if ends.updateValue(run.offsets.upperBound, forKey: run.partition) == run.offsets.lowerBound { joined += 1 }
      }
    }
    // The end of each new file may cut a run in two.
    return (joined - files.count) * Self.leastGainShare >= files.reduce(0) { $0 + $1.directory.count }
  }
}
