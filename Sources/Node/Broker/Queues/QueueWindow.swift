import GroupProtocols
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// A part of a partition that was read for a queue.
struct QueueWindow: Sendable {
  struct Item: Sendable {
    var offset: Offset
    var record: TopicRecord
  }

  /// Small records take far more memory as items than in their batch.
  private static let maximumItems = 4096
  /// Smaller batches are sent whole, however few of their records a worker gets, because that is cheaper than to open them.
  private static let leastOpenedBytes = 32 << 10
  /// The same for batches that are open already.
  private static let leastTrimmedBytes = 1 << 10

  private(set) var layout: RecordLayout
  /// The batches with records to deliver. The first and the last may reach beyond the layout.
  private var batches: [TopicBatch] = []
  /// nil: the batches were not opened.
  private var items: [Item]?
  /// An estimate of the memory that the window keeps.
  private(set) var byteCount = 0

  var isOpen: Bool { items != nil }

  /// Takes the batches as they are. Returns nil if the first has to be opened to know its offsets, or to be sent.
  init?(_ stored: [StoredRecords], from start: Offset) {
    layout = RecordLayout(offsets: start..<start, runs: [])
    for next in stored where next.nextOffset > start {
      if !next.isHidden {
        guard case .topic(let batch) = next, (batch.baseOffset..<batch.nextOffset).length == batch.count else { break }
        layout.runs.append(batch.baseOffset..<batch.nextOffset)
        batches.append(batch)
      }
      byteCount += next.byteCount
      layout.offsets = start..<next.nextOffset
    }
    if layout.offsets.isEmpty { return nil }
  }

  /// Decompresses about 1 MiB of records at most. Call it within ``Decompressions/run(for:holding:_:)``.
  init(
    opening stored: [StoredRecords], from start: Offset, timeHeader: String?, with decompressions: Decompressions
  ) throws {
    layout = RecordLayout(offsets: start..<start, runs: [])
    var (items, bytes) = ([Item](), 0)
    var isFull: Bool { items.count >= Self.maximumItems || bytes >= RecordWindow.maximumBytes }
    for next in stored where next.nextOffset > start {
      var end = next.nextOffset
      if !next.isHidden {
        var window = try decompressions.window(of: next, from: start)
        let first = items.count
        while !isFull, let (offset, record) = window.next() {
          guard offset >= start else { continue }
          let continuesRun = items.count > first && layout.runs.last?.upperBound == offset
          layout.runs.append((continuesRun ? layout.runs.removeLast().lowerBound : offset)..<offset.advanced(by: 1))
          items.append(Item(offset: offset, record: record))
          if let timeHeader, let time = DeliveryTime(of: record, header: timeHeader) {
            layout.times.append((offset, time))
          }
          bytes += record.byteCount + record.headers.count * MemoryLayout<TopicRecord.Header>.stride
        }
        // A batch always has its last record, so any other end means that the rest was not read.
        guard let last = items[first...].last else { throw BrokerError.unreadable(start, nil) }
        end = last.offset.advanced(by: 1)
        batches.append(next.batchOfTopic ?? Self.batch(of: items[first...], epoch: next.origin?.epoch ?? 0))
        byteCount += window.byteCount
      }
      layout.offsets = start..<end
      if isFull || end < next.nextOffset { break }
    }
    byteCount += stored.reduce(items.count * MemoryLayout<Item>.stride) { $0 + $1.byteCount }
    self.items = items
  }

  /// Encodes consecutive records for Kafka's clients.
  private static func batch(of items: ArraySlice<Item>, epoch: Int32) -> TopicBatch {
    var builder = TopicBatch.Builder()
    for item in items { builder.append(item.record) }
    var batch = builder.finish()
    batch.stamp(baseOffset: items[items.startIndex].offset, term: Term(UInt64(clamping: epoch)))
    return batch
  }

  func items(in offsets: Range<Offset>) -> ArraySlice<Item> {
    guard let items else { preconditionFailure("the records of \(layout.offsets) were not opened") }
    let rest = items[items.sortedIndex { $0.offset < offsets.lowerBound }...]
    return rest[..<rest.sortedIndex { $0.offset < offsets.upperBound }]
  }

  /// Whether a worker that gets so many records from `start` on would be sent a large batch that it mostly skips.
  func isWorthOpening(at start: Offset, for count: Int) -> Bool {
    guard !isOpen, let batch = batches[batches.sortedIndex { $0.nextOffset <= start }...].first else { return false }
    return batch.byteCount >= Self.leastOpenedBytes && count < batch.count / 2
  }

  /// Returns each batch that has some of the records, once, or new batches of only these records if those are much smaller.
  func batches(holding ranges: [UnfinishedRange]) -> [TopicBatch] {
    var (found, rest) = ([TopicBatch](), batches[...])
    for range in ranges {
      rest = rest[rest.sortedIndex { $0.nextOffset <= range.offsets.lowerBound }...]
      while let batch = rest.first, batch.baseOffset < range.offsets.upperBound { found.append(rest.removeFirst()) }
    }
    guard isOpen else { return found }
    return found.flatMap { batch in
      let rest = ranges[ranges.sortedIndex { $0.offsets.upperBound <= batch.baseOffset }...]
      return trimmed(batch, to: rest.prefix { $0.offsets.lowerBound < batch.nextOffset })
    }
  }

  private func trimmed(_ batch: TopicBatch, to ranges: ArraySlice<UnfinishedRange>) -> [TopicBatch] {
    guard batch.byteCount >= Self.leastTrimmedBytes else { return [batch] }
    let runs = ranges.map { items(in: $0.offsets.clamped(to: batch.baseOffset..<batch.nextOffset)) }
    let bytes = runs.joined().reduce(runs.count * TopicBatchLayout.payload) {
      $0 + $1.record.byteCount + TopicRecord.overheadBytes
    }
    guard 2 * bytes < batch.byteCount else { return [batch] }
    return runs.map { run in
      let part = Self.batch(of: run, epoch: batch.leaderEpoch)
      return batch.hasAppendTime ? part.withAppendTime(batch.maximumTimestamp) : part
    }
  }

  /// Returns the layout from `start` on, as far as it fits into `maximumBytes`.
  ///
  /// - Parameters:
  ///   - asRecords: whether single records are sent, and not batches.
  ///   - takesFirst: whether the first one is included even if it does not fit.
  func layout(from start: Offset, maximumBytes: Int, asRecords: Bool, takesFirst: Bool) -> RecordLayout {
    guard byteCount > maximumBytes else { return layout }
    var (bytes, end) = (0, layout.offsets.upperBound)
    func exceeds(_ added: Int) -> Bool {
      defer { bytes += added }
      return bytes + added > maximumBytes && (bytes > 0 || !takesFirst)
    }
    if asRecords {
      end = items(in: start..<end).first { exceeds($0.record.byteCount + TopicRecord.overheadBytes) }?.offset ?? end
    } else {
      end =
        batches[batches.sortedIndex { $0.nextOffset <= start }...].first { exceeds($0.byteCount) }?.baseOffset ?? end
    }
    var part = layout
    part.offsets = start..<max(start, end)
    return part
  }
}
