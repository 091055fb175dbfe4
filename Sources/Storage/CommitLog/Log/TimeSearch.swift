package import LogFormat
import ReplicatedState

/// Finds a record of one partition by the timestamp that its producer gave it. A value: the log says which range to read next, and
/// the caller reads it.
///
/// The first range usually has the answer. More follow where its bound came from a record that does not count: one that is deleted,
/// aborted or behind the end.
package struct TimeSearch: Sendable {
  package enum Step: Sendable {
    /// Read from the start of the range, and tell the search.
    case read(TimedRange)
    /// The log is rebuilding an index, and has saved its progress.
    case askAgain
    /// ``TimeSearch/best`` is the answer.
    case finished
  }

  /// The first record with this timestamp or a later one is wanted; nil: the first record with the largest timestamp.
  let time: Timestamp?
  private let offsets: Range<Offset>
  private var unread: RangeSet<Offset>
  package private(set) var best: (offset: Offset, time: Timestamp)?

  package init(for time: Timestamp?, in offsets: Range<Offset>) {
    (self.time, self.offsets, unread) = (time, offsets, RangeSet(offsets))
  }

  /// Whether the answer is known without another step.
  package var isFinished: Bool { unread.isEmpty || (time != nil && best != nil) }

  /// Whether a record with this timestamp at this offset would be a better answer than ``best``.
  package func isImproved(by found: Timestamp, at offset: Offset) -> Bool {
    guard time.map({ found >= $0 }) ?? (found > .distantPast) else { return false }
    return best.map { prefers((offset, found), to: $0) } ?? true
  }

  package mutating func take(_ found: Timestamp, at offset: Offset) {
    if offsets.contains(offset), isImproved(by: found, at: offset) { best = (offset, found) }
  }

  /// The caller passes every record of these offsets that counts to ``take(_:at:)``.
  package mutating func markRead(_ read: Range<Offset>) { unread.remove(contentsOf: read) }

  func firstUnread(in range: Range<Offset>) -> Offset? {
    let ranges = unread.ranges
    let index = ranges.sortedIndex { $0.upperBound <= range.lowerBound }
    guard index < ranges.endIndex else { return nil }
    let first = max(ranges[index].lowerBound, range.lowerBound)
    return first < range.upperBound ? first : nil
  }

  /// The range from its first unread offset on; nil if it cannot have a better answer.
  func candidate(in range: TimedRange) -> TimedRange? {
    guard let first = firstUnread(in: range.offsets), isImproved(by: range.latest, at: first) else { return nil }
    return TimedRange(offsets: first..<range.offsets.upperBound, latest: range.latest, bytes: range.bytes)
  }

  /// Whether to read one range before another.
  func prefers(_ range: TimedRange, to other: TimedRange) -> Bool {
    prefers((range.offsets.lowerBound, range.latest), to: (other.offsets.lowerBound, other.latest))
  }

  private func prefers(_ one: (offset: Offset, time: Timestamp), to other: (offset: Offset, time: Timestamp)) -> Bool {
    time == nil && one.time != other.time ? one.time > other.time : one.offset < other.offset
  }
}
