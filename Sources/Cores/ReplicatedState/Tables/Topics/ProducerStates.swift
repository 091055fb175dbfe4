import LogFormat

/// The state of each producer-partition pair in ``TopicProducers``, in the order of their newest batches.
///
/// A pair takes a slot of fixed size and no allocation of its own, and copies share pages. The slots are a doubly linked list, so the
/// pair that was silent longest is known without a search. A second list for each partition does the same for a deleted topic.
struct ProducerStates: Sequence, Hashable, Sendable {
  typealias Pair = TopicProducers.Pair
  typealias Entry = TopicProducers.Entry

  struct State: Equatable, Sendable {
    let pair: Pair
    var epoch: Int16
    /// When the newest batch was appended, by the table's clock.
    var time: UInt64
    var batches = Batches()
  }

  /// The last ``TopicProducers/batchesKept``, the newest last.
  struct Batches: RandomAccessCollection, Equatable, Sendable {
    private var entries = InlineArray<5, Entry>(repeating: Entry(sequence: 0, count: 0, baseOffset: Offset(0)))
    private var length: UInt8 = 0

    var startIndex: Int { 0 }
    var endIndex: Int { Int(length) }
    subscript(position: Int) -> Entry { entries[position] }

    mutating func append(_ entry: Entry) {
      if endIndex == TopicProducers.batchesKept {
        for index in 1..<endIndex { entries[index - 1] = entries[index] }
        length -= 1
      }
      entries[endIndex] = entry
      length += 1
    }

    static func == (left: Self, right: Self) -> Bool { left.elementsEqual(right) }
  }

  private struct Slot: Sendable {
    var state: State
    var older = ProducerStates.none
    /// In a free slot, the next free one.
    var newer = ProducerStates.none
    var previousInPartition = ProducerStates.none
    var nextInPartition = ProducerStates.none
  }

  private static let none = -1 as Int32

  private var slots = ChunkedArray<Slot>()
  private var positions = PagedDictionary<Pair, Int32>()
  private var firstInPartition = PagedDictionary<PartitionNumber, Int32>()
  private var (first, last, free) = (Self.none, Self.none, Self.none)

  var count: Int { positions.count }
  var oldest: State? { first == Self.none ? nil : slots[Int(first)].state }
  var newest: State? { last == Self.none ? nil : slots[Int(last)].state }

  subscript(pair: Pair) -> State? { positions[pair].map { slots[Int($0)].state } }

  /// Adds a batch to a pair, which becomes the newest. Another epoch begins without batches.
  ///
  /// - Returns: false if the pair is not there.
  mutating func touch(_ pair: Pair, epoch: Int16, _ batch: Entry, time: UInt64) -> Bool {
    guard let position = positions[pair] else { return false }
    var slot = slots[Int(position)]
    if slot.state.epoch != epoch { slot.state.batches = Batches() }
    slot.state.epoch = epoch
    slot.state.time = time
    slot.state.batches.append(batch)
    unlink(position)
    link(slot, at: position)
    return true
  }

  /// As the newest. Its pair must not be there.
  mutating func append(_ state: State) {
    var position = free
    if position == Self.none {
      position = Int32(slots.count)
      slots.append(Slot(state: state))
    } else {
      free = slots[Int(position)].newer
    }
    positions[state.pair] = position
    let next = firstInPartition[state.pair.partition] ?? Self.none
    if next != Self.none { slots[Int(next)].previousInPartition = position }
    firstInPartition[state.pair.partition] = position
    link(Slot(state: state, nextInPartition: next), at: position)
  }

  mutating func removeOldest() { if let oldest { remove(oldest.pair) } }

  mutating func remove(_ pair: Pair) {
    guard let position = positions.removeValue(forKey: pair) else { return }
    unlink(position)
    let previous = slots[Int(position)].previousInPartition
    let next = slots[Int(position)].nextInPartition
    if next != Self.none { slots[Int(next)].previousInPartition = previous }
    if previous == Self.none {
      firstInPartition[pair.partition] = next == Self.none ? nil : next
    } else {
      slots[Int(previous)].nextInPartition = next
    }
    slots[Int(position)].newer = free
    free = position
  }

  mutating func removePartitions(where isRemoved: (PartitionNumber) -> Bool) {
    for partition in firstInPartition.keys.filter(isRemoved) {
      while let position = firstInPartition[partition] { remove(slots[Int(position)].state.pair) }
    }
  }

  private mutating func unlink(_ position: Int32) {
    let (older, newer) = (slots[Int(position)].older, slots[Int(position)].newer)
    if older == Self.none { first = newer } else { slots[Int(older)].newer = newer }
    if newer == Self.none { last = older } else { slots[Int(newer)].older = older }
  }

  private mutating func link(_ slot: Slot, at position: Int32) {
    var slot = slot
    slot.older = last
    slot.newer = Self.none
    slots[Int(position)] = slot
    if last == Self.none { first = position } else { slots[Int(last)].newer = position }
    last = position
  }

  /// The oldest first.
  func makeIterator() -> some IteratorProtocol<State> {
    sequence(state: first) { [slots] position in
      guard position != Self.none else { return nil }
      let slot = slots[Int(position)]
      position = slot.newer
      return slot.state
    }
  }

  // Which slot a pair has depends on what was removed before, and does not count.
  static func == (left: Self, right: Self) -> Bool { left.count == right.count && left.elementsEqual(right) }
  func hash(into hasher: inout Hasher) { hasher.combine(count) }
}
