package import LogFormat

/// The bounds of a partition for readers of both isolation levels.
package struct PartitionBounds: Sendable, Equatable {
  package var start: Offset
  /// The first offset of the oldest open transaction, or else `end`.
  package var stableEnd: Offset
  /// The next offset to be written.
  package var end: Offset

  package init(start: Offset, stableEnd: Offset, end: Offset) {
    self.start = start
    self.stableEnd = stableEnd
    self.end = end
  }

  package func end(for isolation: Isolation) -> Offset { isolation == .readCommitted ? stableEnd : end }
}
