/// Decides whether a node is *write-only*: a busy follower that nobody reads from. It is a value.
///
/// Such a node needs neither the page cache nor prompt notices of commits, and both cost processor time.
package struct FollowerMode {
  package struct Settings: Sendable {
    /// A follower is busy from so many entries or bytes a second on. Below both, there is little to save.
    package var busyEntries: UInt64 = 50
    var busyBytes: UInt64 = 1 << 20
    /// A consumer may take this long between two reads.
    package var readerSeconds = 60
    /// A burst of writes counts for this long, because the first write after a change of mode may have to read a block.
    var busySeconds = 10

    package init() {}
  }

  private let settings: Settings
  /// For how much longer the last read and the last busy second count.
  private var (readSeconds, busySeconds) = (0, 0)
  private var last: (entries: UInt64, bytes: UInt64)?

  init(_ settings: Settings) { self.settings = settings }

  var isWriteOnly: Bool { readSeconds == 0 && busySeconds > 0 }

  /// A client reads or waits for records, or this node leads.
  mutating func noteReader() { readSeconds = settings.readerSeconds }

  /// Call it once a second, with the log's totals.
  mutating func tick(entries: UInt64, bytes: UInt64) {
    let isBusy = last.map {
      entries >= $0.entries + settings.busyEntries || bytes >= $0.bytes + settings.busyBytes
    }
    busySeconds = isBusy == true ? settings.busySeconds : max(0, busySeconds - 1)
    readSeconds = max(0, readSeconds - 1)
    last = (entries, bytes)
  }
}
