/// Index and term name an entry among all logs of a cluster (Raft paper §5.3). A log whose last entry is greater is more up to date
/// (§5.4.1).
package struct EntryID: Hashable, Comparable, Sendable, CustomStringConvertible {
  package var index: LogIndex
  package var term: Term

  package init(index: LogIndex, term: Term) {
    self.index = index
    self.term = term
  }

  /// Before the first entry of all logs.
  package static let none = EntryID(index: LogIndex(0), term: Term(0))

  package var description: String { "\(index)@\(term)" }

  package static func < (left: Self, right: Self) -> Bool { (left.term, left.index) < (right.term, right.index) }

  /// Whether a log that ends here may be voted for by one that ends at `other`.
  package func isUpToDate(with other: EntryID) -> Bool { self >= other }
}

extension LogEnd {
  package var lastEntry: EntryID { EntryID(index: LogIndex(nextIndex.rawValue - 1), term: lastTerm) }
}
