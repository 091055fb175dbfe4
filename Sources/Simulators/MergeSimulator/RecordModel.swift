import CommitLog
import LogFormat
import NIOCore
import ReplicatedState
import SimulatorCore

struct BrokenPromise: Error, CustomStringConvertible {
  let description: String

  init(_ description: String) { self.description = description }
}

/// Every record that was ever committed, and which of them a log may lack.
struct RecordModel {
  enum Fate: Equatable {
    case committed, aborted, marker
    case open(producer: Int64)
  }

  struct Record {
    var content: TopicRecord
    var appendTime: Timestamp
    var fate = Fate.committed
    /// The size of the batch, if this is its first record; otherwise 0.
    var bytes = 0
    /// When a replica that was up to date last gave it out.
    var seen: Timestamp?
  }

  private(set) var state = DerivedState()
  /// At their offsets.
  private var records: [PartitionNumber: [Record]] = [:]
  private var everCompacted: Set<PartitionNumber> = []

  var partitions: [PartitionNumber] { [.log] + state.topics.partitions.map(\.number) }

  private func start(of partition: PartitionNumber) -> Int {
    Int((state.topics.partition(partition)?.startOffset ?? state.retainedFrom).rawValue)
  }

  private func settings(of partition: PartitionNumber) -> TopicSettings {
    state.topics.topic(of: partition)?.settings ?? TopicSettings()
  }

  mutating func apply(_ entry: RecordBatch) throws {
    state.apply(entry)
    everCompacted.formUnion(partitions.filter { settings(of: $0).needsKeys })
    if entry.count > 0 { add(try Self.contents(of: entry), to: .log, .committed, entry.byteCount, entry.appendTime) }
    for part in entry.topicParts {
      var fate = part.batch.producer.map { Fate.open(producer: $0.id) } ?? .committed
      if let marker = part.batch.marker {
        fate = .marker
        for (offset, record) in records[part.partition, default: []].enumerated()
        where record.fate == .open(producer: marker.producer.id) {
          records[part.partition]?[offset].fate = marker.commits ? .committed : .aborted
        }
      }
      add(Array(try part.batch.records), to: part.partition, fate, part.batch.byteCount, entry.appendTime)
    }
  }

  private mutating func add(
    _ added: [(Offset, TopicRecord)], to partition: PartitionNumber, _ fate: Fate, _ bytes: Int, _ time: Timestamp
  ) {
    records[partition, default: []] += added.enumerated().map {
      Record(content: $1.1, appendTime: time, fate: fate, bytes: $0 == 0 ? bytes : 0)
    }
  }

  private static func contents(of entry: RecordBatch) throws -> [(Offset, TopicRecord)] {
    try entry.records.map { ($0.offset, TopicRecord(value: $0.value, timestamp: entry.appendTime)) }
  }

  /// Retention may move a start only past what is too old, or beyond a limit in bytes.
  func checkStarts(of entry: RecordBatch, by cluster: RetentionPolicy, now: Timestamp) throws {
    guard case .moveStarts(let log, _, let starts)? = entry.topicChange else { return }
    for (partition, offset) in starts.merging([.log: log], uniquingKeysWith: { $1 })
    where offset.rawValue > start(of: partition) {
      let (settings, all, first) = (settings(of: partition), records[partition] ?? [], Int(offset.rawValue))
      // Records that compaction has removed no longer have a time.
      guard settings.cleanup != .compact else {
        throw BrokenPromise("retention takes records of compacted partition \(partition)")
      }
      guard !everCompacted.contains(partition) else { continue }
      let age = settings.retentionMilliseconds.map(Duration.milliseconds) ?? cluster.maximumAge
      let isOld = age.map { all[first - 1].appendTime.advanced(by: $0) < now } ?? false
      // The bytes of part of a run are estimated.
      let isSurplus = settings.retentionBytes.map { 2 * all[first...].reduce(0) { $0 + $1.bytes } >= $0 } ?? false
      guard isOld || isSurplus else {
        throw BrokenPromise("partition \(partition) loses its records before \(offset) too early")
      }
    }
  }

  /// Reads all of a partition, and compares it record by record.
  ///
  /// - Parameters:
  ///   - isCurrent: the log serves the newest manifest.
  ///   - isSettled: every lag and every tombstone's time is over.
  /// - Returns: the bytes that were read.
  @discardableResult
  mutating func compare(
    _ partition: PartitionNumber, in log: Log, now: Timestamp, readBytes: Int, isCurrent: Bool = false,
    isSettled: Bool = false
  ) throws -> Int {
    let (all, settings) = (records[partition] ?? [], settings(of: partition))
    let (present, bytes) = try read(partition, in: log, readBytes: readBytes)
    let offsets = start(of: partition)..<all.count
    let compactable = everCompacted.contains(partition) ? offsets.filter { all[$0].fate == .committed } : []
    let offsetsByKey = Dictionary(grouping: compactable) { all[$0].content.key }
    for offset in offsets {
      let record = all[offset]
      guard everCompacted.contains(partition) else {
        if present.contains(offset) { continue }
        throw BrokenPromise("offset \(offset) of partition \(partition) is missing")
      }
      let sameKey = offsetsByKey[record.content.key] ?? []
      let isReplaced = record.fate == .committed && sameKey.last != offset
      let isTombstone = record.fate == .committed && record.content.value == nil
      let isRemovable = isReplaced || isTombstone || record.fate == .aborted || record.fate == .marker
      if present.contains(offset) {
        if isCurrent { records[partition]?[offset].seen = now }
        if isSettled, settings.needsKeys, isRemovable {
          throw BrokenPromise("offset \(offset) of partition \(partition) is never compacted")
        }
        continue
      }
      guard isRemovable, record.appendTime.advanced(by: .milliseconds(settings.minimumLagMilliseconds ?? 0)) <= now
      else {
        throw BrokenPromise("compaction has lost offset \(offset) of partition \(partition)")
      }
      guard isTombstone, !isReplaced else { continue }
      let values = sameKey.filter { all[$0].content.value != nil }
      let needed = values.compactMap { all[$0].seen }.reduce(record.appendTime, max).advanced(
        by: .milliseconds(settings.tombstoneMilliseconds ?? 0))
      guard needed <= now, present.isDisjoint(with: values) else {
        throw BrokenPromise("the key deleted at \(offset) of partition \(partition) can come back")
      }
    }
    try compareTimes(of: partition, present.sorted(), in: log, now: now)
    return bytes
  }

  private func read(_ partition: PartitionNumber, in log: Log, readBytes: Int) throws -> (offsets: Set<Int>, bytes: Int)
  {
    let all = records[partition] ?? []
    var (next, found, bytes) = (Offset(UInt64(start(of: partition))), Set<Int>(), 0)
    func take(_ contents: [(Offset, TopicRecord)], end: Offset, isTransactional: Bool) throws {
      for (offset, content) in contents where offset >= next {
        let place = Int(offset.rawValue)
        guard place < all.count, all[place].content == content, isTransactional || all[place].fate == .committed else {
          throw BrokenPromise("offset \(offset) of partition \(partition) is not what was written")
        }
        found.insert(place)
      }
      guard end > next else { throw BrokenPromise("partition \(partition) goes back from \(next) to \(end)") }
      next = end
    }
    while next.rawValue < all.count {
      let before = next
      if partition == .log {
        for entry in try log.read(from: next, maximumBytes: readBytes) where entry.count > 0 {
          try take(Self.contents(of: entry), end: entry.nextOffset, isTransactional: false)
          bytes += entry.byteCount
        }
      } else {
        for batch in try log.readPlantingFaults(partition, from: next, maximumBytes: readBytes) {
          try take(Array(batch.records), end: batch.nextOffset, isTransactional: batch.isTransactional)
          bytes += batch.byteCount
        }
      }
      guard next > before else { throw BrokenPromise("nothing is read at \(next) of partition \(partition)") }
    }
    return (found, bytes)
  }

  /// A look-up by time finds what a scan does; after compaction it may be early.
  private func compareTimes(of partition: PartitionNumber, _ present: [Int], in log: Log, now: Timestamp) throws {
    guard let all = records[partition], !present.isEmpty else { return }
    let time = all[present[present.count / 2]].appendTime
    let found =
      try partition == .log
      ? log.offset(at: time, ages: Ages(at: now)) : log.offset(of: partition, at: time, ages: Ages(at: now))
    guard let found = found.map({ max(Int($0.rawValue), start(of: partition)) }),
      let expected = present.first(where: { all[$0].appendTime >= time }),
      everCompacted.contains(partition) ? found <= expected : found == expected
    else { throw BrokenPromise("partition \(partition) has \(time) at \(found?.description ?? "no offset")") }
  }
}
