package import LogFormat
package import NIOCore

/// Remembers when a leader saw a partition's ends. That proves a least age of records, whatever their append times.
package struct SeenEnds: Sendable {
  /// Ends that are seen within this fraction of the delay are joined, which bounds their number.
  private static let endsPerDelay: Int64 = 100

  private var recent: [(end: Offset, first: NIODeadline, last: NIODeadline)] = []
  /// The records before this offset have waited for the delay.
  package private(set) var dueEnd = Offset(0)
  package let delayMilliseconds: Int64

  package init(delayMilliseconds: Int64) { self.delayMilliseconds = delayMilliseconds }

  package mutating func note(end: Offset, at now: NIODeadline) {
    func milliseconds(since moment: NIODeadline) -> Int64 { (now - moment).nanoseconds / 1_000_000 }
    while let oldest = recent.first, milliseconds(since: oldest.last) >= delayMilliseconds {
      dueEnd = recent.removeFirst().end
    }
    guard end > recent.last?.end ?? dueEnd else { return }
    if let first = recent.last?.first, milliseconds(since: first) <= delayMilliseconds / Self.endsPerDelay {
      recent[recent.count - 1] = (end, first, now)
    } else {
      recent.append((end, now, now))
    }
  }
}
