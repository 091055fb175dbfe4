import CommitLog
import Glibc
import LogFormat
import NIOCore
import ReplicatedState

/// Reading one partition among many from the disk, before and after merging, beside a log that has no other. Batches have 1 KiB.
struct ColdReadBenchmark: Benchmark {
  static let name = "cold"
  private static let bytes = 520 << 20
  private static let rounds: UInt32 = 5
  private static let batch = {
    var builder = TopicBatch.Builder()
    for _ in 0..<7 { builder.append(key: nil, value: ByteBuffer(repeating: 7, count: 128), timestamp: .now) }
    return builder.finish()
  }()

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    var measurements: [Measurement] = []
    for topics in [100, 1000] {
      let log = try fill("\(environment.directory)/\(topics)", topics: topics, bytes: Self.bytes)
      let alone = try fill("\(environment.directory)/\(topics)-alone", topics: 1, bytes: Self.bytes / topics)
      measurements.append(
        Measurement("the index of \(topics) partitions", ours: try indexBytesPerRecord(log), unit: "bytes a record"))
      for isMerged in [false, true] {
        if isMerged { try merge(log) }
        let rates = try (1...Self.rounds).map {
          try (rate(of: PartitionNumber(17 * $0), in: log), rate(of: PartitionNumber(1), in: alone))
        }
        measurements.append(
          Measurement(
            "a cold topic among \(topics), \(isMerged ? "merged" : "in segments")", ours: rates.map(\.0), peer: "alone",
            values: rates.map(\.1),
            unit: "MB/s"))
      }
    }
    return measurements
  }

  private func append(_ entries: [RecordBatch], to log: Log) throws {
    for entry in entries {
      try log.append([
        entry.stamped(index: log.acceptedEnd.nextIndex, term: Term(1), baseOffset: Offset(0), appendTime: .now)
      ])
    }
    try log.flush()
  }

  private func fill(_ directory: String, topics: Int, bytes: Int) throws -> Log {
    let log = try Log(directory: directory, configuration: Log.Configuration(tailCacheBytes: 0))
    let creations = try (0..<UInt64(topics)).map {
      RecordBatch.topicChange(
        .create(id: TopicID(high: 0, low: $0), name: try TopicName("t\($0)"), partitions: 1, settings: TopicSettings()),
        timestamp: .now)
    }
    try append([RecordBatch(clusterVersion: .topics)] + creations, to: log)
    let batch = Self.batch
    let batches = (1...UInt32(topics)).map { (partition: PartitionNumber($0), batch: batch) }
    for turn in 0..<UInt64(bytes / topics / batch.byteCount) {
      try append(
        [RecordBatch(topics: batches, baseOffsets: batches.map { _ in Offset(turn * UInt64(batch.count)) })], to: log)
    }
    return log
  }

  /// Over the sealed segments, for the last one has its index in memory.
  private func indexBytesPerRecord(_ log: Log) throws -> Double {
    let disk = DiskFileSystem()
    let indexes = try disk.names(inDirectory: log.path).filter { $0.hasSuffix(".partitions") }
    let bytes = try indexes.reduce(0) { try $0 + disk.open("\(log.path)/\($1)", .reading).size() }
    let batches = indexes.count * log.configuration.maximumStoreBytes / Self.batch.byteCount
    return Double(bytes) / Double(batches * Int(Self.batch.count))
  }

  /// As a cluster of one does.
  private func merge(_ log: Log) throws {
    let (keeper, limits) = (
      FileKeeper(log),
      MergePlanner.Limits(retention: RetentionPolicy(), segmentBytes: UInt64(log.configuration.maximumStoreBytes))
    )
    var survey = LogSurvey()
    while true {
      _ = try keeper.keep(log.derivedState)
      try survey.update(log, log.derivedState, end: log.flushedEnd, ages: Ages(at: .now))
      let verdict = log.derivedState.manifest.pending?.verdict(on: [keeper.report], quorum: 1, waitsForAll: false)
      let entries =
        verdict.map { [.mergeChange($0, timestamp: .now)] } ?? MergePlanner(survey, limits, now: .now).plan.entries
      guard !entries.isEmpty, verdict != .abandon else { return }
      try append(entries, to: log)
    }
  }

  /// In MB/s, with the log's files out of the page cache.
  private func rate(of partition: PartitionNumber, in log: Log) throws -> Double {
    for name in try DiskFileSystem().names(inDirectory: log.path) {
      let descriptor = open("\(log.path)/\(name)", O_RDONLY | O_CLOEXEC)
      defer { close(descriptor) }
      let failure = posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED)
      guard failure == 0 else { throw SystemCallFailed(call: "posix_fadvise \(name)", errno: failure) }
    }
    var (bytes, next) = (0, Offset(0))
    let time = try ContinuousClock().measure {
      while case let batches = try log.read(partition, from: next, maximumBytes: 1 << 20), let last = batches.last {
        (bytes, next) = (batches.reduce(bytes) { $0 + $1.byteCount }, last.nextOffset)
      }
    }
    return Double(bytes) / 1e6 / (time / .seconds(1))
  }
}
