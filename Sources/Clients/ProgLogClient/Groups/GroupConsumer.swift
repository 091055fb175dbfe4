import Synchronization

/// The records of the partitions that a consumer group has given to this member.
///
/// ``ProgLogClient/withConsumer(group:topics:from:follow:limit:configuration:_:)`` makes one, and <doc:ConsumerGroups>
/// explains it.
///
/// Every record is delivered at least once. It counts as processed when the program asks for the next one, or calls
/// ``commit()``, and only the offsets of processed records are committed. So a record on which the loop throws or
/// breaks is delivered again.
///
/// Iterate once, over either the records or the ``batches``.
public final class GroupConsumer: AsyncSequence, Sendable {
  /// A record, with its topic, partition and offset.
  public typealias Element = ConsumedRecord
  /// See ``AsyncIterator/next()``.
  public typealias Failure = any Error

  private let session: GroupSession
  private let isIterated = Atomic(false)

  init(_ session: GroupSession) {
    self.session = session
  }

  /// The partitions that the member has now, by topic. Empty while it joins.
  public var partitions: [String: [Int]] {
    let topics = self.session.assignment?.topics.filter { !$0.partitions.isEmpty } ?? []
    return Dictionary(topics.map { ($0.name, $0.partitions) }) { $1 }
  }

  /// Counts all records that were delivered so far as processed, and waits until their offsets are committed.
  ///
  /// Offsets are committed without this, too. Call it before you leave the loop early, or where a record must not be
  /// delivered again once the program has gone on.
  ///
  /// - Throws: ``ProgLogError/server(_:)`` with the reason `MEMBER_FENCED` if the member has lost its partitions
  ///   meanwhile: it can go on, and the records are delivered again. The errors of every call; `CancellationError`.
  public func commit() async throws { try await self.session.commit() }

  /// Appends what the program has made of the last record or batch, and commits that record or batch in the same step: so each
  /// has its effect exactly once. Call it at most once for each.
  ///
  /// - Throws: as ``ProgLogClient/append(_:)`` and ``commit()``. Let the error end the loop: the next consumer then starts
  ///   after the last append that was made. A loop that goes on counts the records as processed.
  @discardableResult
  package func append(_ partitions: [PartitionAppend]) async throws -> [Range<UInt64>] {
    try await self.session.append(partitions)
  }

  /// Starts the iteration.
  public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(session: self.beginIteration()) }

  private func beginIteration() -> GroupSession {
    // A second one would mark the record as processed on which the first has failed, or still works.
    precondition(!self.isIterated.exchange(true, ordering: .relaxed), "a GroupConsumer can be iterated only once")
    return self.session
  }

  /// The iteration over the records.
  public struct AsyncIterator: AsyncIteratorProtocol {
    let session: GroupSession

    /// Counts the last record as processed, and returns the next one; `nil` at the end.
    ///
    /// - Throws: ``ProgLogError/server(_:)`` if the member cannot join, or with the reason `OFFSET_OUT_OF_RANGE` if a
    ///   partition does not have the group's offset; ``ProgLogError/deadlineExceeded(waitingFor:timeout:)`` if the last
    ///   record took longer than ``GroupConfiguration/processingTimeout``. The errors of every call;
    ///   `CancellationError`.
    public mutating func next(isolation actor: isolated (any Actor)?) async throws -> ConsumedRecord? {
      try await self.session.next(atMost: 1)?.first
    }

    /// Counts the last record as processed, and returns the next one; `nil` at the end.
    public mutating func next() async throws -> ConsumedRecord? {
      try await self.next(isolation: nil)
    }
  }

  /// The same records in batches. Each has records of one partition that have arrived: at least one, and at most
  /// ``GroupConfiguration/batchRecords``.
  public var batches: Batches { Batches(consumer: self) }

  /// Records in batches. A batch counts as processed as a whole.
  public struct Batches: AsyncSequence, Sendable {
    /// At least one record.
    public typealias Element = [ConsumedRecord]
    /// See ``GroupConsumer/AsyncIterator/next()``.
    public typealias Failure = any Error

    let consumer: GroupConsumer

    /// Starts the iteration.
    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(session: self.consumer.beginIteration()) }

    /// The iteration over the batches.
    public struct AsyncIterator: AsyncIteratorProtocol {
      let session: GroupSession

      /// Counts the last batch as processed, and returns the next one; `nil` at the end.
      ///
      /// - Throws: the same as ``GroupConsumer/AsyncIterator/next()``.
      public mutating func next(isolation actor: isolated (any Actor)?) async throws -> [ConsumedRecord]? {
        try await self.session.next(atMost: self.session.configuration.batchRecords).map(Array.init)
      }

      /// Counts the last batch as processed, and returns the next one; `nil` at the end.
      public mutating func next() async throws -> [ConsumedRecord]? {
        try await self.next(isolation: nil)
      }
    }
  }
}

extension ProgLogClient {
  /// Is a member of a consumer group for as long as `body` takes.
  ///
  /// However `body` ends, also by cancellation, the member then commits what was processed and leaves the group.
  ///
  /// - Parameters:
  ///   - group: its name. The first member creates it.
  ///   - topics: at least one; all must exist.
  ///   - position: where a partition starts in which the group has no offset. Partitions that a topic gets while the
  ///     consumer runs are read from their beginning.
  ///   - follow: whether to wait for new records. If not, the sequence ends after the records that were the newest when
  ///     the member got its partitions.
  ///   - limit: the number of records after which the sequence ends.
  ///   - configuration: timeouts and limits.
  ///   - body: iterates over the consumer, which is of no use afterwards.
  /// - Throws: the error of `body`. If it has none or was cancelled, the reason why the last offsets could not be
  ///   committed.
  public func withConsumer<Result>(
    group: String, topics: [String], from position: ConsumePosition = .earliest, follow: Bool = false,
    limit: UInt64? = nil, configuration: GroupConfiguration = GroupConfiguration(),
    _ body: (GroupConsumer) async throws -> Result
  ) async throws -> Result {
    let session = GroupSession(
      GroupCalls(client: self, group: group), topics: topics, position: position, follow: follow, limit: limit,
      configuration: configuration)
    let result: Result
    do {
      result = try await withThrowingDiscardingTaskGroup { tasks in
        tasks.addTask { await session.run() }
        defer { tasks.cancelAll() }
        return try await body(GroupConsumer(session))
      }
    } catch let error as CancellationError {
      try await session.leave()
      throw error
    } catch {
      try? await session.leave()
      throw error
    }
    try await session.leave()
    return result
  }
}
