import CommitLog
import LogFormat
import NIOCore
import ReplicatedState

/// Stored files of 1,000 MiB, of which only the directories exist. Each has a run for every partition.
struct MadeUpFiles {
  private static let fileBytes: UInt64 = 1000 << 20
  private static let offsetsInRun: UInt64 = 1000
  private static let blocksInRun: UInt32 = 16
  /// With 1,000 partitions they fill an index. A merge for each file would take hours to apply.
  private static let filesInMerge = 131

  let count: Int
  let partitions: Int

  /// The last merge replaces the segments. The log is closed afterwards.
  ///
  /// - Parameter made: is given each file and its directory.
  func add(to log: Log, in folderName: String, made: (MergedFile, ByteBuffer) throws -> Void) throws {
    func append(_ entry: RecordBatch) throws {
      let end = log.acceptedEnd
      try log.append([
        entry.stamped(index: end.nextIndex, term: end.lastTerm, baseOffset: end.nextOffset, appendTime: .now)
      ])
    }
    let topics = log.derivedState.topics
    let numbers = topics.partitions.map(\.number)
    let all = TopicBatch(covering: Offset(0)..<Offset(UInt64(count) * Self.offsetsInRun))
    try append(RecordBatch(topics: numbers.map { ($0, all) }, isCopied: true))
    let folder = RemoteFolder(url: "s3://made-up", name: folderName)
    for first in stride(from: 0, to: count, by: Self.filesInMerge) {
      let end = min(first + Self.filesInMerge, count)
      if end == count { try append(.mergeChange(.endSegment, timestamp: .now)) }
      let point = log.acceptedEnd.nextIndex
      let directories = try (first..<end).map { number in
        let (file, tail) = file(number, at: point, numbers)
        try made(file, tail)
        return try FileDirectory(file, tail: tail)
      }
      try log.merged.index(directories)
      let now = Timestamp.now
      let job = MergeJob(
        entries: topics.neededFrom..<(end == count ? point : topics.neededFrom), appendTimes: now...now, now: now,
        fileBytes: Self.fileBytes, maximumKeys: 1)
      let files = directories.map(\.file)
      for change in [MergeChange.begin(job), .finish(point: point, files), .stored(folder, files)] {
        try append(.mergeChange(change, timestamp: now))
      }
      try log.flush()
    }
    try log.close()
  }

  /// By docs/internals/formats.md.
  private func file(_ number: Int, at point: LogIndex, _ numbers: [PartitionNumber]) -> (MergedFile, tail: ByteBuffer) {
    let start = UInt64(number) * Self.offsetsInRun
    let time = Timestamp.now.advanced(by: .seconds(number - count)).microseconds
    let runBytes = Self.fileBytes / UInt64(partitions)
    var tail = ByteBuffer()
    var position: UInt64 = 0
    for partition in numbers {
      tail.writeMultipleIntegers(
        partition.rawValue, start, start + Self.offsetsInRun, time, time, runBytes, start, UInt64.max, position,
        Self.blocksInRun, UInt32(0), endianness: .little)
      position += runBytes + 16 * UInt64(Self.blocksInRun)
    }
    tail.writeMultipleIntegers(UInt32(partitions), UInt32(0), UInt32(0x01_47_4C_50), endianness: .little)
    let file = MergedFile(
      point: point, number: UInt32(number % Self.filesInMerge), retentionClass: .cluster,
      bytes: position + UInt64(tail.readableBytes), checksum: CRC32C.checksum(of: tail))
    return (file, tail)
  }
}
