package import LogFormat

extension QueueNotes {
  /// Notes the records that an administrative change passes over or brings back. Only workers finish records.
  ///
  /// - Parameter progress: the queue's progress before the change.
  /// - Returns: the operations, with those that tell the partitions which have ``KeptOffsets``.
  package mutating func record(
    _ operations: [QueueChange.Operation], after progress: [PartitionNumber: QueueProgress], in topics: TopicTable
  ) -> [QueueChange.Operation] {
    func skip(_ offsets: Range<Offset>, in number: PartitionNumber) {
      guard let logStart = topics.partition(number)?.startOffset else { return }
      self[number].skipped.extend(
        over: offsets.clamped(to: (progress[number]?.start ?? logStart)..<Offset(.max)), logStart: logStart)
    }
    var result: [QueueChange.Operation] = []
    var added = Set<PartitionNumber>()
    for operation in operations {
      switch operation {
      case .declare, .configure, .track, .mark: break
      case .delete: removeAll { _ in true }
      case .forget(let numbers): removeAll(where: Set(numbers).contains)
      case .advance(let number, let steps) where progress[number]?.kept != nil:
        result.append(.mark(number, .skipped, OffsetSet(steps.map(\.offsets))))
      case .advance(let number, let steps): for step in steps { skip(step.offsets, in: number) }
      case .start(let starts, _):
        for (number, start) in starts where progress[number]?.kept == nil {
          if progress[number] == nil, number != .log { added.insert(number) }
          let earlier = progress[number] == nil ? Partition() : self[number]
          self[number] = Partition()
          self[number].skipped = earlier.skipped.clamped(to: Offset(0)..<start)
          self[number].unsent = earlier.unsent.clamped(to: Offset(0)..<start)
          skip(Offset(0)..<start, in: number)
        }
      }
      result.append(operation)
    }
    removeAll { !topics.contains($0) }
    guard !added.isEmpty else { return result }
    var tracked: [PartitionNumber: KeptOffsets] = [:]
    for number in added {
      tracked[number] = self[number].kept(by: QueueProgress(start: Offset(0)), before: Offset(.max))
      self[number] = Partition()
    }
    return result + [.track(tracked)]
  }
}

extension Range<Offset> {
  /// Forgets the old offsets if their records are gone, so that the range does not cover the finished ones after them.
  package mutating func extend(over offsets: Self, logStart: Offset) {
    let ranges = [self, offsets].filter { !$0.isEmpty && $0.upperBound > logStart }
    self = (ranges.map(\.lowerBound).min() ?? Offset(0))..<(ranges.map(\.upperBound).max() ?? Offset(0))
  }
}

extension QueueProgress {
  /// Returns the records that a queue without notes may have skipped, as far as its totals show.
  ///
  /// - Parameter deletedAtOnce: whether retention has been removing all that this queue passed. If not, the records
  ///   of an old reset or purge can be anywhere.
  package func possibleSkips(startedAtEarliest: Bool, deletedAtOnce: @autoclosure () -> Bool) -> Range<Offset> {
    if totals.dropped > 0, !deletedAtOnce() { return Offset(0)..<next }
    // A redriven job is counted twice, which would hide a skipped record.
    let letters = startedAtEarliest ? totals.deadLetters : 0
    let counts = [totals.accepted, totals.expired, letters, UInt64(unfinished.recordCount)]
    return Offset(0)..<Offset(counts.reduce(next.rawValue) { $0 - min($0, $1) })
  }
}
