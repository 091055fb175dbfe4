import NIOCore

/// Collects the scattered batches of a partition into few ``JoinedBatches``.
package struct BatchJoiner {
  /// A batch of this size is worth a buffer of its own, and is not copied.
  package static let leastUnjoinedBytes = 64 << 10

  package enum Outcome {
    case appended
    case tooLarge
    /// The bytes could not be had, or are not that batch.
    case failed
  }

  private var finished: [JoinedBatches] = []
  private var open = ByteBuffer()
  private var openTotals = JoinedBatches.Totals()
  package private(set) var byteCount = 0
  /// nil before the first batch.
  package private(set) var nextOffset: Offset?

  package init() {}

  /// Makes space for so many more bytes of small batches.
  package mutating func reserve(_ bytes: Int) { open.reserveCapacity(minimumWritableBytes: bytes) }

  package mutating func append(_ batch: TopicBatch) {
    // A slice would keep the batches of other partitions in memory.
    if batch.byteCount >= Self.leastUnjoinedBytes, batch.buffer.storageCapacity <= 4 * batch.byteCount {
      closeOpen()
      finished.append(JoinedBatches(batch))
    } else {
      open.writeImmutableBuffer(batch.buffer)
      batch.buffer.withUnsafeReadableBytes { openTotals.add(TopicBatchBytes(wellFormed: $0)) }
    }
    byteCount += batch.byteCount
    nextOffset = batch.nextOffset
  }

  /// Copies a batch as an entry has it, behind its stamp, and checks the copy.
  ///
  /// - Parameter copy: fills memory with the bytes from a distance after the start of the stamp on, or returns false.
  package mutating func appendStamped(
    of partition: PartitionNumber, at offset: Offset, maximumBytes: Int,
    copy: (_ distance: Int, UnsafeMutableRawBufferPointer) -> Bool
  ) -> Outcome {
    withUnsafeTemporaryAllocation(byteCount: RecordBatch.topicOverheadBytes, alignment: 1) { stamped in
      let headerBytes = UnsafeRawBufferPointer(rebasing: stamped[BatchLayout.stampBytes...])
      guard copy(0, stamped), TopicParts.partition(stampedIn: UnsafeRawBufferPointer(stamped)) == partition,
        let header = try? TopicBatchBytes(header: headerBytes), header.baseOffset == offset
      else { return .failed }
      let length = header.byteCount
      guard length <= maximumBytes else { return .tooLarge }
      var totals = openTotals
      let written = open.writeWithUnsafeMutableBytes(minimumWritableBytes: length) { space in
        space.copyMemory(from: headerBytes)
        guard copy(stamped.count, UnsafeMutableRawBufferPointer(rebasing: space[headerBytes.count..<length])),
          let batch = try? TopicBatchBytes(
            checking: UnsafeRawBufferPointer(space), mayHaveHoles: true, isVerified: false)
        else { return 0 }
        totals.add(batch)
        return length
      }
      guard written > 0 else { return .failed }
      openTotals = totals
      byteCount += length
      nextOffset = totals.nextOffset
      return .appended
    }
  }

  package mutating func finish() -> [JoinedBatches] {
    closeOpen()
    return finished
  }

  private mutating func closeOpen() {
    guard openTotals.byteCount > 0 else { return }
    finished.append(
      JoinedBatches(wellFormed: exchange(&open, with: ByteBuffer()), exchange(&openTotals, with: .init())))
  }
}
