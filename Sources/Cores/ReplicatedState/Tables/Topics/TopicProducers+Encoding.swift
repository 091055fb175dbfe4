import LogFormat
package import NIOCore

/// Equal values have equal bytes: the number of pairs and the clock; then the pairs, the longest silent first.
extension TopicProducers {
  private static let headerBytes = 4 + 8 + 8
  private static let stateBytes = 8 + 4 + 2 + 1 + 8
  private static let entryBytes = 4 + 4 + 8
  package static let maximumEncodedBytes = headerBytes + StateLimits.largest.producerPairs * largestPairBytes
  private static let largestPairBytes = stateBytes + batchesKept * entryBytes

  /// No less than what is encoded.
  var estimatedBytes: Int { Self.headerBytes + count * Self.largestPairBytes }

  package func encode(into buffer: inout ByteBuffer) {
    buffer.writeMultipleIntegers(
      UInt32(states.count), clock.elapsed, clock.last.microseconds, endianness: .little)
    for state in states {
      let pair = state.pair
      buffer.writeMultipleIntegers(
        pair.producer, pair.partition.rawValue, state.epoch, UInt8(state.batches.count), state.time, endianness: .little
      )
      for entry in state.batches {
        buffer.writeMultipleIntegers(entry.sequence, entry.count, entry.baseOffset.rawValue, endianness: .little)
      }
    }
  }

  package init(from buffer: inout ByteBuffer, limit: Int = StateLimits.version2.producerPairs) throws(TopicFormatError)
  {
    guard
      let (count, elapsed, last) = buffer.readMultipleIntegers(
        endianness: .little, as: (UInt32, UInt64, Int64).self)
    else { throw .incomplete }
    // Time for 290,000 years, and no sum of two times overflows.
    guard count <= StateLimits.largest.producerPairs, elapsed <= .max / 2 else {
      throw .invalid("\(count) pairs of producer and partition after \(elapsed) µs")
    }
    self.init()
    storedLimit = limit
    clock = Clock(elapsed: elapsed, last: Timestamp(microseconds: last))
    for _ in 0..<count {
      guard
        let (producer, partition, epoch, batches, time) = buffer.readMultipleIntegers(
          endianness: .little, as: (Int64, UInt32, Int16, UInt8, UInt64).self)
      else { throw .incomplete }
      let pair = Pair(producer: producer, partition: PartitionNumber(partition))
      let previous = states.newest?.time ?? 0
      guard producer >= 0, epoch >= 0, 1...Self.batchesKept ~= Int(batches), previous...elapsed ~= time,
        states[pair] == nil
      else { throw .invalid("producer \(producer) in partition number \(partition) cannot have this state") }
      states.append(
        ProducerStates.State(
          pair: pair, epoch: epoch, time: time, batches: try Self.entries(Int(batches), from: &buffer)))
    }
  }

  private static func entries(
    _ count: Int, from buffer: inout ByteBuffer
  ) throws(TopicFormatError) -> ProducerStates.Batches {
    var entries = ProducerStates.Batches()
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
