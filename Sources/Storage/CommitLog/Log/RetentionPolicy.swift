package import LogFormat

/// How much of a log is kept.
package struct RetentionPolicy: Hashable, Sendable {
  /// Bytes of all segments; nil: any number.
  package var maximumBytes: UInt64?
  /// Time since the newest batch of a segment was appended, by the leaders' clocks; nil: for ever.
  package var maximumAge: Duration?

  package init(maximumBytes: UInt64? = nil, maximumAge: Duration? = nil) {
    self.maximumBytes = maximumBytes
    self.maximumAge = maximumAge
  }
}

/// The facts about a segment that retention needs.
package struct SegmentSummary: Hashable, Sendable {
  package var start: LogEnd
  /// The end of its flushed batches.
  package var end: LogEnd
  package var bytes: UInt64
  /// By when all of its batches had been appended; nil for none, or when no clock tells.
  package var maximumAppendTime: Timestamp?

  package init(start: LogEnd, end: LogEnd, bytes: UInt64, maximumAppendTime: Timestamp?) {
    self.start = start
    self.end = end
    self.bytes = bytes
    self.maximumAppendTime = maximumAppendTime
  }
}
