package import NIOCore

/// Follows the frames in what a client sends, without holding any of it: their headers, and whether one that HTTP/2 has
/// to hold until it is whole is still on its way.
package struct FrameScanner: Equatable {
  /// "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" (RFC 9113, 3.4).
  private static let prefaceBytes = 24
  /// Length, type and flags; the stream's id comes behind.
  private static let meaningfulHeaderBytes = 5

  /// Bytes of the preface or of a payload that are yet to come.
  private var skipped = Self.prefaceBytes
  private var headerBits: UInt64 = 0
  private var headerCount = 0
  private var current: FrameHeader.Kind? = .data
  private var isInHeaderBlock = false

  /// How many units were completed: frames, and blocks of headers with all their CONTINUATIONs. A unit that is
  /// incomplete under the same number twice is the same one.
  package private(set) var completedUnits = 0

  package init() {}

  /// Whether a frame or a block of headers has begun and not ended that HTTP/2 holds until it is whole. DATA is passed on
  /// as it comes.
  package var isIncomplete: Bool {
    isInHeaderBlock || headerCount > 0 || (skipped > 0 && current != .data)
  }

  /// How many of the next bytes come before a frame begins; nil in the middle of a frame's header.
  package var bytesBeforeFrame: Int? { headerCount == 0 ? skipped : nil }

  /// Calls `body` for every frame that begins in `bytes`; stops when it returns false.
  package mutating func scan(_ bytes: ByteBuffer, _ body: (FrameHeader) -> Bool) {
    bytes.withUnsafeReadableBytes { bytes in
      var index = 0
      while index < bytes.count {
        if skipped > 0 {
          let count = min(skipped, bytes.count - index)
          index += count
          skipped -= count
          if skipped == 0 { completeFrame() }
          continue
        }
        guard let frame = readHeader(bytes, &index) else { return }
        begin(frame)
        guard body(frame) else { return }
      }
    }
  }

  private mutating func readHeader(_ bytes: UnsafeRawBufferPointer, _ index: inout Int) -> FrameHeader? {
    while headerCount < FrameHeader.bytes {
      guard index < bytes.count else { return nil }
      if headerCount < Self.meaningfulHeaderBytes { headerBits = headerBits << 8 | UInt64(bytes[index]) }
      headerCount += 1
      index += 1
    }
    defer {
      headerBits = 0
      headerCount = 0
    }
    return FrameHeader(headerBits)
  }

  private mutating func begin(_ frame: FrameHeader) {
    current = frame.kind
    skipped = frame.length
    switch frame.kind {
    case .headers, .continuation: isInHeaderBlock = !frame.endsHeaders
    default: break
    }
    if skipped == 0 { completeFrame() }
  }

  private mutating func completeFrame() {
    if !isInHeaderBlock { completedUnits &+= 1 }
  }
}

/// The first five of the nine bytes that begin a frame (RFC 9113, 4.1).
package struct FrameHeader: Equatable, Sendable {
  package enum Kind: UInt8, Sendable {
    case data = 0
    case headers = 1
    case priority = 2
    case reset = 3
    case settings = 4
    case pushPromise = 5
    case ping = 6
    case goAway = 7
    case windowUpdate = 8
    case continuation = 9
  }

  /// On the wire, with the stream's ID.
  static let bytes = 9
  private static let endStreamFlag: UInt8 = 0x1
  private static let endHeadersFlag: UInt8 = 0x4
  private static let paddedFlag: UInt8 = 0x8

  /// `nil` for an extension, which receivers ignore (RFC 9113, 5.5).
  package let kind: Kind?
  package let flags: UInt8
  /// Bytes that follow the nine.
  package let length: Int

  package init(kind: Kind?, flags: UInt8 = 0, length: Int = 0) {
    self.kind = kind
    self.flags = flags
    self.length = length
  }

  /// The length in 24 bits, the type in 8 and the flags in 8.
  init(_ bits: UInt64) {
    kind = Kind(rawValue: UInt8(truncatingIfNeeded: bits >> 8))
    flags = UInt8(truncatingIfNeeded: bits)
    length = Int(bits >> 16 & 0xFF_FFFF)
  }

  var endsStream: Bool { flags & Self.endStreamFlag != 0 }
  var endsHeaders: Bool { flags & Self.endHeadersFlag != 0 }
  var isPadded: Bool { flags & Self.paddedFlag != 0 }
}
