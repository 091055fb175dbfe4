import NIOCore
import TestSupport
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// A topic that is switched to compaction when it has many segments already.
@Suite struct CompactionBacklogTests {
  private static let segmentBytes = 16 << 10
  private static let time = Timestamp(milliseconds: 1_000_000)

  /// - Returns: how many times merges read the log, and the files that they leave.
  private func compact(segments: Int, keys: Int, forgets: Bool = false) throws -> (reads: Int, files: [MergedFile]) {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let log = try Log(
      directory: directory.path,
      configuration: Log.Configuration(maximumStoreBytes: Self.segmentBytes, maximumIndexBytes: 4096))
    var index: UInt64 = 0
    func commit(_ entries: [RecordBatch]) throws {
      try log.append(
        entries.map {
          index += 1
          return $0.stamped(index: LogIndex(index), term: Term(1), baseOffset: Offset(0), appendTime: Self.time)
        })
      try log.flush()
    }
    let (id, records) = (TopicID(high: 0, low: 1), 14 * segments)
    var settings = TopicSettings()
    try commit([RecordBatch(clusterVersion: .newest)])
    try commit([.topicChange(.create(id: id, name: "t", partitions: 1, settings: settings), timestamp: Self.time)])
    try commit(
      (0..<records).map { number in
        var builder = TopicBatch.Builder()
        builder.append(
          key: ByteBuffer(integer: number % keys), value: ByteBuffer(repeating: 1, count: 1000), timestamp: Self.time)
        return RecordBatch(topics: [(PartitionNumber(1), builder.finish())], baseOffsets: [Offset(UInt64(number))])
      })
    settings.cleanup = .compact
    try commit([.topicChange(.alter(id: id, partitions: nil, settings: settings), timestamp: Self.time)])

    let keeper = FileKeeper(log)
    let limits = MergePlanner.Limits(retention: RetentionPolicy(), segmentBytes: UInt64(Self.segmentBytes))
    var (survey, read) = (LogSurvey(), 0)
    while true {
      if forgets { keeper.forgetKeys() }
      _ = try keeper.keep(log.derivedState) { read += $0 }
      if let verdict = log.derivedState.manifest.pending?.verdict(on: [keeper.report], quorum: 1, waitsForAll: false) {
        try #require(verdict != .abandon, "\(keeper.report)")
        try commit([.mergeChange(verdict, timestamp: Self.time)])
        continue
      }
      try survey.update(log, log.derivedState, end: log.flushedEnd, ages: Ages(at: Self.time))
      let entries = MergePlanner(survey, limits, now: Self.time).plan.entries
      if entries.isEmpty { return (read / (segments * Self.segmentBytes), log.derivedState.manifest.files) }
      try commit(entries)
    }
  }

  @Test(arguments: [100, Int.max])
  func `Ten times the backlog is read no more often`(keys: Int) throws {
    for segments in [16, 160] { #expect(try compact(segments: segments, keys: keys).reads <= 4, "\(segments)") }
  }

  @Test func `A replica that has forgotten the keys reads more, and makes the same files`() throws {
    let (kept, forgotten) = try (compact(segments: 64, keys: 500), compact(segments: 64, keys: 500, forgets: true))
    #expect(!kept.files.isEmpty && kept.files == forgotten.files && kept.reads < forgotten.reads)
  }
}
