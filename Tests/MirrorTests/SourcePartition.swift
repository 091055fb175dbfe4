import Compression
import KafkaClient
import KafkaProtocol
import NIOCore

@testable import LogFormat
@testable import ReplicatedState

struct Record: Hashable {
  var offset: Int64
  var key: String
  /// nil: a tombstone.
  var value: String?
  var time: Int64
}

/// A batch as a broker of Kafka keeps it.
struct SourceBatch {
  enum Outcome { case open, committed, aborted }

  var offsets: Range<Int64>
  var epoch: Int32 = 0
  var records: [Record] = []
  /// The producer ID, if the batch is part of a transaction.
  var producer: Int64?
  var outcome = Outcome.committed
  var isMarker = false
  var isCompressed = false
  /// When the cleaner may remove its tombstones.
  var deleteHorizon: Int64?

  /// Written here and not by the code under test.
  var bytes: ByteBuffer {
    let base = deleteHorizon ?? records.first?.time ?? -1
    var payload = ByteBuffer()
    for record in records {
      let key: [UInt8] = isMarker ? [0, 0, 0, outcome == .aborted ? 0 : 1] : Array(record.key.utf8)
      let value = record.value.map { Self.varint(Int64($0.utf8.count)) + $0.utf8 } ?? Self.varint(-1)
      let deltas = Self.varint(record.time - base) + Self.varint(record.offset - offsets.lowerBound)
      let body: [UInt8] = [[0], deltas, Self.varint(Int64(key.count)), key, value, [0]].flatMap(\.self)
      payload.writeBytes(Self.varint(Int64(body.count)) + body)
    }
    let compresses = isCompressed && !records.isEmpty
    let flags = [(compresses, 1), (producer != nil, 16), (isMarker, 32), (deleteHorizon != nil, 64)]
    var rest = ByteBuffer()
    rest.writeMultipleIntegers(
      UInt16(flags.filter(\.0).map(\.1).reduce(0, +)), Int32(offsets.count - 1), base, records.map(\.time).max() ?? -1,
      producer ?? -1, Int16(0), Int32(isMarker ? -1 : 0), Int32(records.count))
    if compresses { Gzip.compress(payload, into: &rest) } else { rest.writeBuffer(&payload) }
    var bytes = ByteBuffer()
    bytes.writeMultipleIntegers(
      offsets.lowerBound, Int32(9 + rest.readableBytes), epoch, UInt8(2), CRC32C.checksum(of: rest))
    bytes.writeBuffer(&rest)
    return bytes
  }

  private static func varint(_ value: Int64) -> [UInt8] {
    var (rest, bytes) = (UInt64(bitPattern: value << 1 ^ value >> 63), [UInt8]())
    while rest > 0x7F {
      bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    return bytes + [UInt8(rest)]
  }
}

/// A partition of Kafka: its log, its transactions, its cleaner and its leader epochs.
struct SourcePartition {
  var batches: [SourceBatch] = []
  var start: Int64 = 0
  var end: Int64 = 0
  var leader: Int32 = 0
  /// Where each epoch begins.
  private var epochs: [(epoch: Int32, start: Int64)] = [(0, 0)]
  private var open: [Int64: Int64] = [:]
  private var aborted: [(producer: Int64, offsets: Range<Int64>)] = []
  /// Every record that a consumer could ever read.
  private(set) var history: Set<Record> = []
  private(set) var wasCut = false

  init(start: Int64 = 0) { (self.start, end) = (start, start) }

  var stableEnd: Int64 { open.values.min() ?? end }

  /// Under `read_committed`.
  var visible: [Record] {
    batches.filter { !$0.isMarker && $0.outcome == .committed && $0.offsets.upperBound <= stableEnd }.flatMap(\.records)
      .filter { $0.offset >= start }
  }

  mutating func append(
    _ records: [(key: String, value: String?)], at time: Int64, by producer: Int64?, compressed: Bool
  ) {
    var batch = SourceBatch(offsets: end..<end + Int64(records.count), epoch: epochs[epochs.count - 1].epoch)
    batch.records = zip(batch.offsets, records).map {
      Record(offset: $0, key: $1.key, value: $1.value, time: time + $0 % 7)
    }
    (batch.producer, batch.outcome, batch.isCompressed) = (producer, producer == nil ? .committed : .open, compressed)
    if let producer { open[producer] = open[producer] ?? end } else { history.formUnion(batch.records) }
    batches.append(batch)
    end = batch.offsets.upperBound
  }

  mutating func endTransaction(of producer: Int64, commits: Bool) {
    guard let first = open.removeValue(forKey: producer) else { return }
    for index in batches.indices where batches[index].producer == producer && batches[index].outcome == .open {
      batches[index].outcome = commits ? .committed : .aborted
      if commits { history.formUnion(batches[index].records) }
    }
    batches.append(
      SourceBatch(
        offsets: end..<end + 1, epoch: epochs[epochs.count - 1].epoch,
        records: [Record(offset: end, key: "", value: "", time: 0)],
        producer: producer, outcome: commits ? .committed : .aborted, isMarker: true))
    end += 1
    if !commits { aborted.append((producer, first..<end)) }
  }

  mutating func elect(_ broker: Int32) {
    leader = broker
    epochs.append((epochs[epochs.count - 1].epoch + 1, end))
  }

  /// A replica that lacks the last batches becomes the leader.
  mutating func cut(_ count: Int) {
    let lost = batches.suffix(count).reversed().prefix { $0.producer == nil && $0.offsets.lowerBound >= start }
    guard let first = lost.last, open.isEmpty else { return }
    let epoch = epochs[epochs.count - 1].epoch
    batches.removeLast(lost.count)
    (end, wasCut) = (first.offsets.lowerBound, true)
    epochs = epochs.filter { $0.start < end } + [(epoch + 1, end)]
  }

  mutating func trim(to offset: Int64) {
    start = max(start, min(offset, stableEnd))
    batches.removeAll { $0.offsets.upperBound <= start }
  }

  /// A batch keeps its offsets, and the last one stays even without records.
  mutating func compact(now: Int64, tombstoneLifetime: Int64) {
    let newest = Dictionary(visible.map { ($0.key, $0.offset) }) { $1 }
    guard let last = batches.lastIndex(where: { $0.offsets.upperBound <= stableEnd }) else { return }
    for index in 0...last where !batches[index].isMarker {
      let batch = batches[index]
      let dropsTombstones = batch.deleteHorizon.map { $0 <= now } ?? false
      batches[index].records = batch.records.filter {
        batch.outcome == .committed && newest[$0.key] == $0.offset && ($0.value != nil || !dropsTombstones)
      }
      if batches[index].records.contains(where: { $0.value == nil }) {
        batches[index].deleteHorizon = batch.deleteHorizon ?? now + tombstoneLifetime
      }
    }
    batches = batches.enumerated().filter { $0 >= last || !$1.records.isEmpty }.map(\.element)
  }

  func epochEnd(_ epoch: Int32) -> (epoch: Int32, end: Int64) {
    guard epoch <= epochs[epochs.count - 1].epoch else { return (-1, -1) }
    return (epochs.last { $0.epoch <= epoch }?.epoch ?? epoch, epochs.first { $0.epoch > epoch }?.start ?? end)
  }

  /// The first batch is whole, and the rest is cut anywhere.
  func fetch(from offset: Int64, maximumBytes: Int) -> Result<KafkaFetched, KafkaClientError> {
    guard start...end ~= offset else {
      return .failure(KafkaClientError(code: .offsetOutOfRange, isTransient: false, "out of range"))
    }
    var (bytes, limit) = (ByteBuffer(), maximumBytes)
    for batch in batches where batch.offsets.upperBound > offset && batch.offsets.upperBound <= stableEnd {
      guard bytes.readableBytes < max(1, limit) else { break }
      let isFirst = bytes.readableBytes == 0
      bytes.writeImmutableBuffer(batch.bytes)
      if isFirst { limit = max(limit, bytes.readableBytes) }
    }
    bytes.moveWriterIndex(to: min(bytes.writerIndex, limit))
    let listed = aborted.filter { $0.offsets.upperBound > offset }.map { ($0.producer, $0.offsets.lowerBound) }
    return .success(KafkaFetched(start: start, stableEnd: stableEnd, end: end, aborted: listed, batches: bytes))
  }
}
