import NIOCore

/// Picks elements out of the flat XML that S3 and STS answer with. Foundation's parser would bring libxml2 into the image for this.
struct XMLText {
  private let bytes: ArraySlice<UInt8>

  init(_ buffer: ByteBuffer) { bytes = Array(buffer.readableBytesView)[...] }

  private init(bytes: ArraySlice<UInt8>) { self.bytes = bytes }

  func contains(_ markup: String) -> Bool { bytes.firstRange(of: Array(markup.utf8)) != nil }

  /// The elements of that name that have no attributes.
  func all(_ name: String) -> [XMLText] {
    let (open, close) = (Array("<\(name)>".utf8), Array("</\(name)>".utf8))
    var (found, rest) = ([XMLText](), bytes)
    while let start = rest.firstRange(of: open)?.upperBound, let end = rest[start...].firstRange(of: close) {
      found.append(XMLText(bytes: rest[start..<end.lowerBound]))
      rest = rest[end.upperBound...]
    }
    return found
  }

  /// The text of the first such element.
  subscript(name: String) -> String? {
    guard let parts = all(name).first?.bytes.split(separator: UInt8(ascii: "&"), omittingEmptySubsequences: false)
    else { return nil }
    return parts.dropFirst().reduce(into: String(decoding: parts[0], as: UTF8.self)) { text, part in
      let entity = part.prefix { $0 != UInt8(ascii: ";") }
      text +=
        Self.character(String(decoding: entity, as: UTF8.self))
        + String(decoding: part.dropFirst(entity.count + 1), as: UTF8.self)
    }
  }

  private static func character(_ entity: String) -> String {
    if let named = ["amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'"][entity] { return named }
    let number = entity.hasPrefix("#x") ? UInt32(entity.dropFirst(2), radix: 16) : UInt32(entity.dropFirst())
    return number.flatMap(UnicodeScalar.init).map(String.init) ?? "\u{FFFD}"
  }
}
