import NIOCore
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState
@testable import Replication

struct FailedMergesTests {
  private static let files = (0..<4).map {
    MergedFile(point: LogIndex(1), number: $0, retentionClass: .cluster, bytes: 1, checksum: 0)
  }
  private static let partition = PartitionNumber(1)
  private static let parts: [MergePart] = files.map { .file($0) } + [.compaction(partition), .segments]

  /// Each second, a planner takes all parts that it may. A merge with a broken part fails.
  @Test(arguments: parts.map { [$0] } + [Array(parts.prefix(3)), Array(parts.dropLast())])
  func `All parts but the broken ones are merged`(broken: [MergePart]) {
    var failures = FailedMerges(interval: .seconds(1))
    var left = Self.parts
    for second in 0..<60 as Range<Int64> {
      let now = NIODeadline.uptimeNanoseconds(0) + .seconds(second)
      var limits = MergePlanner.Limits(retention: RetentionPolicy(), segmentBytes: 1)
      failures.restrict(&limits, at: now)
      let wanted = left.filter { !limits.skipped.contains($0) }
      var files = Self.files.filter { wanted.contains(.file($0)) }
      if limits.takesOnePart { files = Array(files.prefix(1)) }
      let takesSegments = wanted.contains(.segments) && (files.isEmpty || !limits.takesOnePart)
      guard limits.spaceBytes > 0, takesSegments || !files.isEmpty else { continue }
      var taken = files.map { MergePart.file($0) }
      var job = MergeJob(
        entries: LogIndex(1)..<LogIndex(takesSegments ? 2 : 1), appendTimes: .distantPast ... .distantPast,
        files: files,
        now: .distantPast, fileBytes: 1, maximumKeys: 1)
      if takesSegments { taken.append(.segments) }
      if takesSegments, wanted.contains(.compaction(Self.partition)) {
        taken.append(.compaction(Self.partition))
        job.compactions[Self.partition] = .init(end: Offset(1), tombstoneEnd: Offset(0))
      }
      if taken.contains(where: broken.contains) {
        failures.note(job, stored: FileMap(), at: now)
      } else {
        left.removeAll(where: taken.contains)
      }
    }
    #expect(Set(left).subtracting([.compaction(Self.partition)]).isSubset(of: broken))
  }
}
