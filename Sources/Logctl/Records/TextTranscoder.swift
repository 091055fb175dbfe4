/// Turns text in UTF-8 or UTF-16 into UTF-8, piece by piece. A byte order mark is passed on, as U+FEFF.
struct TextTranscoder {
  enum Failure: Error, Equatable, CustomStringConvertible {
    case utf32
    case gzip
    case brokenUTF16

    var description: String {
      switch self {
      case .utf32: "the input is UTF-32: save it as UTF-8"
      case .gzip: "the input is compressed with gzip: pipe it through zcat"
      case .brokenUTF16: "the input begins as UTF-16, but is not valid UTF-16 here: save it as UTF-8"
      }
    }
  }

  private enum Encoding {
    case utf8
    case utf16(isLittleEndian: Bool)
  }

  private static let telltaleBytes = 4
  /// The byte order marks of UTF-16 and UTF-32.
  private static let marks: [[UInt8]] = [[0xFF, 0xFE], [0xFE, 0xFF], [0, 0, 0xFE, 0xFF]]

  /// JSON begins with an ASCII character, so its first four bytes tell the encoding even without a mark (RFC 4627 §3). Other input
  /// may be binary, and is passed on as it is unless it has a mark.
  private let isJSON: Bool
  private var encoding: Encoding?
  /// The first bytes while they are too few to tell the encoding; later, a part of a character in UTF-16.
  private var held: [UInt8] = []

  init(isJSON: Bool = true) { self.isJSON = isJSON }

  /// Puts the text in `chunk` into `text`, which must be empty; after a failure, the text before it.
  ///
  /// - Parameter chunk: `nil` at the end of the input.
  mutating func transcode(_ chunk: [UInt8]?, into text: inout [UInt8]) throws(Failure) {
    let bytes = self.held.isEmpty ? chunk ?? [] : self.held + (chunk ?? [])
    self.held = []
    if self.encoding == nil, !self.isJSON, !bytes.isEmpty,
      !Self.marks.contains(where: { bytes.starts(with: $0) || $0.starts(with: bytes) })
    {
      self.encoding = .utf8
    }
    if self.encoding == nil, bytes.count >= Self.telltaleBytes || chunk == nil {
      self.encoding = try Self.encoding(of: Array(bytes.prefix(Self.telltaleBytes)))
    }
    switch self.encoding {
    case nil: self.held = bytes
    case .utf8: text = bytes
    case .utf16(let isLittleEndian):
      self.held = Array(try Self.decodeUTF16(bytes, isLittleEndian: isLittleEndian, into: &text))
      if chunk == nil, !self.held.isEmpty { throw .brokenUTF16 }
    }
  }

  private static func encoding(of start: [UInt8]) throws(Failure) -> Encoding {
    if start.starts(with: [0x1F, 0x8B]) { throw .gzip }
    if start.count == Self.telltaleBytes, (start[0...1] == [0, 0]) != (start[2...3] == [0, 0]) { throw .utf32 }
    guard start.count >= 2 else { return .utf8 }
    return switch (start[0], start[1]) {
    case (0xFF, 0xFE), (1..., 0): .utf16(isLittleEndian: true)
    case (0xFE, 0xFF), (0, 1...): .utf16(isLittleEndian: false)
    default: .utf8
    }
  }

  /// Foundation's decoder is of no use for a stream: after a mistake, it does not return the text before it.
  ///
  /// - Returns: the bytes of a last character that is not complete.
  private static func decodeUTF16(
    _ bytes: [UInt8], isLittleEndian: Bool, into text: inout [UInt8]
  ) throws(Failure) -> ArraySlice<UInt8> {
    var units = stride(from: 0, to: bytes.count - 1, by: 2).map { UInt16(bytes[$0]) << 8 | UInt16(bytes[$0 + 1]) }
    if isLittleEndian { units = units.map(\.byteSwapped) }
    if let last = units.last, UTF16.isLeadSurrogate(last) { units.removeLast() }
    if Swift.transcode(
      units.makeIterator(), from: UTF16.self, to: UTF8.self, stoppingOnError: true, into: { text.append($0) })
    {
      throw .brokenUTF16
    }
    return bytes[(2 * units.count)...]
  }
}
