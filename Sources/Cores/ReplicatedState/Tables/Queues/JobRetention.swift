package import LogFormat

/// The rule for one partition of a topic that follows its queues: a record may go if a queue with the authority has
/// finished it, and nobody needs it.
package struct JobRetention: Sendable {
  /// The records that a queue or a consumer group may still read.
  private struct Need {
    var offsets: OffsetSet
    var reason: KeptJob.Reason
    /// Before cluster version 6, all jobs from the first with a dead letter on stand for those that have one.
    var isEstimate = false
  }

  private let start: Offset
  private var needs: [Need] = []
  /// The records that queues with the authority have finished.
  private var finished = OffsetSet()
  /// The reasons why the queues have not finished all others.
  private var omissions: [Need] = []
  /// The records that any queue has passed, finished or not.
  package private(set) var passed = OffsetSet()

  /// - Parameter start: the partition's first offset.
  init(start: Offset) { self.start = start }

  private var all: Range<Offset> { start..<Offset(.max) }

  mutating func add(group: String, at offset: Offset) {
    needs.append(Need(offsets: OffsetSet(offset..<Offset(.max)), reason: .unread(group: group)))
  }

  /// - Parameter note: counts only if the progress has no ``QueueProgress/kept``.
  mutating func add(
    queue: String, _ progress: QueueProgress, note: QueueNotes.Partition, authority: QueueNotes.Authority?,
    isInLetterTopic: Bool
  ) {
    let isEstimate = progress.kept == nil
    var kept = progress.kept ?? note.kept(by: progress, before: Offset(.max))
    // The notes do not say which of the later letters were another queue's.
    if isEstimate, authority == .sentLetters { kept.skipped = OffsetSet(note.sentEnd..<Offset(.max)) }
    let open = Need(offsets: progress.openOffsets, reason: .unfinished(queue: queue))
    let behind = OffsetSet(all).subtracting(open.offsets)
    passed = passed.union(behind)
    // A redrive has no use for a letter that another one has sent back.
    if authority == .sentLetters, !isEstimate { omissions.append(open) } else { needs.append(open) }
    let isReviewed = !isEstimate || note.review.hasLetter
    needs.append(
      Need(
        offsets: kept.lettered, reason: isReviewed ? .deadLetter(queue: queue) : .unreviewed(queue: queue),
        isEstimate: isEstimate))
    if let refusal = Self.refusal(of: queue, authority, isInLetterTopic: isInLetterTopic) {
      return omissions.append(Need(offsets: OffsetSet(all), reason: refusal))
    }
    finished = finished.union(behind.subtracting(kept.skipped))
    let reason: KeptJob.Reason =
      authority == .sentLetters ? .notSentBack(queue: queue) : .skipped(queue: queue, end: start)
    omissions.append(Need(offsets: kept.skipped, reason: reason))
  }

  /// Returns the reason why no record goes on this queue's word, if there is one.
  private static func refusal(
    of queue: String, _ authority: QueueNotes.Authority?, isInLetterTopic: Bool
  ) -> KeptJob.Reason? {
    switch authority {
    case .sentLetters: nil
    case _ where isInLetterTopic: .notSentBack(queue: queue)
    case .finishedJobs: nil
    case .nothing: .mayNotDelete(queue: queue)
    case nil: .unreviewed(queue: queue)
    }
  }

  package var removable: OffsetSet { needs.reduce(finished) { $0.subtracting($1.offsets) } }

  /// The finished jobs that lie after the first kept record. Some may have dead letters that the notes do not show.
  package var finishedAfterFirstKept: OffsetSet {
    let later = finished.clamped(to: firstKept.offset.advanced(by: 1)..<Offset(.max))
    return needs.filter { !$0.isEstimate }.reduce(later) { $0.subtracting($1.offsets) }
  }

  package var firstKept: KeptJob {
    let first = removable.ranges.first
    return keptJob(at: first.flatMap { $0.lowerBound == start ? $0.upperBound : nil } ?? start)
  }

  /// - Parameter offset: must not be ``removable``, nor lie before the partition's start.
  package func keptJob(at offset: Offset) -> KeptJob {
    let causes = (needs + (finished.contains(offset) ? [] : omissions)).filter { $0.offsets.contains(offset) }
    guard let cause = causes.min(by: { $0.reason < $1.reason }) else {
      preconditionFailure("nothing keeps offset \(offset) of a partition that starts at \(start)")
    }
    guard case .skipped(let queue, _) = cause.reason, let end = cause.offsets.first(from: offset)?.upperBound else {
      return KeptJob(offset, cause.reason)
    }
    // Users are advised to trim up to that end, which must take nothing that somebody needs.
    let needed = needs.compactMap { $0.offsets.first(from: offset)?.lowerBound }
    return KeptJob(offset, .skipped(queue: queue, end: needed.reduce(end, min)))
  }
}
