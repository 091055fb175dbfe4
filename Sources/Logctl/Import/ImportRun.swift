import Glibc
import ProgLogClient

/// Appends what is not in the log yet, a batch at a time: a record that fails is the last, and whoever goes on knows where.
struct ImportRun {
  /// It ended before its end.
  struct Stopped: WrappingError, CustomStringConvertible {
    let cause: any Error
    let records: UInt64
    let total: UInt64

    var description: String {
      "\(self.cause): \(self.records) of \(self.total) records are in the log; run the same command again to continue"
    }
  }

  private static let batchRecords = 5_000

  private let producer: ResumableProducer
  private let total: UInt64
  private let progress = ProduceProgress(isShown: Terminal.isTerminal(STDERR_FILENO))
  /// The size limit for a batch's values: a quarter of the servers' default limit, or less if a server accepts less.
  private var batchBytes = 256 << 10
  /// Records that are in the log.
  private var appended: UInt64 = 0
  /// Records of those that are not to be sent again.
  private var skipped: UInt64 = 0
  private var batch: [Record] = []
  private var bytes = 0
  private var firstOffset: UInt64?
  /// So far each record has the offset that it had.
  private var keepsOffsets = true

  init(producer: ResumableProducer, total: UInt64) {
    self.producer = producer
    self.total = total
  }

  /// - Parameter largest: of all values.
  /// - Returns: what came of it, in a line.
  mutating func append(_ source: ProglogDirectory, largest: [UInt8]) async throws -> String {
    let known = try await self.producer.recordsAppended(largest: largest)
    self.appended = known
    defer { self.progress.finish() }
    do {
      _ = try await source.read { records in
        for record in records { try await self.take(record, behind: known) }
      }
      try await self.send()
    } catch {
      throw Stopped(cause: error, records: self.appended, total: self.total)
    }
    guard let firstOffset else { return "all \(self.total) records are in the log already" }
    let place = self.keepsOffsets ? "at the offsets that they had" : "from offset \(firstOffset) on"
    let before = known > 0 ? ", \(known) of them since an earlier run" : ""
    return "\(self.total) records are in the log\(before); those of this run \(place)"
  }

  private mutating func take(_ record: Record, behind known: UInt64) async throws {
    guard self.skipped >= known else {
      self.skipped += 1
      return
    }
    if self.bytes + record.value.count > self.batchBytes || self.batch.count == Self.batchRecords {
      try await self.send()
    }
    self.batch.append(record)
    self.bytes += record.value.count
  }

  private mutating func send() async throws {
    var rest = self.batch[...]
    (self.batch, self.bytes) = ([], 0)
    var count = rest.count
    while !rest.isEmpty {
      let records = rest.prefix(count)
      guard let offsets = try await self.producer.append(records.map(\.value), sequence: self.appended) else {
        count = (count + 1) / 2
        self.batchBytes = max(1, self.batchBytes / 2)
        continue
      }
      self.appended += UInt64(records.count)
      self.firstOffset = self.firstOffset ?? offsets.lowerBound
      self.keepsOffsets = self.keepsOffsets && zip(offsets, records).allSatisfy { $0 == $1.offset }
      self.progress.sending(bytes: records.reduce(0) { $0 + $1.value.count })
      self.progress.acknowledged(records: records.count)
      rest = rest.dropFirst(count)
    }
  }
}

/// A summary of the records to import.
struct ImportSummary {
  private(set) var records: UInt64 = 0
  private(set) var bytes = 0
  private(set) var offsets: ClosedRange<UInt64>?
  private(set) var largest: [UInt8] = []
  private var hash: UInt64 = 0xCBF2_9CE4_8422_2325

  /// Offsets before the last that no record has. proglog writes a segment when somebody reads it or when it stops: killed before, it has
  /// lost records anywhere.
  var missing: UInt64 {
    let end = self.offsets.map { $0.upperBound + 1 } ?? 0
    return end > self.records ? end - self.records : 0
  }

  mutating func add(_ record: Record) {
    self.records += 1
    self.bytes += record.value.count
    let known = self.offsets ?? record.offset...record.offset
    self.offsets = min(known.lowerBound, record.offset)...max(known.upperBound, record.offset)
    if record.value.count > self.largest.count { self.largest = record.value }
    withUnsafeBytes(of: record.offset.littleEndian) { self.mix($0) }
    record.value.withUnsafeBytes { self.mix($0) }
  }

  /// FNV-1a.
  private mutating func mix(_ bytes: UnsafeRawBufferPointer) {
    for byte in bytes { self.hash = (self.hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
  }

  /// Who imports these very records, in this life of the program or in another. Where one more has come, or one less, it is somebody
  /// else: what another directory has must never pass for what is in the log already.
  var producer: UInt64 { max(self.hash, 1) }

  var description: String {
    guard let offsets else { return "no records" }
    return "\(self.records) records, offsets \(offsets.lowerBound) to \(offsets.upperBound), "
      + ProduceProgress.size(self.bytes)
  }
}
