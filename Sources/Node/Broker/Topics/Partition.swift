package import CommitLog
package import LogFormat
package import NIOCore
package import ReplicaInterface
import ReplicatedState

/// One partition as a reader or writer with one isolation level sees it. Topic `log` is one like any other, and only this type
/// and its batches know that it has another format.
package struct Partition: Sendable {
  /// Read at a time in search of a transaction's marker, which is seldom far.
  private static let searchBytes = 256 << 10

  let log: any ReplicatedLog
  let traffic: TopicTraffic
  package let number: PartitionNumber
  package let isolation: Isolation

  /// The offsets that this reader can read, or nil if the topic was deleted.
  package var extent: LogExtent? { log.extent(of: number, isolation) }
  /// The bounds for both isolation levels, or nil if the topic was deleted.
  package var offsets: PartitionBounds? { log.offsets(of: number) }
  /// Behind the last record, though an open transaction may keep this reader from it for now.
  package var highWatermark: Offset? { log.extent(of: number, .readUncommitted)?.end }

  /// The counters of the partition's topic, or nil if the topic was deleted.
  var counters: TopicCounters? { traffic.counters(of: number) }

  private var hidesAborted: Bool { isolation == .readCommitted && number != .log }

  /// As ``read(from:maximumBytes:)``, at once; nil when the batches are not in memory.
  package func readCached(from offset: Offset, maximumBytes: Int) -> [StoredRecords]? {
    guard let batches = log.cachedBatches(of: number, from: offset, maximumBytes: maximumBytes) else { return nil }
    guard hidesAborted else { return batches }
    return search(in: batches).flatMap { $0.next == nil ? $0.stored : nil }
  }

  /// Batches from the one that holds `offset` on: about `maximumBytes` of them, at least one. Empty when retention has removed
  /// the offset meanwhile, or the topic was deleted.
  package func read(from offset: Offset, maximumBytes: Int) -> EventLoopFuture<[StoredRecords]> {
    markingAborted(log.batches(of: number, from: offset, maximumBytes: maximumBytes))
  }

  /// The same for a Fetch. It fails with ``RemoteMiss`` if the batches have to come from object storage first.
  func readLoaded(from offset: Offset, maximumBytes: Int) -> EventLoopFuture<[StoredSpan]> {
    markingAborted(log.loadedBatches(of: number, from: offset, maximumBytes: maximumBytes), from: offset)
  }

  func markingAborted(_ read: EventLoopFuture<[StoredSpan]>, from offset: Offset) -> EventLoopFuture<[StoredSpan]> {
    guard hidesAborted else { return read }
    return read.flatMap { spans in
      areCommitted(spans, from: offset)
        ? read : finish(search(in: spans.batches)).map { $0.map(StoredSpan.batch) }
    }
  }

  /// Whether that is known without a look at each batch.
  private func areCommitted(_ spans: [StoredSpan], from offset: Offset) -> Bool {
    guard let extent, extent.end > extent.start, let last = spans.last, last.nextOffset <= extent.end else {
      return false
    }
    return spans.allSatisfy { span in if case .joined(let batches) = span { !batches.isTransactional } else { false } }
      || log.transactions?.aborts(in: number).isEmpty(from: offset) == true
  }

  func isCached(_ offset: Offset) -> Bool { log.isCached(offset, of: number) }

  /// Whether reading there may need object storage.
  package func isStored(_ offset: Offset) -> Bool { log.isStored(offset, of: number) }

  /// Where its records are on this node. nil: the topic was deleted.
  package func tiers() -> EventLoopFuture<TierOffsets?> { log.tiers(of: number) }

  /// Whether batches may be read before a consumer asks for them. Object storage has its own read-ahead. Of a compacted topic, a record
  /// that was read early could outlast the tombstone that deletes it.
  func mayReadAhead(at offset: Offset) -> Bool {
    extent?.contains(offset) == true && log.topics?.topic(of: number)?.settings.needsKeys != true && !isStored(offset)
  }

  private func markingAborted(_ read: EventLoopFuture<[StoredRecords]>) -> EventLoopFuture<[StoredRecords]> {
    hidesAborted ? read.flatMap { finish(search(in: $0)) } : read
  }

  /// nil: the topic was deleted.
  private func search(in stored: [StoredRecords]) -> AbortSearch? {
    guard let extent, let aborts = log.transactions?.aborts(in: number) else { return nil }
    // If the start has moved past an open transaction during the read, so has the stable end. Its records must not be shown.
    let end = extent.end > extent.start ? extent.end : Offset(0)
    return AbortSearch(stored.compactMap(\.batchOfTopic).prefix { $0.baseOffset < end }, aborts)
  }

  private func finish(_ search: AbortSearch?) -> EventLoopFuture<[StoredRecords]> {
    guard let search, let next = search.next else {
      return log.environment.eventLoop.makeSucceededFuture(search?.stored ?? [])
    }
    return log.batches(of: number, from: next, maximumBytes: Self.searchBytes).flatMap { stored in
      finish(stored.isEmpty ? nil : stored.compactMap(\.batchOfTopic).reduce(into: search) { $0.pass($1) })
    }
  }

  /// The first offset that was appended at `time` or later; the end if none was.
  package func offset(at time: Timestamp) -> EventLoopFuture<Offset> {
    log.offset(in: number, at: time).map { min($0, extent?.end ?? $0) }
  }

  /// The end of the records that were appended before `time` by the calendar.
  func end(appendedBefore time: Timestamp) -> EventLoopFuture<Offset> {
    log.end(of: number, appendedBefore: time).map { min($0, extent?.end ?? $0) }
  }

  /// Where a search by the records' own timestamps goes on.
  package func nextStep(of search: TimeSearch) -> EventLoopFuture<TimeSearch.Step> {
    log.nextStep(of: search, in: number)
  }

  /// As ``read(from:maximumBytes:)``, without read-ahead.
  package func read(_ range: TimedRange) -> EventLoopFuture<[StoredRecords]> {
    markingAborted(log.batches(of: number, in: range))
  }

  /// Completes when everything that was acknowledged before this call can be read here.
  package func confirmEnd(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void) {
    log.confirmEnd(completion: completion)
  }

  /// Runs `action` when the record at `offset` can be read or the topic is deleted: at once if that is so already.
  ///
  /// - Parameter giveUp: runs instead when this node does not receive the leader's entries.
  package func whenReadable(
    _ offset: Offset, orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter {
    log.wait(for: offset, in: number, isolation, orElse: giveUp, action)
  }

  /// Runs `action` once ``offsets`` has changed, or with a reason when this node does not receive the leader's entries.
  package func whenChanged(_ action: @escaping (EndUnconfirmed?) -> Void) -> ReadWaiter {
    log.waitForChange(of: number, action)
  }

  package func cancel(_ waiter: ReadWaiter) { log.cancel(waiter, in: number) }
}

extension StoredRecords {
  /// nil for a batch of `log`.
  package var batchOfTopic: TopicBatch? {
    switch self {
    case .topic(let batch), .aborted(let batch): batch
    case .log: nil
    }
  }
}

extension AbortSearch {
  fileprivate var stored: [StoredRecords] { batches.map { $1 ? .aborted($0) : .topic($0) } }
}
