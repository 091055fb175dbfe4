/// The records of a topic: of one partition, or of all.
///
/// ```swift
/// for try await record in client.consume(topic: "orders", from: .earliest, follow: true) {
///   print(record.partition, record.offset, record.value ?? [])
/// }
/// ```
///
/// The records of a partition come in their order; those of different partitions come as they arrive. Records are read
/// ahead of the iteration, up to ``ClientConfiguration/readAheadBytes`` for all partitions together. If a server fails
/// or loses contact with the cluster, another one takes over, without gaps or duplicates. Each iteration is a call of
/// its own, which starts with the first `next()` and ends with the iterator.
public struct TopicConsumer: AsyncSequence, Sendable {
  /// A record, with its partition and offset.
  public typealias Element = ConsumedRecord
  /// See ``AsyncIterator/next()``.
  public typealias Failure = any Error

  let calls: CallSequence<ConsumedRecord>
  /// The number of records after which it ends.
  let limit: UInt64?

  /// Starts an iteration.
  public func makeAsyncIterator() -> AsyncIterator {
    AsyncIterator(batches: self.batches.makeAsyncIterator())
  }

  /// An iteration over the records.
  public struct AsyncIterator: AsyncIteratorProtocol {
    var batches: Batches.AsyncIterator
    private var batch: ArraySlice<ConsumedRecord> = []

    init(batches: Batches.AsyncIterator) {
      self.batches = batches
    }

    /// The next record; `nil` at the end.
    ///
    /// - Throws: ``ProgLogError/outOfRange(requested:range:)`` if the partition does not contain the first record, or
    ///   if records were removed before they were read; with several partitions, it is a ``ProgLogError/server(_:)`` of
    ///   reason `OFFSET_OUT_OF_RANGE` instead, whose metadata names the partition. The errors of every call;
    ///   `CancellationError`.
    public mutating func next(isolation actor: isolated (any Actor)?) async throws -> ConsumedRecord? {
      if let record = self.batch.popFirst() { return record }
      self.batch = try await self.batches.next(isolation: actor)?[...] ?? []
      return self.batch.popFirst()
    }

    /// The next record; `nil` at the end.
    public mutating func next() async throws -> ConsumedRecord? {
      try await self.next(isolation: nil)
    }
  }

  /// The same records in batches, each with all records that have arrived, and at least one.
  public var batches: Batches { Batches(calls: self.calls, limit: self.limit) }

  /// Records in batches, each with all records that have arrived.
  public struct Batches: AsyncSequence, Sendable {
    /// At least one record.
    public typealias Element = [ConsumedRecord]
    /// See ``TopicConsumer/AsyncIterator/next()``.
    public typealias Failure = any Error

    let calls: CallSequence<ConsumedRecord>
    let limit: UInt64?

    /// Starts an iteration.
    public func makeAsyncIterator() -> AsyncIterator {
      AsyncIterator(calls: self.calls.makeAsyncIterator(), left: self.limit)
    }

    /// An iteration over the batches.
    public struct AsyncIterator: AsyncIteratorProtocol {
      /// `nil` at the end: the call ends with it.
      var calls: CallSequence<ConsumedRecord>.AsyncIterator?
      var left: UInt64?

      /// The next records; `nil` at the end.
      ///
      /// - Throws: the same as ``TopicConsumer/AsyncIterator/next()``.
      public mutating func next(isolation actor: isolated (any Actor)?) async throws -> [ConsumedRecord]? {
        guard self.left != 0, var batch = try await self.calls?.nextBatch() else {
          self.calls = nil
          return nil
        }
        guard let left = self.left else { return batch }
        // Each partition may have as many.
        batch = Array(batch.prefix(Int(clamping: left)))
        self.left = left - UInt64(batch.count)
        if self.left == 0 { self.calls = nil }
        return batch
      }

      /// The next records; `nil` at the end.
      public mutating func next() async throws -> [ConsumedRecord]? {
        try await self.next(isolation: nil)
      }
    }
  }
}

extension ProgLogClient {
  /// The records of one partition from `position` on, in order.
  ///
  /// - Parameters:
  ///   - topic: its name.
  ///   - partition: from 0.
  ///   - position: where to start.
  ///   - follow: whether to wait for new records. If not, the sequence ends after the record that was the newest when
  ///     it started.
  ///   - limit: the number of records after which the sequence ends.
  public func consume(
    topic: String, partition: Int, from position: ConsumePosition, follow: Bool = false, limit: UInt64? = nil
  ) -> TopicConsumer {
    let place = TopicPartition(topic: topic, partition: partition)
    return TopicConsumer(
      calls: CallSequence(limit: self.configuration.readAheadBytes) { records in
        try await self.read(place, from: position, follow: follow, limit: limit, into: records)
      }, limit: limit)
  }

  /// The records of all partitions of a topic from `position` on.
  ///
  /// - Parameters:
  ///   - topic: its name.
  ///   - position: where each partition starts. One that does not have this offset is an error.
  ///   - offsets: partitions that start at an offset of their own. A program that stores the offset after the last
  ///     record it has handled, for each partition, continues there.
  ///   - follow: whether to wait for new records. If not, the sequence ends after the records that were the newest when
  ///     it started. Partitions that the topic gets in the meantime are read from their beginning, within about
  ///     ``ClientConfiguration/refreshInterval``.
  ///   - limit: the number of records after which the sequence ends.
  public func consume(
    topic: String, from position: ConsumePosition, continuing offsets: [Int: UInt64] = [:], follow: Bool = false,
    limit: UInt64? = nil
  ) -> TopicConsumer {
    TopicConsumer(
      calls: CallSequence(limit: self.configuration.readAheadBytes) { records in
        guard limit != 0 else { return }
        let reader = TopicReader(
          client: self, topic: topic, position: position, offsets: offsets, follow: follow, limit: limit,
          records: records)
        try await reader.run()
      }, limit: limit)
  }

  /// The records of some partitions, each up to an offset.
  ///
  /// - Parameters:
  ///   - ends: by partition, the first offset that is not read.
  ///   - follow: whether to wait until a partition has reached its end.
  package func consume(
    topic: String, from position: ConsumePosition, continuing offsets: [Int: UInt64], before ends: [Int: UInt64],
    follow: Bool, limit: UInt64?
  ) -> TopicConsumer {
    TopicConsumer(
      calls: CallSequence(limit: self.configuration.readAheadBytes) { records in
        try await TopicReader(
          client: self, topic: topic, position: position, offsets: offsets, follow: follow, limit: limit,
          records: records
        ).run(before: ends)
      }, limit: limit)
  }

  fileprivate func read(
    _ place: TopicPartition, from position: ConsumePosition, before end: UInt64 = .max, follow: Bool, limit: UInt64?,
    into records: BoundedChannel<ConsumedRecord>, share: Int = 1, questions: TailQuestions = TailQuestions()
  ) async throws {
    let source = RecordSource.partition(place)
    // Its end is that of the partition: how many records lie before it is not known.
    guard limit != 0, let bounds = try await self.bounds(in: source, from: position, follow: follow, limit: nil),
      bounds.lowerBound < end
    else {
      return
    }
    let stream = share > 1 ? self.partitionStreams.take() : nil
    defer { if let stream { self.partitionStreams.giveBack(stream) } }
    try await self.read(
      source, from: PartitionPosition(place, bounds.clamped(to: 0..<end), limit: limit), follow: follow, into: records,
      share: share,
      questions: questions, group: stream.map(PartitionStreams.group) ?? 0)
  }
}

/// Reads all partitions of a topic at once, each over a stream of its own.
private struct TopicReader: Sendable {
  private enum Event: Sendable {
    case partitionEnded
    /// The topic's layout as the cluster reports it now; `nil`: nobody answered.
    case topic(TopicLayout?)
  }

  let client: ProgLogClient
  let topic: String
  let position: ConsumePosition
  let offsets: [Int: UInt64]
  let follow: Bool
  let limit: UInt64?
  let records: BoundedChannel<ConsumedRecord>
  private let questions = TailQuestions()

  init(
    client: ProgLogClient, topic: String, position: ConsumePosition, offsets: [Int: UInt64], follow: Bool,
    limit: UInt64?, records: BoundedChannel<ConsumedRecord>
  ) {
    self.client = client
    self.topic = topic
    self.position = position
    self.offsets = offsets
    self.follow = follow
    self.limit = limit
    self.records = records
  }

  func run() async throws {
    let layout = try await self.client.topicLayout(self.topic)
    try await withThrowingTaskGroup(of: Event.self) { group in
      for partition in 0..<layout.partitions {
        let position = self.offsets[partition].map(ConsumePosition.offset) ?? self.position
        group.addTask { try await self.read(partition, from: position, of: layout.partitions) }
      }
      var count = layout.partitions
      if self.follow { group.addTask { try await self.nextLayout() } }
      while let event = try await group.next() {
        guard case .topic(let newLayout) = event else { continue }
        if let newLayout, newLayout.id != layout.id { throw ProgLogError.ofReplacedTopic(self.topic) }
        let present = max(count, newLayout?.partitions ?? 0)
        for partition in count..<present {
          // Everything in it is new.
          let position = self.offsets[partition].map(ConsumePosition.offset) ?? .earliest
          group.addTask { try await self.read(partition, from: position, of: present) }
        }
        count = present
        group.addTask { try await self.nextLayout() }
      }
    }
  }

  func run(before ends: [Int: UInt64]) async throws {
    try await withThrowingTaskGroup(of: Event.self) { group in
      for (partition, end) in ends {
        let position = self.offsets[partition].map(ConsumePosition.offset) ?? self.position
        group.addTask { try await self.read(partition, from: position, before: end, of: ends.count) }
      }
      for try await _ in group {}
    }
  }

  private func read(
    _ partition: Int, from position: ConsumePosition, before end: UInt64 = .max, of count: Int
  ) async throws -> Event {
    do {
      try await self.client.read(
        TopicPartition(topic: self.topic, partition: partition), from: position, before: end, follow: self.follow,
        limit: self.limit, into: self.records, share: count, questions: self.questions)
      return .partitionEnded
    } catch ProgLogError.outOfRange(let requested, let range) where count > 1 {
      throw ProgLogError.ofPartition(partition, in: self.topic, requested: requested, range: range)
    }
  }

  private func nextLayout() async throws -> Event {
    try await Task.sleep(for: self.client.configuration.refreshInterval)
    do {
      return .topic(try await self.client.topicLayout(self.topic))
    } catch is ProgLogError {
      // The streams find out by themselves what is wrong, and whether it passes.
      return .topic(nil)
    }
  }
}

extension ProgLogError {
  fileprivate static func ofReplacedTopic(_ topic: String) -> ProgLogError {
    .server(
      ServerError(
        code: "NOT_FOUND",
        message: "topic \"\(topic)\" was deleted, and created again: start from the beginning to read the new one",
        reason: LogReason.topicDeleted.rawValue, metadata: ["topic": topic]))
  }

  /// One that says which of several partitions it is about.
  package static func ofPartition(
    _ partition: Int, in topic: String, requested: UInt64, range: Range<UInt64>?, advice: String? = nil
  ) -> ProgLogError {
    let metadata = [
      "topic": topic, "partition": "\(partition)", Info.requested: "\(requested)",
      Info.start: range.map { "\($0.lowerBound)" }, Info.end: range.map { "\($0.upperBound)" },
    ]
    return .server(
      ServerError(
        code: "OUT_OF_RANGE",
        message: "partition \(partition) of topic \"\(topic)\": \(Self.outOfRange(requested: requested, range: range))"
          + (advice.map { ": \($0)" } ?? ""),
        reason: Info.offsetOutOfRange, metadata: metadata.compactMapValues { $0 }))
  }
}
