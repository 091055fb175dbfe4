package import LogFormat
import ReplicatedState

extension LogSurvey {
  /// The bytes that each partition has in segments and merged files. What lies wholly before a partition's start only waits to be removed,
  /// and does not count.
  package var partitionBytes: [PartitionNumber: UInt64] {
    var bytes: [PartitionNumber: UInt64] = [:]
    func add(_ run: Run) {
      let start = run.partition == .log ? state.topics.logStart : state.topics.partition(run.partition)?.startOffset
      if let start, run.offsets.upperBound > start { bytes[run.partition, default: 0] += run.bytes }
    }
    for file in files { for run in file.runs { add(run) } }
    for span in spans.values.joined() { add(span.run) }
    for segment in segments { for share in segment.shares { add(segment.run(of: share)) } }
    return bytes
  }
}
