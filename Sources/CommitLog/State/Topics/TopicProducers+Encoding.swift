package import NIOCore

/// Equal values have equal bytes: the number of pairs and the clock; then the pairs, the longest silent first.
extension TopicProducers {
  private static let headerBytes = 4 + 8 + 8
  private static let stateBytes = 8 + 4 + 2 + 1 + 8
  private static let entryBytes = 4 + 4 + 8
  package static let maximumEncodedBytes = headerBytes + formatMaximumPairs * (stateBytes + batchesKept * entryBytes)

  package func encode(into buffer: inout ByteBuffer) {
    buffer.writeMultipleIntegers(
      UInt32(states.count), clock.elapsed, clock.last.microseconds, endianness: .little)
    var next = longestSilent
    while let pair = next, let state = states[pair] {
      buffer.writeMultipleIntegers(
        pair.producer, pair.partition.rawValue, state.epoch, UInt8(state.batches.count), state.time, endianness: .little
      )
      for entry in state.batches {
        buffer.writeMultipleIntegers(entry.sequence, entry.count, entry.baseOffset.rawValue, endianness: .little)
      }
      next = state.newer
    }
  }

  package init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    guard
      let (count, elapsed, last) = buffer.readMultipleIntegers(
        endianness: .little, as: (UInt32, UInt64, Int64).self)
    else { throw .incomplete }
    // Time for 290,000 years, and no sum of two times overflows.
    guard count <= Self.formatMaximumPairs, elapsed <= .max / 2 else {
      throw .invalid("\(count) pairs of producer and partition after \(elapsed) µs")
    }
    self.init()
    clock = Clock(elapsed: elapsed, last: Timestamp(microseconds: last))
    for _ in 0..<count {
      guard
        let (producer, partition, epoch, batches, time) = buffer.readMultipleIntegers(
          endianness: .little, as: (Int64, UInt32, Int16, UInt8, UInt64).self)
      else { throw .incomplete }
      let pair = Pair(producer: producer, partition: PartitionNumber(partition))
      let previous = newest.flatMap { states[$0]?.time } ?? 0
      guard producer >= 0, epoch >= 0, 1...Self.batchesKept ~= Int(batches), previous...elapsed ~= time,
        states[pair] == nil
      else { throw .invalid("producer \(producer) in partition number \(partition) cannot have this state") }
      insert(
        State(epoch: epoch, batches: try Self.entries(Int(batches), from: &buffer), time: time), pair)
    }
  }

  private static func entries(_ count: Int, from buffer: inout ByteBuffer) throws(TopicFormatError) -> [Entry] {
    var entries: [Entry] = []
    for _ in 0..<count {
      guard
        let (sequence, records, offset) = buffer.readMultipleIntegers(
          endianness: .little, as: (Int32, UInt32, UInt64).self)
      else { throw .incomplete }
      guard sequence >= 0 else { throw .invalid("a batch has the sequence \(sequence)") }
      entries.append(Entry(sequence: sequence, count: records, baseOffset: Offset(offset)))
    }
    return entries
  }
}
