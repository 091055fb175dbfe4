import CommitLog
package import LogFormat
import NIOCore
package import ReplicaInterface

/// The shell of ``TimeSearch``: finds a record of one partition by its own timestamp. It runs on the log's event loop.
package final class TimestampSearch {
  /// The time is in milliseconds, and the epoch is that of the record's batch; nil: there is no such record.
  package typealias Found = Result<(offset: Offset, time: Int64, epoch: Int32)?, BrokerError>

  private struct RecordsRemoved: Error, CustomStringConvertible {
    var description: String { "the records were removed during the search" }
  }

  private let partition: Partition
  private let user: String?
  private let isAbandoned: () -> Bool
  private let decompressions: Decompressions
  private let completion: (Found) -> Void
  private var search: TimeSearch
  private var epochOfBest: Int32 = -1

  /// - Parameter time: the first record of then or later is wanted; nil: the one with the largest time.
  package init(
    _ partition: Partition, _ extent: LogExtent, for time: Timestamp?, by caller: Caller, gate: Gate,
    isAbandoned: @escaping () -> Bool, completion: @escaping (Found) -> Void
  ) {
    self.partition = partition
    user = caller.user
    self.isAbandoned = isAbandoned
    decompressions = gate.decompressions
    self.completion = completion
    search = TimeSearch(for: time, in: extent.start..<extent.end)
  }

  package func advance() {
    guard let extent = partition.extent else {
      return completion(.failure(.notWritten(.partitionDeleted)))
    }
    // Retention goes on while an index is rebuilt.
    search.markRead(Offset(0)..<extent.start)
    guard !search.isFinished else { return finish() }
    after(partition.nextStep(of: search)) { step in
      switch step {
      case .read(let range): self.read(range)
      case .askAgain: self.advance()
      case .finished: self.finish()
      }
    }
  }

  private func after<Value: Sendable>(_ work: EventLoopFuture<Value>, _ next: @escaping (Value) -> Void) {
    work.assumeIsolated().whenComplete { result in
      switch result {
      case .success(let value): if !self.isAbandoned() { next(value) }
      case .failure(let error): self.completion(.failure(.timeNotFound(error)))
      }
    }
  }

  private func finish() { completion(.success(search.best.map { ($0.offset, $0.time.milliseconds, epochOfBest) })) }

  private func read(_ range: TimedRange) {
    after(partition.read(range)) { batches in
      guard let next = batches.last?.nextOffset, next > range.offsets.lowerBound else {
        return self.completion(.failure(.timeNotFound(RecordsRemoved())))
      }
      self.search.markRead(range.offsets.lowerBound..<next)
      self.inspect(batches[...])
    }
  }

  private func inspect(_ batches: ArraySlice<StoredRecords>) {
    guard let index = batches.firstIndex(where: { $0.mayImprove(search) }) else { return advance() }
    // Only the result leaves the job: the records may have 64 MiB.
    let held = batches.reduce(0) { $0 + $1.byteCount }
    let searched = decompressions.run(for: user, holding: held) { [search, batch = batches[index]] in
      var search = search
      var records = try batch.open()
      while let (offset, record) = records.next() { search.take(record.timestamp, at: offset) }
      return search
    }
    after(searched) { [self] in
      if $0.best?.offset != search.best?.offset { epochOfBest = batches[index].leaderEpoch }
      search = $0
      inspect(batches[(index + 1)...])
    }
  }
}
