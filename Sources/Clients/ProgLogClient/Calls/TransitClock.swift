/// Adds up the time that a connection spends carrying bytes. A wait for an answer does not count that time, so a slow link is not taken
/// for a silent server. A value without clock.
///
/// Time counts only between two moments at which bytes moved, and only if more were on their way in between. So it stands still on a
/// fast link, whose messages arrive whole, and at a server that hangs, whose kernel takes small requests at once.
struct TransitClock: Sendable {
  typealias Instant = ContinuousClock.Instant

  enum Direction: Sendable, Hashable {
    case inbound
    case outbound
  }

  struct Reading: Sendable, Hashable {
    var time = Duration.zero
    var bytes = 0
  }

  /// A longer gap is a pause of the network. It would be credited to calls that began only at its end.
  private static let longestGap = Duration.seconds(5)

  /// The most that can be ahead of a message, together with that message.
  private let maximumBytes: Int
  private(set) var reading = Reading()
  /// The last time that bytes moved, for each direction in which more are on their way.
  private var underWay: [Direction: Instant] = [:]
  /// Keeps a time in which both directions were busy from counting twice.
  private var countedUntil: Instant?

  init(maximumBytes: Int) {
    self.maximumBytes = maximumBytes
  }

  /// Whether a new message would wait behind others.
  var isBusy: Bool { !self.underWay.isEmpty }

  /// - Parameter bytes: that have crossed since the last call for this direction.
  mutating func moved(_ bytes: Int, _ direction: Direction, hasMore: Bool, at now: Instant) {
    let since = self.underWay[direction]
    self.reading.bytes += bytes
    if bytes > 0, let since, now - since <= Self.longestGap {
      self.reading.time += now - max(since, self.countedUntil ?? since)
      self.countedUntil = now
    }
    self.underWay[direction] = hasMore ? (bytes > 0 ? now : since ?? now) : nil
  }

  /// The time in transit since an earlier reading. Bytes beyond the maximum belong to later calls and excuse nothing, or a call that the
  /// server never answers would last as long as others keep the link full.
  func transit(since earlier: Reading) -> Duration {
    let time = self.reading.time - earlier.time
    let bytes = self.reading.bytes - earlier.bytes
    return bytes <= self.maximumBytes ? time : time * (Double(self.maximumBytes) / Double(bytes))
  }
}

/// Follows the frames in the bytes from a socket, to tell whether one has only partly arrived.
struct FrameProgress: Sendable {
  private let headerBytes: Int
  /// Where the header has the length of the rest.
  private let lengthField: Range<Int>
  private var headerRead = 0
  private var length = 0
  private var missingBytes = 0

  /// TLS hands on nothing of a record until it is whole, so its records count in place of HTTP/2's frames (RFC 8446 §5.1, RFC 9113 §4.1).
  init(isSecure: Bool) {
    self.headerBytes = isSecure ? 5 : 9
    self.lengthField = isSecure ? 3..<5 : 0..<3
  }

  var isWithinFrame: Bool { self.headerRead > 0 || self.missingBytes > 0 }

  mutating func take(_ bytes: UnsafeRawBufferPointer) {
    var index = 0
    while index < bytes.count {
      guard self.missingBytes == 0 else {
        let skipped = min(self.missingBytes, bytes.count - index)
        self.missingBytes -= skipped
        index += skipped
        continue
      }
      if self.lengthField.contains(self.headerRead) { self.length = self.length << 8 | Int(bytes[index]) }
      self.headerRead += 1
      index += 1
      if self.headerRead == self.headerBytes {
        self.missingBytes = self.length
        self.headerRead = 0
        self.length = 0
      }
    }
  }
}
