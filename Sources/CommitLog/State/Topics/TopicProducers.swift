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

  package struct Pair: Hashable, Sendable {
    var producer: Int64
    package var partition: PartitionNumber

    package init(producer: Int64, partition: PartitionNumber) {
      (self.producer, self.partition) = (producer, partition)
    }
  }

  struct State: Hashable, Sendable {
    var epoch: Int16
    /// The newest last, ``TopicProducers/batchesKept`` at most.
    var batches: [Entry] = []
    /// When the newest was appended, by `clock`.
    var time: UInt64 = 0
    // The neighbours in the order of their newest batches. So the pair longest silent is known without a search.
    var older: Pair?
    var newer: Pair?
  }

  /// As many batches as a client of Kafka has in flight at most.
  package static let batchesKept = 5
  /// Pairs of producer and partition that are remembered, 7 MB encoded.
  static let formatMaximumPairs = 65_536
  #if DEBUG
  /// Simulations lower it, to reach it with a few producers.
  @TaskLocal package static var maximumPairs = formatMaximumPairs
  #else
  package static var maximumPairs: Int { formatMaximumPairs }
  #endif
  /// A pair is remembered for so long after its last batch: a client gives up retrying before (Kafka's `delivery.timeout.ms` is
  /// two minutes).
  package static let protection = Duration.seconds(300)

  private(set) var states: [Pair: State] = [:]
  private(set) var longestSilent: Pair?
  private(set) var newest: Pair?
  var clock = Clock()

  package init() {}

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
    // Taken out of the dictionary: changed in there, its batches would be copied.
    var state = remove(pair) ?? State(epoch: producer.epoch)
    if states.count == Self.maximumPairs {
      guard let longestSilent, wait(at: clock) == nil else { return }
      remove(longestSilent)
    }
    if state.epoch != producer.epoch { state = State(epoch: producer.epoch) }
    if state.batches.count == Self.batchesKept { state.batches.removeFirst() }
    state.batches.append(Entry(sequence: producer.sequence, count: count, baseOffset: baseOffset))
    state.time = clock.elapsed
    insert(state, pair)
  }

  /// Those that are remembered, each with the sequence of its last record.
  package var byPartition: [PartitionNumber: [TopicProducer]] {
    var found: [PartitionNumber: [TopicProducer]] = [:]
    for (pair, state) in states {
      let last = ((state.batches.last?.next ?? 0) &- 1) & .max
      found[pair.partition, default: []].append(TopicProducer(id: pair.producer, epoch: state.epoch, sequence: last))
    }
    return found
  }

  /// Whether the pair is remembered, and cannot be evicted at that time.
  package func isProtected(_ pair: Pair, at time: Timestamp) -> Bool {
    states[pair].map { clock.advanced(to: time).elapsed - $0.time < Clock.longestStep } ?? false
  }

  package func protectedPairs(at time: Timestamp) -> [Pair] { states.keys.filter { isProtected($0, at: time) } }

  /// Forgets the partitions that `table` no longer has. Call it after the deletion of a topic.
  package mutating func removeDeleted(from table: TopicTable) {
    let deleted = states.keys.filter { !table.contains($0.partition) }
    for pair in deleted { remove(pair) }
  }

  /// For how long no pair can go for a new one, when there are as many as can be; nil if one can go.
  private func wait(at clock: Clock) -> Duration? {
    guard states.count == Self.maximumPairs, let longestSilent, let state = states[longestSilent] else { return nil }
    let silence = clock.elapsed - state.time
    return silence < Clock.longestStep ? .microseconds(Int64(Clock.longestStep - silence)) : nil
  }

  // MARK: The order of the pairs

  @discardableResult
  private mutating func remove(_ pair: Pair) -> State? {
    guard var state = states.removeValue(forKey: pair) else { return nil }
    if let older = state.older { states[older]?.newer = state.newer } else { longestSilent = state.newer }
    if let newer = state.newer { states[newer]?.older = state.older } else { newest = state.older }
    (state.older, state.newer) = (nil, nil)
    return state
  }

  /// As the newest.
  mutating func insert(_ state: State, _ pair: Pair) {
    var state = state
    state.older = newest
    if let newest { states[newest]?.newer = pair } else { longestSilent = pair }
    newest = pair
    states[pair] = state
  }
}

extension TopicProducers {
  /// What a batch is, by what its producer sent to that partition before. Decided by a leader that knows all of its log.
  package enum Verdict: Hashable, Sendable {
    /// It goes on where the producer's last batch ended, begins an epoch, is the first that is known, or replaces aborted batches.
    case next
    /// A retry of a batch that is in the log, its first record there.
    case duplicate(baseOffset: Offset)
    /// A later epoch of the same producer was here.
    case fenced(epoch: Int16)
    /// Of before the batches that are remembered, or not the batch that had this sequence.
    case tooOld(next: Int32)
    /// Batches before it are missing: on their way, or refused.
    case gap(expected: Int32)
    /// There is no room for another pair of producer and partition, until one is silent for long enough.
    case full(retryAfter: Duration)
  }

  /// - Parameters:
  ///   - time: what the batch will be stamped with.
  ///   - transactions: nil unless the batch is part of a transaction.
  package func verdict(
    on producer: TopicProducer, to partition: PartitionNumber, count: UInt32, at time: Timestamp,
    within transactions: TransactionTable? = nil
  ) -> Verdict {
    guard let state = states[Pair(producer: producer.id, partition: partition)] else {
      return wait(at: clock.advanced(to: time)).map { .full(retryAfter: $0) } ?? .next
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
    case .full(let wait):
      "\(TopicProducers.maximumPairs) pairs of idempotent producer and partition were active in the last "
        + "\(TopicProducers.protection.components.seconds) s, which is the limit: try again in "
        + "\(wait.components.seconds + (wait.components.attoseconds > 0 ? 1 : 0)) s, or use fewer producers"
    }
  }
}
