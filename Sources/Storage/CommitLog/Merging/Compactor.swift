import LogFormat
import NIOCore
import PlantedFaults
import ReplicatedState

/// Knows which records of one partition have a successor with the same key, or were aborted.
struct Compactor {
  /// The batches from an offset on; at least one.
  typealias Read = (Offset) throws -> [TopicBatch]

  private let start: Offset
  /// Behind the last batch whose keys are known.
  private(set) var end: Offset
  private var tombstoneEnd = Offset(0)
  private var newest = KeyTable()
  private var states: RecordStates
  private var aborts = Aborts()

  var keyCount: Int { newest.count }

  init(_ compaction: MergeJob.Compaction, from start: Offset, maximumKeys: Int, read: Read) throws {
    self.start = start
    end = start
    states = RecordStates(from: start)
    try readKeys(for: compaction, maximumKeys: maximumKeys, read)
  }

  /// Goes on from what an earlier merge has read. Keys from before `start` do no harm, for no record of this merge has a
  /// successor there.
  ///
  /// - Returns: whether it now decides as a new one would. It does not once the table is full, which a new one would be elsewhere.
  mutating func resume(
    _ compaction: MergeJob.Compaction, from start: Offset, maximumKeys: Int, read: Read
  ) throws -> Bool {
    guard self.start <= start, start <= end, end <= compaction.end else { return false }
    try readKeys(for: compaction, maximumKeys: maximumKeys, read)
    return keyCount < maximumKeys
  }

  private mutating func readKeys(for compaction: MergeJob.Compaction, maximumKeys: Int, _ read: Read) throws {
    tombstoneEnd = compaction.tombstoneEnd
    let start = end
    var batches: ArraySlice<TopicBatch> = []
    var knowsAborts = false
    while end < compaction.end, newest.count < max(1, maximumKeys) {
      if batches.isEmpty { batches = try read(end)[...] }
      guard let batch = batches.popFirst() else { throw LogError.notFetchedYet }
      end = min(batch.nextOffset, compaction.end)
      guard batch.baseOffset < end, !batch.isControl else { continue }
      if batch.isTransactional, !knowsAborts {
        let found = try Self.aborts(in: max(start, batch.baseOffset)..<compaction.end, read)
        aborts.ranges.merge(found.ranges, uniquingKeysWith: +)
        knowsAborts = true
      }
      guard !isAborted(batch) else { continue }
      try batch.recordPayload().forEachRecord { frame, bytes in
        note(frame, in: bytes, at: batch.baseOffset.advanced(by: frame.offsetDelta))
      }
    }
  }

  private mutating func note(_ frame: TopicRecordFrame, in bytes: UnsafeRawBufferPointer, at offset: Offset) {
    guard let key = frame.key else { return }
    let known = newest.raise(KeyTable.Digest(bytes[key]), to: offset) ?? offset
    // A batch in which an earlier merge has ended is read again, so the known record may be the later one.
    if known != offset { states.set(.superseded, at: min(known, offset), keyCount: keyCount) }
    if known <= offset {
      states.set(frame.isTombstone ? .newestTombstone : .newestValue, at: offset, keyCount: keyCount)
    }
  }

  /// Reads on behind the offsets until every transaction in them has met its marker.
  private static func aborts(in offsets: Range<Offset>, _ read: Read) throws -> Aborts {
    var (aborts, open, next) = (Aborts(), [Int64: Offset](), offsets.lowerBound)
    while next < offsets.upperBound || !open.isEmpty {
      let batches = try read(next)
      guard let last = batches.last else { throw LogError.notFetchedYet }
      next = last.nextOffset
      for batch in batches where batch.isTransactional {
        if let marker = batch.marker {
          guard let first = open.removeValue(forKey: marker.producer.id), !marker.commits else { continue }
          aborts.ranges[marker.producer.id, default: []].append(first..<batch.nextOffset)
        } else if let producer = batch.producer?.id, open[producer] == nil, batch.baseOffset < offsets.upperBound {
          open[producer] = batch.baseOffset
        }
      }
    }
    return aborts
  }

  func isAborted(_ batch: TopicBatch) -> Bool {
    guard batch.isTransactional, let producer = batch.producer?.id else { return false }
    return aborts.contains(batch.baseOffset, of: producer)
  }

  /// A reader that has seen aborted records needs their marker as long as one that has seen a value needs its tombstone.
  func keepsMarker(at offset: Offset) -> Bool { offset >= tombstoneEnd }

  /// Records without a key are from before the topic was compacted; nothing replaces them.
  func keeps(_ frame: TopicRecordFrame, in bytes: UnsafeRawBufferPointer, at offset: Offset) -> Bool {
    guard let key = frame.key else { return true }
    guard frame.value != nil || offset >= tombstoneEnd else { return false }
    return switch states[offset] {
    case .newestValue, .newestTombstone: true
    case .superseded: false
    case .unknown: newest[KeyTable.Digest(bytes[key])] ?? offset <= offset
    }
  }

  /// Whether it is known without a look at the records that they all stay, and that none is a tombstone.
  func keepsAll(of batch: TopicBatch) -> Bool { states.all(in: batch.baseOffset..<batch.nextOffset, are: .newestValue) }

  /// Whether it is known without a look at the records that they all go.
  func keepsNone(of batch: TopicBatch) -> Bool { states.all(in: batch.baseOffset..<batch.nextOffset, are: .superseded) }
}

/// Makes batches of what compaction leaves.
///
/// A batch that loses nothing keeps its records as they are. The rest of a compressed one is compressed again if the merge's
/// method allows that, and all other rests are joined. None is part of a transaction any more, so that markers can go.
struct Survivors {
  typealias Kept = (batch: MergedBatch, tombstone: Offset?)

  /// Well below what any client fetches at once.
  private static let batchBytes = 32 << 10
  /// A joined batch has one append time, so only records of the same minute share one.
  private static let minuteMicroseconds: Int64 = 60_000_000

  private struct Joined {
    var records: JoinedRecords
    var appendTime: Timestamp
    var tombstone: Offset?
  }

  private let compactor: Compactor
  private let start: Offset
  private let method: MergeJob.Method
  private let compressionLevel: Int32?
  private var joined: Joined?

  init(_ compactor: Compactor, from start: Offset, method: MergeJob.Method, compressionLevel: Int32? = nil) {
    self.compactor = compactor
    self.start = start
    self.method = method
    self.compressionLevel = compressionLevel
  }

  /// - Returns: the batches that are complete now.
  mutating func take(_ merged: MergedBatch) throws -> [Kept] {
    guard case .topic(let batch) = merged.contents else { preconditionFailure("topic `log` is never compacted") }
    if batch.isControl {
      return compactor.keepsMarker(at: batch.baseOffset) ? flush() + [(merged, batch.baseOffset)] : []
    }
    guard batch.count > 0, !compactor.isAborted(batch), !compactor.keepsNone(of: batch) else { return [] }
    if batch.baseOffset >= start, compactor.keepsAll(of: batch) {
      return flush() + [(MergedBatch(contents: .topic(batch.outsideTransaction), appendTime: merged.appendTime), nil)]
    }
    let records = try batch.recordPayload()
    var kept: [TopicRecordFrame] = []
    records.forEachRecord { frame, bytes in
      let offset = batch.baseOffset.advanced(by: frame.offsetDelta)
      if offset >= start, compactor.keeps(frame, in: bytes, at: offset) { kept.append(frame) }
    }
    let isWhole = kept.count == batch.count
    if isWhole || (method == .keptCodecs && batch.codec != .none && !PlantedSpaceFault.remaindersUncompressed.isPlanted)
    {
      guard let rest = try isWhole ? batch : batch.keeping(kept, of: records, level: compressionLevel) else {
        return []
      }
      let tombstone = kept.first(where: \.isTombstone).map { batch.baseOffset.advanced(by: $0.offsetDelta) }
      return flush() + [
        (MergedBatch(contents: .topic(rest.outsideTransaction), appendTime: merged.appendTime), tombstone)
      ]
    }
    return records.withUnsafeReadableBytes { bytes in
      kept.flatMap { join($0, in: bytes, of: batch, appendTime: merged.appendTime) }
    }
  }

  mutating func flush() -> [Kept] {
    guard let joined = joined.take() else { return [] }
    return [(MergedBatch(contents: .topic(joined.records.batch), appendTime: joined.appendTime), joined.tombstone)]
  }

  private mutating func join(
    _ frame: TopicRecordFrame, in bytes: UnsafeRawBufferPointer, of batch: TopicBatch, appendTime: Timestamp
  ) -> [Kept] {
    let offset = batch.baseOffset.advanced(by: frame.offsetDelta)
    let complete = canHold(for: frame.end - frame.fields, at: offset, batch.leaderEpoch, appendTime) ? [] : flush()
    var open = joined.take() ?? Joined(records: JoinedRecords(beginningWith: frame, of: batch), appendTime: appendTime)
    open.records.append(frame, in: bytes, of: batch)
    open.appendTime = max(open.appendTime, appendTime)
    if frame.isTombstone { open.tombstone = open.tombstone ?? offset }
    joined = open
    return complete
  }

  private func canHold(for bytes: Int, at offset: Offset, _ leaderEpoch: Int32, _ time: Timestamp) -> Bool {
    guard let joined else { return true }
    let isNear =
      offset.rawValue - joined.records.offsets.lowerBound.rawValue < Int32.max
      || PlantedMergeFault.narrowDifference.isPlanted
    return isNear && joined.records.byteCount + bytes <= Self.batchBytes && joined.records.leaderEpoch == leaderEpoch
      && joined.appendTime.microseconds / Self.minuteMicroseconds == time.microseconds / Self.minuteMicroseconds
  }
}

extension TopicRecordFrame {
  fileprivate var isTombstone: Bool { key != nil && value == nil }
}
