package import LogFormat
import NIOCore

/// The terms of a leader's log, by which another member finds out whether its own log has the same history.
///
/// Raft takes an index and a term to identify an entry. A voter that was put back from a copy uses a term again, for other
/// entries, and no append shows that. The origin of the term does: the append time of its first entry.
package struct LeaderHistory: Hashable, Sendable {
  private struct Run: Hashable {
    var term: Term
    var start: LogIndex
    /// nil: the term ended before cluster version 5 began.
    var origin: Timestamp?
  }

  /// With its envelope, a part of this many runs fits into the 1 KiB of a control frame.
  private static let runsInPart = 32
  /// The log knows the origins of no more terms.
  private static let maximumRuns = 1024
  /// The previous index of the envelope, which no log reaches. A real one would tell an ``UnverifiedTail`` how far the log must go.
  private static let marker = LogIndex(.max - 1)
  /// Stands for an origin that is not known.
  private static let noOrigin: Int64 = 0

  /// The leader's term.
  package let term: Term
  /// The leader's log has no gaps between these runs, which are in log order.
  private let runs: [Run]

  /// Returns the messages that tell the history of a leader's log, which must end in the leader's own term.
  ///
  /// Each is an append whose batch does not follow its previous entry, which every release ignores.
  package static func messages(for terms: TermHistory, origin: (Term) -> Timestamp?) -> [Message] {
    guard let term = terms.runs.last?.term else { return [] }
    let runs = terms.runs.suffix(maximumRuns).map { Run(term: $0.term, start: $0.start, origin: origin($0.term)) }
    // Neighbours share a run, because only the next run says where one ends.
    return stride(from: 0, to: max(runs.count - 1, 1), by: runsInPart - 1).map { first in
      var payload = ByteBuffer()
      for run in runs[first...].prefix(runsInPart) {
        payload.writeMultipleIntegers(
          run.term.rawValue, run.start.rawValue, run.origin?.microseconds ?? noOrigin, endianness: .little)
      }
      let time = Timestamp(microseconds: 0)
      let batch = RecordBatch(kind: .noOperation, payload: payload, timestamp: time)
        .stamped(index: LogIndex(1), term: term, baseOffset: Offset(0), appendTime: time)
      let previous = EntryID(index: marker, term: term)
      return .appendRequest(AppendRequest(term: term, previous: previous, commitIndex: LogIndex(0), batches: [batch]))
    }
  }

  /// nil for any other message.
  package init?(_ message: Message) {
    guard case .appendRequest(let request) = message, request.previous.index == Self.marker,
      let batch = request.batches.first
    else { return nil }
    var payload = batch.payload
    var runs: [Run] = []
    while let (term, start, time) = payload.readMultipleIntegers(endianness: .little, as: (UInt64, UInt64, Int64).self)
    {
      let origin = time == Self.noOrigin ? nil : Timestamp(microseconds: time)
      runs.append(Run(term: Term(term), start: LogIndex(start), origin: origin))
    }
    term = request.term
    self.runs = runs
  }

  /// Whether the two come from different processes that have led in the same term.
  package func reusesTerm(of other: LeaderHistory) -> Bool {
    term == other.term && isLastPart && other.isLastPart && runs.last != other.runs.last
  }

  /// Whether it ends with the leader's own term.
  package var isLastPart: Bool { runs.last?.term == term }

  /// Whether a log cannot have come from the leader's by Raft's rules.
  ///
  /// - Parameters:
  ///   - committed: the last entry that is known to be committed in that log.
  ///   - origin: returns the origin of a term in that log.
  package func contradicts(committed: EntryID?, origin: (Term) -> Timestamp?) -> Bool {
    for run in runs {
      if let theirs = run.origin, let own = origin(run.term), own != theirs { return true }
    }
    guard let committed, let run = runs.last(where: { $0.start <= committed.index }) else { return false }
    // The leader's own term has no end yet. The next part says where another last run ends.
    let holdsEntry = run != runs.last || isLastPart
    return holdsEntry && run.term != committed.term
  }
}
