package import LogFormat

/// The offsets that can be read: `start` is the first, `end` the next to be written.
package struct LogExtent: Sendable, Equatable {
  package var start: Offset
  package var end: Offset

  package init(start: Offset, end: Offset) {
    self.start = start
    self.end = end
  }

  package func contains(_ offset: Offset) -> Bool { start <= offset && offset < end }
}
