package import LogFormat

/// A change to consecutive records of a queue.
package struct QueueStep: Hashable, Sendable {
  /// The ways in which a record is finished.
  package enum Ending: UInt8, Sendable {
    case accepted = 1
    case deadLetter = 2
    /// The record was retired while the queue had no dead-letter topic, or a reset has discarded it.
    case dropped = 3
    /// Retention, or a deletion of records, came first.
    case expired = 4
    /// The offset has nothing to deliver: a marker, an aborted record, or a hole that compaction has left.
    case skipped = 5
  }

  package enum Outcome: Hashable, Sendable {
    /// The backoff starts with the entry, whatever the state says.
    case unfinished(UnfinishedRange.State)
    case finished(Ending)
    /// The lock begins anew with the entry, if the worker still holds it. Its acknowledgement may have overtaken this step.
    case renewed(WorkerID, milliseconds: UInt32)
  }

  package var offsets: Range<Offset>
  package var outcome: Outcome

  package init(_ offsets: Range<Offset>, _ outcome: Outcome) { (self.offsets, self.outcome) = (offsets, outcome) }
}

/// The progress of a queue in one partition. Finished records take no space.
package struct QueueProgress: Hashable, Sendable {
  /// The numbers of finished records, by their ending.
  package struct Totals: Hashable, Sendable {
    package var accepted: UInt64 = 0
    package var deadLetters: UInt64 = 0
    package var dropped: UInt64 = 0
    package var expired: UInt64 = 0

    package init() {}
  }

  /// No record from this offset on was delivered.
  package internal(set) var next: Offset
  /// All of them are before ``next``.
  package internal(set) var unfinished = UnfinishedRanges()
  package internal(set) var totals = Totals()
  /// Whether a mirror has set the start, and nothing was delivered since.
  package internal(set) var isCopied = false
  /// It is nil before cluster version 6, and until the leader has converted the partition's ``QueueNotes``.
  package internal(set) var kept: KeptOffsets?

  package init(start: Offset) { next = start }

  /// The first offset that is not finished: Kafka's share-partition start offset.
  package var start: Offset { unfinished.first?.offsets.lowerBound ?? next }

  /// A step never brings a finished record back, and never finishes one that it does not name. So an entry that is refused does no
  /// harm to the later ones.
  package mutating func apply(_ step: QueueStep, at time: Timestamp) {
    if step.offsets.upperBound > next {
      unfinished.insert(UnfinishedRange(next..<step.offsets.upperBound))
      next = step.offsets.upperBound
    }
    for found in unfinished.remove(step.offsets) {
      let count = UInt64(found.offsets.length)
      switch step.outcome {
      case .unfinished(var state):
        state.backoffStart = state.backoffMilliseconds > 0 ? time : Timestamp(microseconds: 0)
        unfinished.insert(UnfinishedRange(found.offsets, state))
        isCopied = false
      case .renewed(let worker, let milliseconds):
        var range = found
        if range.state.holder == worker {
          range.state.backoffStart = time
          range.state.backoffMilliseconds = milliseconds
        }
        unfinished.insert(range)
      case .finished(.accepted): totals.accepted &+= count
      case .finished(.deadLetter):
        totals.deadLetters &+= count
        kept?.lettered.insert(found.offsets)
      case .finished(.dropped): totals.dropped &+= count
      case .finished(.expired): totals.expired &+= count
      case .finished(.skipped): break
      }
    }
  }
}
