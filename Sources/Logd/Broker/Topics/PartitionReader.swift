import CommitLog
import NIOCore

/// What consumers of one partition read from: a topic's, or the log that was there before topics.
protocol PartitionReader: Sendable {
  /// nil: the partition is gone.
  var extent: LogExtent? { get }
  /// Behind the last record, though an open transaction may keep this reader from it for now.
  var highWatermark: Offset? { get }
  /// nil when the offset is not in memory.
  func readCached(from offset: Offset, maximumBytes: Int) -> [StoredRecords]?
  func read(from offset: Offset, maximumBytes: Int) -> EventLoopFuture<[StoredRecords]>
  /// Decompresses a batch off the event loop.
  func open(_ stored: StoredRecords) -> EventLoopFuture<OpenedRecords>
  func offset(at time: Timestamp) -> EventLoopFuture<Offset>
  func confirmEnd(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void)
  func whenReadable(
    _ offset: Offset, orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter
  func cancel(_ waiter: ReadWaiter)
}

/// A partition of a topic.
struct TopicPartitionReader: PartitionReader {
  /// Read at a time in search of a marker, which is seldom far.
  private static let searchBytes = 256 << 10

  let log: any TopicLog
  let partition: PartitionNumber
  let isolation: Isolation

  var extent: LogExtent? { log.extent(of: partition, isolation) }
  var highWatermark: Offset? { log.extent(of: partition, .readUncommitted)?.end }

  func readCached(from offset: Offset, maximumBytes: Int) -> [StoredRecords]? {
    guard let batches = log.readCached(partition, from: offset, maximumBytes: maximumBytes) else { return nil }
    guard isolation == .readCommitted else { return batches.map { .topic($0) } }
    return search(in: batches).flatMap { $0.next == nil ? $0.stored : nil }
  }

  func read(from offset: Offset, maximumBytes: Int) -> EventLoopFuture<[StoredRecords]> {
    let read = log.read(partition, from: offset, maximumBytes: maximumBytes)
    guard isolation == .readCommitted else { return read.map { $0.map { .topic($0) } } }
    return read.flatMap { finish(search(in: $0)) }
  }

  /// nil: the partition is gone.
  private func search(in batches: [TopicBatch]) -> AbortSearch? {
    guard let end = extent?.end, let aborts = log.transactions?.aborts(in: partition) else { return nil }
    return AbortSearch(batches.prefix { $0.baseOffset < end }, aborts)
  }

  private func finish(_ search: AbortSearch?) -> EventLoopFuture<[StoredRecords]> {
    guard let search, let next = search.next else { return log.eventLoop.makeSucceededFuture(search?.stored ?? []) }
    return log.read(partition, from: next, maximumBytes: Self.searchBytes).flatMap { batches in
      // With none, retention has removed them meanwhile.
      finish(batches.isEmpty ? nil : batches.reduce(into: search) { $0.pass($1) })
    }
  }

  func open(_ stored: StoredRecords) -> EventLoopFuture<OpenedRecords> {
    guard case .topic(let batch) = stored else { preconditionFailure("a batch of `log` in partition \(partition)") }
    return log.records(of: batch).map { .topic($0) }
  }

  func offset(at time: Timestamp) -> EventLoopFuture<Offset> {
    log.offset(of: partition, at: time).map { min($0, extent?.end ?? $0) }
  }

  func confirmEnd(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void) {
    log.confirmEnd(completion: completion)
  }

  func whenReadable(
    _ offset: Offset, orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter {
    log.whenReadable(partition, offset, isolation, orElse: giveUp, action)
  }

  func cancel(_ waiter: ReadWaiter) { log.cancel(waiter, of: partition) }
}

extension AbortSearch {
  var stored: [StoredRecords] { batches.map { $1 ? .aborted($0) : .topic($0) } }
}

/// The one partition of topic `log`.
struct LogReader: PartitionReader {
  let log: any RecordLog

  var extent: LogExtent? { log.extent }
  var highWatermark: Offset? { log.extent.end }

  func readCached(from offset: Offset, maximumBytes: Int) -> [StoredRecords]? {
    log.readCached(from: offset, maximumBytes: maximumBytes).map(Self.stored)
  }

  func read(from offset: Offset, maximumBytes: Int) -> EventLoopFuture<[StoredRecords]> {
    log.read(from: offset, maximumBytes: maximumBytes).map(Self.stored)
  }

  /// Entries without records lie between the others.
  private static func stored(_ batches: [RecordBatch]) -> [StoredRecords] {
    batches.filter { $0.count > 0 }.map { .log($0) }
  }

  func open(_ stored: StoredRecords) -> EventLoopFuture<OpenedRecords> {
    guard case .log(let batch) = stored else { preconditionFailure("a batch of a topic in `log`") }
    return log.records(of: batch).map { .log($0.makeIterator(), batch.appendTime) }
  }

  func offset(at time: Timestamp) -> EventLoopFuture<Offset> { log.offset(at: time) }

  func confirmEnd(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void) {
    log.confirmEnd(completion: completion)
  }

  func whenReadable(
    _ offset: Offset, orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter {
    log.whenReadable(offset, orElse: giveUp, action)
  }

  func cancel(_ waiter: ReadWaiter) { log.cancel(waiter) }
}
