package import LogFormat
import NIOCore
import ReplicatedState

/// Writes a damaged segment again, from what this log can still read and what other members supply. The server and the simulation
/// both go through it:
///
///     while let request = try repair.advance() { try repair.accept(another.part(request, before: committed)) }
///
/// Its methods block on the disk. Nothing changes before the last step, except that a segment that takes the appends is sealed.
package struct SegmentRepair: Sendable {
  /// The error that verifying the segment found.
  package let damage: LogError
  private let log: Log
  private let segment: Segment
  private let end: LogEnd
  private let truncations: Int
  /// An entry with the index and the term that this log had is the same entry (Raft paper §5.3).
  private let terms: TermHistory
  private var store: RepairedStore?

  /// nil if the segment is sound after all, or has been removed.
  package init?(ofSegmentAt base: LogIndex, in log: Log) throws(LogError) {
    guard let damage = try log.verify(.segment(base)) else { return nil }
    if !damage.isOfSystem { try log.seal(segmentAt: base) }
    let view = try log.settledView()
    guard let position = view.segments.firstIndex(where: { $0.base.nextIndex == base }) else { return nil }
    (self.damage, self.log, segment, truncations) = (damage, log, view.segments[position], view.truncations)
    end = view.segments.dropFirst(position + 1).first?.base ?? segment.base
    terms = log.derivedState.terms
  }

  /// The disk space that it needs.
  package var bytes: UInt64 { segment.readableEnd.rawValue }

  /// Copies what this log can read.
  ///
  /// - Returns: what another member has to supply; nil when the repaired segment is in place.
  package mutating func advance() throws(LogError) -> LogPart.Request? {
    // The file may be sound, so it is not replaced.
    guard !damage.isOfSystem else { throw damage }
    while true {
      if let store, store.end.nextIndex == end.nextIndex {
        guard store.end == end else { throw .elsewhere(why: "the entries end at \(store.end) instead of \(end)") }
        try log.replace(segment, by: store, truncations: truncations)
        return nil
      }
      let request: LogPart.Request =
        store.map { .entries(from: $0.end.nextIndex) } ?? .state(before: segment.base.nextIndex)
      let part: LogPart
      do throws(LogError) { part = try log.part(request, before: end.nextIndex) } catch {
        guard error.damagedFile != nil else { throw error }
        return request
      }
      try accept(part)
    }
  }

  /// Throws if the part does not belong into this log; another member's may be tried then.
  package mutating func accept(_ part: LogPart) throws(LogError) {
    switch part {
    case .state(let state, let base):
      if base != segment.base { try checkLaterStart(base) }
      store = try RepairedStore(
        base: base, state: state, replacing: segment.header, isFirst: base != segment.base, in: log.directory)
    case .entries(let entries):
      let wanted = entries.prefix { $0.index < end.nextIndex }
      guard !wanted.isEmpty, store != nil else { throw .elsewhere(why: "it was given other entries than it asked for") }
      // This log's own entries follow where the terms differ. The leader cannot truncate them while the damage lies before them.
      let ids = wanted.lazy.map { EntryID(index: $0.index, term: $0.term) }
      let matching = ids.prefix(while: hasSameTerm).count
      if let first = ids.first { try checkTerm(of: first) }
      try store?.append(wanted.prefix(matching))
    }
  }

  private func hasSameTerm(_ entry: EntryID) -> Bool {
    // An entry of before the history was committed thousands of elections ago.
    terms.term(at: entry.index) ?? entry.term == entry.term
  }

  private func checkTerm(of entry: EntryID) throws(LogError) {
    guard !hasSameTerm(entry) else { return }
    throw .elsewhere(why: "its entry \(entry.index) was not committed, and the leader has yet to replace it")
  }

  /// The others have removed the front of the segment. This log does the same, if it has no more use for those entries.
  private func checkLaterStart(_ start: LogEnd) throws(LogError) {
    let needed = log.merged.catalog.end ?? LogIndex(0)
    let isObsolete =
      needed.rawValue == 0
      ? start.nextOffset <= log.derivedState.retainedFrom : start.nextIndex <= needed && log.merged.lacking.isEmpty
    guard isObsolete, log.start == segment.base, (segment.base.nextIndex.advanced(by: 1)...).contains(start.nextIndex),
      start.nextIndex < end.nextIndex
    else { throw .elsewhere(why: "the other member's log starts at entry \(start.nextIndex)") }
    try checkTerm(of: start.lastEntry)
  }
}
