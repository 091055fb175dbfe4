package import LogFormat
package import ReplicatedState

/// Finds, in each partition of a queue, the first job whose dead letter can still be redriven.
///
/// Letters are not in the order of their jobs, so all have to be read. They are read again only when a result ends.
package struct OpenLetters: Sendable {
  /// A partition of the dead-letter topic.
  package struct Source: Sendable {
    var offsets: Range<Offset>
    var redrive: QueueProgress?
    var skipped: Range<Offset>

    /// - Parameter skipped: the letters that the redrive's queue has passed without sending them, which a reset undoes.
    package init(offsets: Range<Offset>, redrive: QueueProgress?, skipped: Range<Offset>) {
      let first = min(redrive?.start ?? Offset(0), skipped.overlaps(offsets) ? skipped.lowerBound : Offset(.max))
      self.offsets = offsets.clamped(to: first..<Offset(.max))
      self.redrive = redrive
      self.skipped = skipped
    }

    func isOpen(_ offset: Offset) -> Bool {
      offsets.contains(offset) && (redrive?.isFinished(offset) != true || skipped.contains(offset))
    }
  }

  private var sources: [PartitionNumber: Source] = [:]
  private var jobStarts: [PartitionNumber: Offset] = [:]
  private var readEnds: [PartitionNumber: Offset] = [:]
  private var firsts: [PartitionNumber: (job: Offset, source: PartitionNumber, letter: Offset)] = [:]

  package init() {}

  /// - Parameter jobStarts: the first offset that each partition of jobs still has.
  package mutating func update(sources new: [PartitionNumber: Source], jobStarts starts: [PartitionNumber: Offset]) {
    let resultsHold = firsts.allSatisfy { number, first in
      new[first.source]?.isOpen(first.letter) == true && first.job >= starts[number] ?? Offset(0)
    }
    let wentBack = sources.contains { new[$0.key]?.offsets.lowerBound ?? Offset(0) < $0.value.offsets.lowerBound }
    if !resultsHold || wentBack || starts.keys != jobStarts.keys { self = OpenLetters() }
    sources = new
    jobStarts = starts
  }

  /// The place to read next. It is nil once the results are complete.
  package var nextRead: (source: PartitionNumber, offsets: Range<Offset>)? {
    sources.map { ($0.key, $0.value.offsets.clamped(to: (readEnds[$0.key] ?? Offset(0))..<Offset(.max))) }
      .filter { !$0.1.isEmpty }.min { $0.0 < $1.0 }
  }

  package mutating func add(letter: Offset, in source: PartitionNumber, job: Offset, in number: PartitionNumber) {
    guard sources[source]?.isOpen(letter) == true, let start = jobStarts[number], job >= start,
      job < firsts[number]?.job ?? Offset(.max)
    else { return }
    firsts[number] = (job, source, letter)
  }

  package mutating func finishRead(of source: PartitionNumber, before end: Offset) { readEnds[source] = end }

  /// - Parameter progress: the queue's progress at the time of the last update.
  package func review(of number: PartitionNumber, _ progress: QueueProgress) -> QueueNotes.Review {
    var review = QueueNotes.Review()
    review.letterCount = progress.totals.deadLetters
    review.floor = min(progress.start, firsts[number]?.job ?? progress.start)
    review.hasLetter = firsts[number] != nil
    return review
  }
}
