/// A counter of one kind. Each kind is a type of its own, so that an offset is never taken for an index.
///
/// Swift inlines no `package` code across targets by itself, and an unspecialized comparison costs several calls.
@usableFromInline
package protocol Ordinal: RawRepresentable<UInt64>, Comparable, Hashable, Sendable, CustomStringConvertible {
  init(_ rawValue: UInt64)
}

extension Ordinal {
  @inlinable package init(rawValue: UInt64) {
    self.init(rawValue)
  }

  @usableFromInline package var description: String { String(rawValue) }

  @inlinable package static func < (left: Self, right: Self) -> Bool {
    left.rawValue < right.rawValue
  }

  /// The value `distance` further on. Overflow ends the process: what comes from disk or network is checked before.
  @inlinable package func advanced(by distance: some BinaryInteger) -> Self {
    Self(rawValue + UInt64(distance))
  }
}

/// The place of a record in the log: dense from the log's initial offset.
@usableFromInline
package struct Offset: Ordinal {
  @usableFromInline package let rawValue: UInt64

  @inlinable package init(_ rawValue: UInt64) {
    self.rawValue = rawValue
  }
}

/// The place of a batch in the log, which is the Raft log: dense, the first batch ever has index 1.
@usableFromInline
package struct LogIndex: Ordinal {
  @usableFromInline package let rawValue: UInt64

  @inlinable package init(_ rawValue: UInt64) {
    self.rawValue = rawValue
  }
}

/// A Raft term: it never falls along the log.
@usableFromInline
package struct Term: Ordinal {
  @usableFromInline package let rawValue: UInt64

  @inlinable package init(_ rawValue: UInt64) {
    self.rawValue = rawValue
  }
}

/// A distance in bytes from the start of a file.
@usableFromInline
package struct FilePosition: Ordinal {
  @usableFromInline package let rawValue: UInt64

  @inlinable package init(_ rawValue: UInt64) {
    self.rawValue = rawValue
  }
}
