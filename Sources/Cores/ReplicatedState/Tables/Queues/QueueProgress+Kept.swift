package import LogFormat

/// The records that a queue has passed, but that retention must not take for finished jobs.
///
/// Either set may have too many offsets, which only keeps more.
package struct KeptOffsets: Hashable, Sendable {
  /// No worker has finished these records. In a redrive's queue, they are the letters that it has not sent back.
  package var skipped = OffsetSet()
  /// These jobs have had a dead letter, and the leader has not found it gone yet.
  package var lettered = OffsetSet()

  package init() {}

  var gapCount: Int { skipped.gapCount + lettered.gapCount }

  /// Forgets the offsets that the partition no longer has.
  mutating func remove(before start: Offset) {
    let rest = start..<Offset(.max)
    if let first = skipped.ranges.first, first.upperBound <= start { skipped = skipped.clamped(to: rest) }
    if let first = lettered.ranges.first, first.upperBound <= start { lettered = lettered.clamped(to: rest) }
  }
}

/// A change to records of a queue that no worker makes. It needs cluster version 6.
package enum QueueMark: UInt8, Sendable {
  /// The finished records among them become unfinished, with no deliveries.
  case requeued = 1
  /// The unfinished records among them will count as skipped, however they end.
  case skipped = 2
  /// These jobs have no letter left that can be redriven.
  case lettersGone = 3
}

extension QueueProgress {
  /// The unfinished records, with all that were never delivered or are yet to be written.
  package var openOffsets: OffsetSet {
    var open = OffsetSet(unfinished.lazy.map(\.offsets))
    open.insert(next..<Offset(.max))
    return open
  }

  package func isFinished(_ offset: Offset) -> Bool {
    offset < next && unfinished.first(from: offset)?.offsets.lowerBound != offset
  }

  package mutating func mark(_ offsets: OffsetSet, as mark: QueueMark) {
    let finished = mark == .lettersGone ? OffsetSet() : finished(among: offsets)
    if mark == .requeued {
      for range in finished.ranges { unfinished.insert(UnfinishedRange(range)) }
    }
    guard var kept else { return }
    switch mark {
    case .requeued: kept.skipped = kept.skipped.subtracting(finished)
    case .skipped: for range in offsets.subtracting(finished).ranges { kept.skipped.insert(range) }
    case .lettersGone: kept.lettered = kept.lettered.subtracting(offsets)
    }
    self.kept = kept
  }

  /// Begins anew at an offset. The totals stay, and so do the letters, which can still be redriven.
  mutating func restart(at start: Offset, isCopied: Bool) {
    let skipped = kept?.skipped.union(openOffsets).clamped(to: Offset(0)..<start)
    kept?.skipped = skipped ?? OffsetSet()
    next = start
    unfinished = UnfinishedRanges()
    self.isCopied = isCopied
  }

  private func finished(among offsets: OffsetSet) -> OffsetSet {
    var finished = OffsetSet()
    for range in offsets.clamped(to: Offset(0)..<next).ranges {
      var start = range.lowerBound
      while let open = unfinished.first(from: start)?.offsets, open.lowerBound < range.upperBound {
        finished.insert(start..<open.lowerBound)
        start = min(open.upperBound, range.upperBound)
      }
      finished.insert(start..<range.upperBound)
    }
    return finished
  }

  /// Returns the jobs that ``QueueMark/lettersGone`` should free.
  ///
  /// - Parameters:
  ///   - open: the jobs that have a letter which can be redriven, as of this progress.
  ///   - spareGaps: the number of ranges that may be split. A full table would only join them again.
  package func jobsWithoutLetters(open: OffsetSet, spareGaps: inout Int) -> [Range<Offset>] {
    guard let lettered = kept?.lettered else { return [] }
    // An unfinished job may get a new letter before the mark is written.
    return lettered.subtracting(open).subtracting(openOffsets).ranges.filter { range in
      guard range.lowerBound > Offset(0), lettered.contains(Offset(range.lowerBound.rawValue - 1)),
        lettered.contains(range.upperBound)
      else { return true }
      spareGaps -= 1
      return spareGaps >= 0
    }
  }
}
