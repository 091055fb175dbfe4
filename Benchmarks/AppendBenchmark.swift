import CommitLog
import LogFormat
import NIOCore

/// Durable appends of 64 KiB: the log's against a bare loop of pwritev and fdatasync into a preallocated file, which
/// nothing that keeps its word can beat.
struct AppendBenchmark: Benchmark {
  static let name = "append"
  private static let payloadBytes = 64 << 10
  private static let rounds = 10
  private static let appendsPerRound = 200

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let log = try Log(directory: "\(environment.directory)/log")
    let loop = try BareLoop(
      path: "\(environment.directory)/loop", bytes: Self.rounds * Self.appendsPerRound * Self.payloadBytes)
    let value = ByteBuffer(repeating: 7, count: Self.payloadBytes)
    // With its header, a batch does not end where a block does.
    let entry = ByteBuffer(repeating: 7, count: Self.batch(of: value).byteCount)
    let unaligned = try BareLoop(
      path: "\(environment.directory)/unaligned", bytes: Self.rounds * Self.appendsPerRound * entry.readableBytes)
    var rates: (log: [Double], loop: [Double], unaligned: [Double]) = ([], [], [])
    for _ in 0..<Self.rounds {
      rates.loop.append(try Self.rate(of: value) { _ in try loop.append(value) })
      rates.unaligned.append(try Self.rate(of: value) { _ in try unaligned.append(entry) })
      rates.log.append(try Self.rate(of: value) { try append(&$0, to: log) })
    }
    try log.close()
    return [
      Measurement(
        "append of 64 KiB + fdatasync", ours: rates.log, peer: "bare loop", values: rates.loop, unit: "appends/s"),
      Measurement(
        "  beside as many bytes, with the header", ours: rates.log, peer: "bare loop", values: rates.unaligned,
        unit: "appends/s"),
    ]
  }

  /// Appends a second. Each gets a batch that was just built, as a leader's does; the building is not timed.
  private static func rate(of value: ByteBuffer, _ append: (inout RecordBatch) throws -> Void) throws -> Double {
    var time = Duration.zero
    for _ in 0..<appendsPerRound {
      var batch = batch(of: value)
      time += try ContinuousClock().measure { try append(&batch) }
    }
    return Double(appendsPerRound) / (time / .seconds(1))
  }

  private static func batch(of value: ByteBuffer) -> RecordBatch {
    var batch = RecordBatch.Builder(capacity: value.readableBytes)
    batch.append(value, timestamp: .now)
    return batch.finish()
  }

  private func append(_ batch: inout RecordBatch, to log: Log) throws {
    let end = log.acceptedEnd
    batch.stamp(index: end.nextIndex, term: Term(1), baseOffset: end.nextOffset, appendTime: .now)
    try log.append([batch])
    try log.flush()
  }
}
