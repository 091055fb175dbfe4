/// The records of a log, in order.
///
/// ```swift
/// for try await record in client.consume(from: .latest, follow: true) { … }
/// ```
///
/// Records arrive in batches, and are read ahead of the iteration, up to ``ClientConfiguration/readAheadBytes``. At the
/// end of the log, they arrive as they are written. If the server fails, lags or is cut off, another one
/// takes over, without gaps or duplicates. Each iteration is a separate call, which starts with the first `next()` and
/// ends with the iterator.
public struct Consumer: AsyncSequence, Sendable {
  /// A record.
  public typealias Element = Record
  /// See ``AsyncIterator/next()``.
  public typealias Failure = any Error

  let calls: CallSequence<Record>

  /// Starts an iteration.
  public func makeAsyncIterator() -> AsyncIterator {
    AsyncIterator(calls: self.calls.makeAsyncIterator())
  }

  /// An iteration over the records.
  public struct AsyncIterator: AsyncIteratorProtocol {
    var calls: CallSequence<Record>.AsyncIterator

    /// The next record; `nil` at the end.
    ///
    /// - Throws: ``ProgLogError/outOfRange(requested:range:)`` if the log does not contain the first record, or if
    ///   records were removed before they were read; the errors of every call; `CancellationError`.
    public mutating func next(isolation actor: isolated (any Actor)?) async throws -> Record? {
      try await self.calls.next(isolation: actor)
    }

    /// The next record; `nil` at the end.
    public mutating func next() async throws -> Record? {
      try await self.calls.next(isolation: nil)
    }
  }

  /// The same records in batches, each with all records that have arrived, and at least one.
  public var batches: Batches { Batches(calls: self.calls) }

  /// Records in batches, each with all records that have arrived.
  public struct Batches: AsyncSequence, Sendable {
    /// At least one record.
    public typealias Element = [Record]
    /// See ``Consumer/AsyncIterator/next()``.
    public typealias Failure = any Error

    let calls: CallSequence<Record>

    /// Starts an iteration.
    public func makeAsyncIterator() -> AsyncIterator {
      AsyncIterator(calls: self.calls.makeAsyncIterator())
    }

    /// An iteration over the batches.
    public struct AsyncIterator: AsyncIteratorProtocol {
      var calls: CallSequence<Record>.AsyncIterator

      /// The next records; `nil` at the end.
      ///
      /// - Throws: the same as ``Consumer/AsyncIterator/next()``.
      public mutating func next(isolation actor: isolated (any Actor)?) async throws -> [Record]? {
        try await self.calls.nextBatch()
      }

      /// The next records; `nil` at the end.
      public mutating func next() async throws -> [Record]? {
        try await self.calls.nextBatch()
      }
    }
  }
}

extension ProgLogClient {
  /// The records from `position` on, in order.
  ///
  /// - Parameters:
  ///   - position: where to start.
  ///   - follow: whether to wait for new records. If not, the sequence ends after the record that was the newest when
  ///     it started.
  ///   - limit: the number of records after which the sequence ends.
  public func consume(
    from position: ConsumePosition, follow: Bool = false, limit: UInt64? = nil
  ) -> Consumer {
    Consumer(
      calls: CallSequence<Record>(limit: self.configuration.readAheadBytes) { records in
        guard let bounds = try await self.bounds(in: .log, from: position, follow: follow, limit: limit) else { return }
        try await self.read(.log, from: ConsumerPosition(bounds), follow: follow, into: records)
      })
  }

  /// Hands on records until the position is at its end.
  ///
  /// - Parameters:
  ///   - share: how many read into the same channel, each its part.
  ///   - questions: of all of them.
  ///   - group: of the connections.
  func read<Position: ReadPosition>(
    _ source: RecordSource, from position: Position, follow: Bool, into records: BoundedChannel<Position.Element>,
    share: Int = 1, questions: TailQuestions = TailQuestions(), group: Int = 0
  ) async throws {
    let stream = ConsumeStream(self.configuration, from: position, follows: follow, records: records, share: share)
    let next = { stream.next }
    try await self.resuming(source, from: next, follows: follow, group: group) { node, options, answerTimeout in
      try await stream.run(
        on: node, options: options, answerTimeout: answerTimeout, questions: questions, reading: source
      ) {
        self.cluster.canReachLeader(insteadOf: node)
      }
    }
  }

  /// The first offset, and the one to stop at; `nil` when there is nothing to read.
  func bounds(
    in source: RecordSource, from position: ConsumePosition, follow: Bool, limit: UInt64?
  ) async throws -> Range<UInt64>? {
    if limit == 0 { return nil }
    if case .offset(let offset) = position, follow {
      return try ConsumerPosition.bounds(from: offset, in: nil, limit: limit)
    }
    let log = try await self.find(.latest, in: source).extent
    let first: UInt64
    switch position {
    case .earliest: first = log.lowerBound
    case .latest: first = log.upperBound
    case .offset(let offset): first = offset
    case .time(let time):
      first = min(max(try await self.find(.time(time), in: source).offset, log.lowerBound), log.upperBound)
    }
    return try ConsumerPosition.bounds(from: first, in: follow ? nil : log, limit: limit)
  }
}
