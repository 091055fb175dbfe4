import LogFormat
import NIOCore
import ReplicatedState

/// The newest batches of a log, encoded as they are, for those who read at its end: bounded in bytes, the oldest go first.
struct TailCache {
  private var batches: CircularBuffer<RecordBatch> = []
  private var bytes = 0
  private let limit: Int
  /// How many of the oldest batches are in `partitions`. The first read adds the others, so a node without readers sorts nothing.
  private var sortedCount = 0
  /// The same batches of each partition that has any here, in order.
  private var partitions: [PartitionNumber: CircularBuffer<PartitionBatch>] = [:]
  /// Reads return only entries before this index.
  private var flushed: LogIndex

  private struct PartitionBatch {
    var batch: TopicBatch
    /// The index of the entry that holds the batch.
    var index: LogIndex
  }

  init(limit: Int, flushed: LogIndex) {
    self.limit = limit
    self.flushed = flushed
  }

  mutating func flush(before index: LogIndex) {
    flushed = index
  }

  mutating func append(_ added: [RecordBatch]) {
    for batch in added {
      if let last = batches.last {
        precondition(
          batch.index == last.index.advanced(by: 1), "batch \(batch.index) does not follow \(last.index) in the cache")
      }
      batches.append(batch)
      bytes += Self.cost(batch)
    }
    while bytes > limit { removeOldest() }
  }

  private mutating func sortByPartition() {
    for batch in batches.dropFirst(sortedCount) {
      for part in batch.topicParts {
        partitions[part.partition, default: []].append(PartitionBatch(batch: part.batch, index: batch.index))
      }
    }
    sortedCount = batches.count
  }

  private mutating func removeOldest() {
    let batch = batches.removeFirst()
    bytes -= Self.cost(batch)
    if sortedCount > 0 { unsort(batch) { $0.removeFirst() } }
  }

  private mutating func unsort(_ batch: RecordBatch, _ remove: (inout CircularBuffer<PartitionBatch>) -> Void) {
    sortedCount -= 1
    for part in batch.topicParts {
      guard let slot = partitions.index(forKey: part.partition) else {
        preconditionFailure("the cache lacks partition \(part.partition) of entry \(batch.index)")
      }
      remove(&partitions.values[slot])
      if partitions.values[slot].isEmpty { partitions.remove(at: slot) }
    }
  }

  mutating func truncate(from index: LogIndex) {
    flushed = min(flushed, index)
    while let last = batches.last, last.index >= index {
      batches.removeLast()
      bytes -= Self.cost(last)
      if sortedCount > batches.count { unsort(last) { $0.removeLast() } }
    }
  }

  mutating func remove(before index: LogIndex) {
    while let first = batches.first, first.index < index { removeOldest() }
  }

  /// Flushed batches in order, the first one holding the key: as many as fit in `maximumBytes`, but one at least. nil when the
  /// key is not here.
  func read(_ key: LogKey, maximumBytes: Int) -> [RecordBatch]? {
    guard let first = position(of: key) else { return nil }
    var found: [RecordBatch] = []
    var bytes = 0
    for slot in batches.indices[first...] {
      let batch = batches[slot]
      bytes += batch.byteCount
      guard batch.index < flushed, found.isEmpty || bytes <= maximumBytes else { break }
      found.append(batch)
    }
    return found.isEmpty ? nil : found
  }

  /// Flushed batches of a partition, the first one holding the offset: as many as fit in `maximumBytes`, but one at least. nil when that is
  /// not here.
  mutating func read(_ partition: PartitionNumber, from offset: Offset, maximumBytes: Int) -> [TopicBatch]? {
    if sortedCount < batches.count { sortByPartition() }
    guard let batches = partitions[partition],
      let first = SortedSearch.lastIndex(
        below: batches.count, where: { batches[offset: $0].batch.baseOffset <= offset }),
      offset < batches[offset: first].batch.nextOffset
    else { return nil }
    var found: [TopicBatch] = []
    var bytes = 0
    for slot in first..<batches.count {
      let next = batches[offset: slot]
      bytes += next.batch.byteCount
      guard next.index < flushed, found.isEmpty || bytes <= maximumBytes else { break }
      found.append(next.batch)
    }
    return found.isEmpty ? nil : found
  }

  private func position(of key: LogKey) -> CircularBuffer<RecordBatch>.Index? {
    guard let oldest = batches.first else { return nil }
    switch key {
    case .index(let index):
      guard index >= oldest.index, index.rawValue - oldest.index.rawValue < UInt64(batches.count) else { return nil }
      return batches.index(batches.startIndex, offsetBy: Int(index.rawValue - oldest.index.rawValue))
    case .offset(let offset):
      guard offset >= oldest.baseOffset else { return nil }
      var low = batches.startIndex
      var count = batches.count
      while count > 0 {
        let middle = batches.index(low, offsetBy: count / 2)
        if batches[middle].nextOffset <= offset {
          low = batches.index(after: middle)
          count -= count / 2 + 1
        } else {
          count /= 2
        }
      }
      return low == batches.endIndex ? nil : low
    case .time:
      return nil
    }
  }

  /// The memory that a batch keeps alive, which may exceed its own size, plus that of its partitions' entries.
  private static func cost(_ batch: RecordBatch) -> Int {
    max(batch.buffer.storageCapacity, batch.byteCount) + batch.topicPartCount * MemoryLayout<PartitionBatch>.stride
  }
}

extension CircularBuffer {
  fileprivate subscript(offset distance: Int) -> Element { self[index(startIndex, offsetBy: distance)] }
}
