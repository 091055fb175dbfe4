import LogFormat
import NIOCore
import ReplicatedState

/// Where the batches of each partition are in one store: 8 bytes for each batch.
///
/// Partitions share the log, so that the batches of one of them are scattered through a store. A sparse index would leave readers
/// to go through everybody else's.
struct BatchLocations: Equatable {
  /// Where a batch is, relative to its ``Run``.
  struct Entry: Hashable {
    /// The offset of the batch's first record.
    var offset: UInt32
    /// The position of the partition's stamp in the store.
    var position: UInt32

    static let bytes = 8
  }

  /// Batches of one partition whose offsets 32 bits can tell apart, in order.
  struct Run: Equatable {
    let partition: PartitionNumber
    /// The base offset of the first batch.
    let base: Offset
    var entries: [Entry]
  }

  /// The newest run of each partition.
  private var runs: [PartitionNumber: Run] = [:]
  /// Those that a newer one of the same partition has followed: offsets may jump.
  private var earlier: [Run] = []
  private(set) var count = 0
  /// These cover topic `log` too, whose batches the segment's ``Index`` locates.
  var times = SegmentTimeRanges()

  mutating func append(_ batch: StoredBatch) {
    times.add(batch)
    if batch.partition != .log { append(batch.partition, offset: batch.offsets.lowerBound, position: batch.position) }
  }

  mutating func append(_ partition: PartitionNumber, offset: Offset, position: FilePosition) {
    guard let narrowPosition = UInt32(exactly: position.rawValue) else {
      preconditionFailure("a batch at byte \(position), behind the end of the largest store")
    }
    count += 1
    // In place: taken out and put back, the entries would be copied each time.
    let isAppended = runs[partition, default: Run(partition: partition, base: offset, entries: [])].append(
      offset, at: narrowPosition)
    guard !isAppended else { return }
    if let full = runs[partition] { earlier.append(full) }
    runs[partition] = Run(partition: partition, base: offset, entries: [Entry(offset: 0, position: narrowPosition)])
  }

  /// Forgets the batches from that position on.
  mutating func truncate(from position: FilePosition) {
    var all = sortedRuns
    for (index, run) in all.enumerated() {
      guard let first = run.entries.firstIndex(where: { UInt64($0.position) >= position.rawValue }) else { continue }
      times.truncate(run.partition, from: run.base.advanced(by: run.entries[first].offset))
      all[index].entries.removeSubrange(first...)
    }
    (runs, earlier, count) = ([:], [], 0)
    for run in all where !run.entries.isEmpty {
      if let before = runs.updateValue(run, forKey: run.partition) { earlier.append(before) }
      count += run.entries.count
    }
  }

  /// In the order of partitions, then of offsets.
  var sortedRuns: [Run] {
    (earlier + runs.values).sorted { ($0.partition, $0.base) < ($1.partition, $1.base) }
  }

  /// The batches of a partition from the last one on that begins at `offset` or before; at most `limit`.
  func batches(of partition: PartitionNumber, from offset: Offset, limit: Int) -> [BatchLocation] {
    guard let newest = runs[partition] else { return [] }
    if offset >= newest.base { return newest.batches(from: offset, limit: limit) }
    let run = earlier.filter { $0.partition == partition }.last { $0.base <= offset }
    return run?.batches(from: offset, limit: limit) ?? newest.batches(from: newest.base, limit: limit)
  }
}

/// Where a store has a batch of a partition.
struct BatchLocation: Hashable {
  var offset: Offset
  var position: FilePosition
}

extension BatchLocations.Run {
  /// False when the offset is too far from the first one.
  fileprivate mutating func append(_ offset: Offset, at position: UInt32) -> Bool {
    guard let distance = UInt32(exactly: offset.rawValue - base.rawValue) else { return false }
    entries.append(.init(offset: distance, position: position))
    return true
  }

  fileprivate func batches(from offset: Offset, limit: Int) -> [BatchLocation] {
    let distance = offset.rawValue - base.rawValue
    let first = SortedSearch.lastIndex(below: entries.count) { UInt64(entries[$0].offset) <= distance } ?? 0
    return entries[first...].prefix(limit).map {
      BatchLocation(offset: base.advanced(by: $0.offset), position: FilePosition(UInt64($0.position)))
    }
  }
}

/// Binary search over whatever is sorted and can be asked by number.
enum SortedSearch {
  /// The last number below `count` for which `isReached` is true, which it is for all before it; nil when it is for none.
  static func lastIndex(below count: Int, where isReached: (Int) -> Bool) -> Int? {
    var low = 0
    var high = count
    while low < high {
      let middle = (low + high) / 2
      if isReached(middle) { low = middle + 1 } else { high = middle }
    }
    return low == 0 ? nil : low - 1
  }
}
