package import LogFormat

/// The last batches of each idempotent producer in each partition, by which a retry is told from a new batch.
///
/// It follows from the entries of the log alone, so every replica has the same. The rules are Kafka's: see `verdict`.
package struct TopicProducers: Hashable, Sendable {
  /// A batch that is in the log.
  package struct Entry: Hashable, Sendable {
    package var sequence: Int32
    package var count: UInt32
    package var baseOffset: Offset
  }

  package struct Pair: PageKey {
    var producer: Int64
    package var partition: PartitionNumber

    package init(producer: Int64, partition: PartitionNumber) {
      (self.producer, self.partition) = (producer, partition)
    }

    package var pageHash: Int { (producer ^ Int64(partition.rawValue) << 20).pageHash }
  }

  /// As many batches as a client of Kafka has in flight at most.
  package static let batchesKept = 5
  #if PLANTED_BUGS
  /// Simulations set it, to reach the limit with a few producers.
  @TaskLocal package static var simulatedLimit: Int?
  #else
  package static var simulatedLimit: Int? { nil }
  #endif
  /// A pair is remembered for so long after its last batch: a client gives up retrying before (Kafka's `delivery.timeout.ms` is
  /// two minutes).
  package static let protection = Duration.seconds(300)

  var states = ProducerStates()
  var storedLimit = StateLimits.version2.producerPairs
  var clock = Clock()

  package init() {}

  /// The number of producer-partition pairs that are remembered.
  package var count: Int { states.count }
  /// For ``count``: see ``StateLimits``.
  package var limit: Int { Self.simulatedLimit ?? storedLimit }

  /// Time as the append times of the log tell it, in microseconds.
  ///
  /// Leaders' clocks differ, and one may be wrong by a year. So a step back counts for nothing, and a step ahead for no more than
  /// the protection: no pair is protected for a year, and no other state depends on what time it is.
  struct Clock: Hashable, Sendable {
    static let longestStep = UInt64(protection.components.seconds) * 1_000_000

    private(set) var elapsed: UInt64 = 0
    private(set) var last = Timestamp(microseconds: .min)

    init() {}

    init(elapsed: UInt64, last: Timestamp) {
      self.elapsed = elapsed
      self.last = last
    }

    func advanced(to time: Timestamp) -> Clock {
      let step = time > last ? UInt64(bitPattern: time.microseconds &- last.microseconds) : 0
      return Clock(elapsed: elapsed + min(step, Self.longestStep), last: time)
    }
  }

  /// A batch of that producer is in the log.
  ///
  /// A new pair that `verdict` would refuse is not remembered: those that are may still be retrying.
  package mutating func apply(
    _ producer: TopicProducer, to partition: PartitionNumber, count: UInt32, baseOffset: Offset, appendTime: Timestamp
  ) {
    clock = clock.advanced(to: appendTime)
    let pair = Pair(producer: producer.id, partition: partition)
    let batch = Entry(sequence: producer.sequence, count: count, baseOffset: baseOffset)
    if states.touch(pair, epoch: producer.epoch, batch, time: clock.elapsed) { return }
    if states.count >= limit {
      guard wait(at: clock) == nil else { return }
      states.removeOldest()
      // Two for one, so that the table comes down to a limit that was lowered.
      if states.count >= limit, wait(at: clock) == nil { states.removeOldest() }
    }
    var state = ProducerStates.State(pair: pair, epoch: producer.epoch, time: clock.elapsed)
    state.batches.append(batch)
    states.append(state)
  }

  /// Those that are remembered, each with the sequence of its last record.
  package var byPartition: [PartitionNumber: [TopicProducer]] {
    var found: [PartitionNumber: [TopicProducer]] = [:]
    for state in states {
      let last = ((state.batches.last?.next ?? 0) &- 1) & .max
      found[state.pair.partition, default: []].append(
        TopicProducer(id: state.pair.producer, epoch: state.epoch, sequence: last))
    }
    return found
  }

  /// The first offset of the pair's last batch; nil: the pair is not remembered.
  package func lastBatch(of pair: Pair) -> Offset? { states[pair]?.batches.last?.baseOffset }

  /// Whether the pair is remembered, and cannot be evicted at that time.
  package func isProtected(_ pair: Pair, at time: Timestamp) -> Bool {
    states[pair].map { clock.advanced(to: time).elapsed - $0.time < Clock.longestStep } ?? false
  }

  package func protectedPairs(at time: Timestamp) -> [Pair] {
    let now = clock.advanced(to: time).elapsed
    return states.lazy.filter { now - $0.time < Clock.longestStep }.map(\.pair)
  }

  /// Forgets the partitions that `table` no longer has. Call it after the deletion of a topic.
  package mutating func removeDeleted(from table: TopicTable) {
    states.removePartitions { !table.contains($0) }
  }

  /// For how long no pair can go for a new one, when there are as many as can be; nil if one can go.
  private func wait(at clock: Clock) -> Duration? {
    guard states.count >= limit, let state = states.oldest else { return nil }
    let silence = clock.elapsed - state.time
    return silence < Clock.longestStep ? .microseconds(Int64(Clock.longestStep - silence)) : nil
  }
}

extension TopicProducers {
  /// The classification of a batch, given its producer's earlier batches for that partition. Decided by a leader that
  /// knows all of its log.
  package enum Verdict: Hashable, Sendable {
    /// It goes on where the producer's last batch ended, begins an epoch, is the first that is known, or replaces aborted batches.
    case next
    /// A retry of a batch that is in the log, its first record there.
    case duplicate(baseOffset: Offset)
    /// A later epoch of the same producer was here.
    case fenced(epoch: Int16)
    /// The batch is older than those remembered, or differs from the one that had this sequence number.
    case tooOld(next: Int32)
    /// Batches before it are missing: on their way, or refused.
    case gap(expected: Int32)
    /// There is no space for another pair of producer and partition, until one is silent for long enough.
    case full(limit: Int, retryAfter: Duration)
  }

  /// - Parameters:
  ///   - time: what the batch will be stamped with.
  ///   - transactions: nil unless the batch is part of a transaction.
  package func verdict(
    on producer: TopicProducer, to partition: PartitionNumber, count: UInt32, at time: Timestamp,
    within transactions: TransactionTable? = nil
  ) -> Verdict {
    guard let state = states[Pair(producer: producer.id, partition: partition)] else {
      return wait(at: clock.advanced(to: time)).map { .full(limit: limit, retryAfter: $0) } ?? .next
    }
    guard producer.epoch >= state.epoch else { return .fenced(epoch: state.epoch) }
    guard producer.epoch == state.epoch else { return producer.sequence == 0 ? .next : .gap(expected: 0) }
    // Within a transaction, only that transaction's batches can be retried: an earlier one's offset would acknowledge records that
    // the commit does not include.
    let retriable = transactions.map { $0.firstOffset(of: producer.id, in: partition) } ?? Offset(0)
    if let known = state.batches.last(where: { $0.sequence == producer.sequence && $0.count == count }),
      let retriable, known.baseOffset >= retriable
    {
      return .duplicate(baseOffset: known.baseOffset)
    }
    let next = state.batches.last?.next ?? 0
    if producer.sequence == next { return .next }
    // librdkafka takes back the sequences of unacknowledged batches when it aborts, though they may have been stored.
    if retriable == nil, let aborts = transactions?.aborts(in: partition),
      let reused = state.batches.lastIndex(where: { $0.sequence == producer.sequence }),
      state.batches[reused...].allSatisfy({ aborts.contains($0.baseOffset, of: producer.id) })
    {
      return .next
    }
    return producer.isAhead(of: next) ? .gap(expected: next) : .tooOld(next: next)
  }
}

extension TopicProducers.Entry {
  /// The sequence of the record after it. After `Int32.max` comes 0.
  var next: Int32 { Int32(truncatingIfNeeded: Int64(sequence) + Int64(count)) & .max }
}

extension TopicProducers.Verdict: CustomStringConvertible {
  package var description: String {
    switch self {
    case .next: "the next batch of its producer"
    case .duplicate(let offset): "a retry of the batch that is stored at offset \(offset)"
    case .fenced(let epoch): "the producer was replaced by a later instance of itself, which has epoch \(epoch)"
    case .tooOld(let next):
      "the batch is older than those remembered of its producer, whose next sequence is \(next)"
    case .gap(let expected): "batches of the producer are missing before this one: sequence \(expected) is next"
    case .full(let limit, let wait):
      "\(limit) pairs of idempotent producer and partition were active in the last "
        + "\(TopicProducers.protection.components.seconds) s, which is the limit: try again in "
        + "\(wait.components.seconds + (wait.components.attoseconds > 0 ? 1 : 0)) s, or use fewer producers"
    }
  }
}
