import CommitLog
import LogFormat
import NIOCore
import ReplicatedState
import TestSupport

/// A node whose log has 50 TB in object storage: made-up files of 1 GiB with a run for each of 1,000 partitions. Their indexes take
/// 4 GB of the disk. No store answers, and none is needed.
struct ManifestBenchmark: Benchmark {
  static let name = "manifest"
  private static let (fileCount, partitions) = (47_700, 1000)
  private static let (runBytes, offsetsInRun): (UInt64, UInt64) = (1 << 20, 1000)
  private static let blocksInRun: UInt32 = 16

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let directory = "\(environment.directory)/log"
    let store = S3Server.keys.merging(["AWS_ENDPOINT_URL": "http://127.0.0.1:\(try freePorts(1)[0])"]) { $1 }
    func start(_ arguments: [String]) async throws -> LogdProcess {
      try await LogdProcess(
        dataDirectory: directory, arguments: arguments, environment: store)
    }
    @discardableResult
    func logctl(_ command: String, _ node: LogdProcess) async throws -> String {
      let words = command.split(separator: " ").map(String.init) + ["--addr", node.rpcAddress]
      let result = try await TestSupport.run(Products.path("logctl"), words)
      guard result.status == 0 else { throw NeverHappened(description: "logctl \(command): \(result.errors)") }
      return result.output
    }
    var node = try await start([])
    try await logctl("cluster upgrade --yes", node)
    try await logctl("topics create year --partitions \(Self.partitions)", node)
    _ = try await node.stop()
    try Self.makeUpFiles(in: Log(directory: directory))

    let began = ContinuousClock.now
    node = try await start(["--archive-url", "s3://made-up", "--local-bytes", "20GiB"])
    try await logctl("produce --topic year now", node)
    let seconds = (.now - began) / .seconds(1)
    try await eventually("retention has looked at all files") {
      let metrics = try await TestSupport.run("/usr/bin/curl", ["-s", "http://\(node.opsAddress)/metrics"]).output
      let line = metrics.split(separator: "\n").first { $0.hasPrefix("proglog_log_live_bytes ") }
      return line?.split(separator: " ").last.flatMap { Double($0) } ?? 0 >= 50e12 ? () : nil
    }
    let planned = (.now - began) / .seconds(1)
    let memory = try ProcessMemory(process: node.child).peak()
    _ = try await node.stop()
    return [
      Measurement("until a node with 50 TB remote takes a record", ours: seconds, unit: "s"),
      Measurement("  until it has planned retention", ours: planned, unit: "s"),
      Measurement("  its peak memory", ours: memory, unit: "MiB"),
    ]
  }

  /// As the result of one merge, which replaces the segment with the partitions' offsets.
  private static func makeUpFiles(in log: Log) throws {
    func append(_ entries: [RecordBatch]) throws {
      for entry in entries {
        let end = log.acceptedEnd
        try log.append([
          entry.stamped(index: end.nextIndex, term: end.lastTerm, baseOffset: end.nextOffset, appendTime: .now)
        ])
      }
      try log.flush()
    }
    let numbers = log.derivedState.topics.partitions.map(\.number)
    let all = TopicBatch(covering: Offset(0)..<Offset(UInt64(fileCount) * offsetsInRun))
    try append([
      RecordBatch(topics: numbers.map { ($0, all) }, isCopied: true), .mergeChange(.endSegment, timestamp: .now),
    ])
    var survey = LogSurvey()
    try survey.update(log, log.derivedState, end: log.flushedEnd, now: .now)
    try append(MergePlanner(survey, .init(retention: RetentionPolicy(), segmentBytes: 1 << 26), now: .now).plan.entries)
    guard let point = log.derivedState.manifest.pending?.index else { throw NeverHappened(description: "no merge") }
    var files: [MergedFile] = []
    // As many as fill an index.
    for first in stride(from: 0, to: fileCount, by: 131) {
      let some = try (first..<min(first + 131, fileCount)).map { try directory(of: $0, at: point, numbers) }
      try log.merged.index(some)
      files += some.map(\.file)
    }
    let folder = RemoteFolder(url: "s3://made-up", name: "earlier")
    try append(
      [MergeChange.finish(point: point, files), .stored(folder, files)].map { .mergeChange($0, timestamp: .now) })
    try log.close()
  }

  /// By docs/formats.md.
  private static func directory(
    of number: Int, at point: LogIndex, _ partitions: [PartitionNumber]
  ) throws -> FileDirectory {
    let (start, time) = (
      UInt64(number) * offsetsInRun, Timestamp.now.advanced(by: .seconds(number - fileCount)).microseconds
    )
    var (tail, position) = (ByteBuffer(), UInt64(0))
    for partition in partitions {
      tail.writeMultipleIntegers(
        partition.rawValue, start, start + offsetsInRun, time, time, runBytes, start, UInt64.max, position, blocksInRun,
        UInt32(0), endianness: .little)
      position += runBytes + 16 * UInt64(blocksInRun)
    }
    tail.writeMultipleIntegers(UInt32(partitions.count), UInt32(0), UInt32(0x01_47_4C_50), endianness: .little)
    var list = ByteBuffer()
    list.writeMultipleIntegers(
      UInt32(1), point.rawValue, UInt32(number), UInt8(0), position + UInt64(tail.readableBytes),
      CRC32C.checksum(of: tail), endianness: .little)
    return try FileDirectory(list.readFiles()[0], tail: tail)
  }
}
