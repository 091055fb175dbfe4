package import CommitLog
package import NIOCore
import Synchronization

// Forwarding for code that has not moved to ``ReplicatedLog`` and ``StateViews`` yet.

extension ReplicaState {
  struct LegacyTopics { var readable: ReadableTopics }
  struct LegacyReadable { var end: LogEnd }

  var ledger: LogLedger { views.proposed }
  var topics: LegacyTopics { LegacyTopics(readable: views.committed) }
  var readable: LegacyReadable { LegacyReadable(end: views.end) }
}

extension Replica {
  func commit(_ entries: [RecordBatch], _ completion: @escaping (ProduceError?) -> Void) {
    propose(entries, completion)
  }
}

extension Replica: RecordLog {
  /// The end is read first: who sees that of a log that was replaced sees its start, too.
  package var extent: LogExtent {
    let end = readableEnd.load(ordering: .acquiring)
    let start = readableStart.load(ordering: .acquiring)
    return LogExtent(start: Offset(min(start, end)), end: Offset(end))
  }

  package func read(from offset: Offset, maximumBytes: Int) -> EventLoopFuture<[RecordBatch]> {
    eventLoop.flatSubmit { self.batches(of: .log, from: offset, maximumBytes: maximumBytes) }.flatMapThrowing {
      guard $0.isEmpty else { return $0.compactMap(\.logBatch) }
      throw LogError.outOfRange(requested: offset, start: self.extent.start, end: self.extent.end)
    }
  }

  package func readCached(from offset: Offset, maximumBytes: Int) -> [RecordBatch]? {
    cachedBatches(of: .log, from: offset, maximumBytes: maximumBytes)?.compactMap(\.logBatch)
  }

  package func records(of batch: RecordBatch) -> EventLoopFuture<Records> {
    environment.runBlocking { try batch.records }
  }

  package func offset(at time: Timestamp) -> EventLoopFuture<Offset> {
    eventLoop.flatSubmit { self.offset(in: .log, at: time) }
  }

  package func whenReadable(
    _ offset: Offset, orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter { wait(for: offset, in: .log, .readUncommitted, orElse: giveUp, action) }

  package func cancel(_ waiter: ReadWaiter) { cancel(waiter, in: .log) }
}

extension Replica: TopicLog {
  package func change(_ change: TopicChange, completion: @escaping (Result<Void, TopicChangeError>) -> Void) {
    submit(.topic(change)) { result in
      switch result {
      case .success: completion(.success(()))
      case .failure(.topic(let refusal)): completion(.failure(.refused(refusal)))
      case .failure(.unsupported(let version)): completion(.failure(.unsupported(version)))
      case .failure(let other): completion(.failure(.notWritten(other.writeError)))
      }
    }
  }

  package func change(
    _ change: GroupChange, of group: String, completion: @escaping (Result<Void, ProduceError>) -> Void
  ) {
    submit(.group(group, change)) { completion($0.map { _ in }.mapError(\.writeError)) }
  }

  package func transact(
    _ request: TransactionRequest, of name: String, completion: @escaping (Result<ProducerEpoch, ProduceError>) -> Void
  ) {
    submit(.transaction(name, request)) { result in
      completion(
        result.mapError(\.writeError).flatMap {
          if case .producer(let producer) = $0 { .success(producer) } else { .failure(.notReady) }
        })
    }
  }

  package func readCached(_ partition: PartitionNumber, from offset: Offset, maximumBytes: Int) -> [TopicBatch]? {
    cachedBatches(of: partition, from: offset, maximumBytes: maximumBytes)?.compactMap(\.topicBatch)
  }

  package func read(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) -> EventLoopFuture<[TopicBatch]> {
    batches(of: partition, from: offset, maximumBytes: maximumBytes).map { $0.compactMap(\.topicBatch) }
  }

  package func records(of batch: TopicBatch) -> EventLoopFuture<TopicRecords> {
    environment.runBlocking { try batch.records }
  }

  package func offset(of partition: PartitionNumber, at time: Timestamp) -> EventLoopFuture<Offset> {
    offset(in: partition, at: time)
  }

  package func whenReadable(
    _ partition: PartitionNumber, _ offset: Offset, _ isolation: Isolation, orElse giveUp: ((EndUnconfirmed) -> Void)?,
    _ action: @escaping () -> Void
  ) -> ReadWaiter { wait(for: offset, in: partition, isolation, orElse: giveUp, action) }

  package func cancel(_ waiter: ReadWaiter, of partition: PartitionNumber) { cancel(waiter, in: partition) }
}

extension Command.Failure {
  fileprivate var writeError: ProduceError { if case .notWritten(let error) = self { error } else { .notReady } }
}

extension StoredRecords {
  fileprivate var logBatch: RecordBatch? { if case .log(let batch) = self { batch } else { nil } }
  fileprivate var topicBatch: TopicBatch? { if case .topic(let batch) = self { batch } else { nil } }
}
