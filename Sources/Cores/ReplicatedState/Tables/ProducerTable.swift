package import LogFormat
package import NIOCore

/// The last batches of each idempotent producer, by which a retry is told from a new batch.
///
/// Part of ``DerivedState``: it follows from the batches of the log alone, so every replica has the same.
package struct ProducerTable: Hashable, Sendable {
  /// A batch that is in the log.
  package struct Entry: Hashable, Sendable {
    package var sequence: UInt64
    package var count: UInt32
    package var baseOffset: Offset
  }

  package struct State: Hashable, Sendable {
    package var epoch: UInt16
    /// The newest last, ``ProducerTable/batchesKept`` at most.
    package var batches: [Entry]
    /// Index of the newest, by which the producer longest silent is found.
    fileprivate var lastIndex: LogIndex
  }

  /// As many batches as a producer may have in flight and still be told the offset of each when it retries them all.
  /// Kafka keeps five.
  package static let batchesKept = 5
  /// Producers remembered, about half a megabyte encoded. The one longest silent is forgotten for a new one.
  package static let maximumProducers = 4096

  package private(set) var producers: [UInt64: State] = [:]
  private var byLastIndex = Ranking<LogIndex, UInt64>()

  package mutating func apply(_ batch: RecordBatch) {
    let producer = batch.producer
    guard producer.id != 0, batch.kind == .records else { return }
    let entry = Entry(sequence: producer.sequence, count: batch.count, baseOffset: batch.baseOffset)
    var state = remove(producer.id) ?? State(epoch: producer.epoch, batches: [], lastIndex: batch.index)
    if producers.count == Self.maximumProducers, let oldest = byLastIndex.first { remove(oldest.key) }
    if state.epoch != producer.epoch { state.batches = [] }
    state.epoch = producer.epoch
    if state.batches.count == Self.batchesKept { state.batches.removeFirst() }
    state.batches.append(entry)
    state.lastIndex = batch.index
    insert(state, of: producer.id)
  }

  private mutating func insert(_ state: State, of id: UInt64) {
    producers[id] = state
    byLastIndex.insert(id, at: state.lastIndex)
  }

  @discardableResult
  private mutating func remove(_ id: UInt64) -> State? {
    guard let state = producers.removeValue(forKey: id) else { return nil }
    byLastIndex.remove(id, at: state.lastIndex)
    return state
  }

  // MARK: Encoding

  private static let stateBytes = 8 + 8 + 2 + 1
  private static let entryBytes = 8 + 4 + 8
  package static let maximumEncodedBytes = 4 + maximumProducers * (stateBytes + batchesKept * entryBytes)

  package func encode(into buffer: inout ByteBuffer) {
    buffer.writeInteger(UInt32(producers.count), endianness: .little)
    // In order, so that equal tables have equal bytes.
    for (id, state) in producers.sorted(by: { $0.key < $1.key }) {
      buffer.writeMultipleIntegers(
        id, state.lastIndex.rawValue, state.epoch, UInt8(state.batches.count), endianness: .little)
      for entry in state.batches {
        buffer.writeMultipleIntegers(entry.sequence, entry.count, entry.baseOffset.rawValue, endianness: .little)
      }
    }
  }

  /// nil when the bytes are no table.
  package init?(from buffer: inout ByteBuffer) {
    guard let number = buffer.readInteger(endianness: .little, as: UInt32.self), number <= Self.maximumProducers
    else { return nil }
    for _ in 0..<number {
      guard
        let (id, lastIndex, epoch, count) = buffer.readMultipleIntegers(
          endianness: .little, as: (UInt64, UInt64, UInt16, UInt8).self),
        id != 0, producers[id] == nil, count >= 1, count <= Self.batchesKept
      else { return nil }
      var state = State(epoch: epoch, batches: [], lastIndex: LogIndex(lastIndex))
      for _ in 0..<count {
        guard
          let (sequence, records, offset) = buffer.readMultipleIntegers(
            endianness: .little, as: (UInt64, UInt32, UInt64).self)
        else { return nil }
        state.batches.append(Entry(sequence: sequence, count: records, baseOffset: Offset(offset)))
      }
      insert(state, of: id)
    }
  }

  package init() {}
}

extension ProducerTable {
  /// The classification of a batch, given its producer's earlier batches. Decided by a leader that knows all of its
  /// log.
  package enum Verdict: Hashable, Sendable {
    /// It goes on where the producer's last batch ended, or begins an epoch.
    case next
    /// A retry of a batch that is in the log, its first record there.
    case duplicate(baseOffset: Offset)
    /// A later epoch of the same producer was here.
    case fenced(epoch: UInt16)
    /// The batch is older than those remembered, or differs from the one that had this sequence number.
    case tooOld(next: UInt64)
    /// Batches before it are missing: on their way, refused, or forgotten with their producer.
    case gap(expected: UInt64)
  }

  package func verdict(on producer: Producer, count: UInt32) -> Verdict {
    guard let state = producers[producer.id], producer.epoch >= state.epoch else {
      if let state = producers[producer.id] { return .fenced(epoch: state.epoch) }
      return producer.sequence == 0 ? .next : .gap(expected: 0)
    }
    if producer.epoch > state.epoch { return producer.sequence == 0 ? .next : .gap(expected: 0) }
    if let known = state.batches.first(where: { $0.sequence == producer.sequence && $0.count == count }) {
      return .duplicate(baseOffset: known.baseOffset)
    }
    let next = state.batches.last.map { $0.sequence + UInt64($0.count) } ?? 0
    if producer.sequence == next { return .next }
    return producer.sequence < next ? .tooOld(next: next) : .gap(expected: next)
  }
}
