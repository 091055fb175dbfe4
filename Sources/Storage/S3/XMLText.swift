import Basics
import NIOCore

/// Picks elements out of the flat XML that S3 and STS answer with. Foundation's parser would bring libxml2 into the image for this.
///
/// Each call passes over the bytes once at most, and an element shares the bytes of its document.
struct XMLText {
  private let buffer: ByteBuffer

  init(_ buffer: ByteBuffer) { self.buffer = buffer }

  func contains(_ markup: String) -> Bool { range(of: markup, from: 0) != nil }

  /// The name of the outermost element; nil if the text does not begin as XML does.
  var root: String? {
    var rest = buffer.readableBytesView.drop(while: Self.isSpace)
    if rest.starts(with: "<?".utf8) {
      rest = rest.drop { $0 != UInt8(ascii: ">") }.dropFirst().drop(while: Self.isSpace)
    }
    guard rest.first == UInt8(ascii: "<") else { return nil }
    let name = rest.dropFirst().prefix { $0 != UInt8(ascii: ">") && $0 != UInt8(ascii: "/") && !Self.isSpace($0) }
    return String(decoding: name, as: UTF8.self)
  }

  /// The elements of that name that have no attributes.
  func all(_ name: String) -> [XMLText] {
    var (found, position) = ([XMLText](), 0)
    while let content = element(name, from: &position) { found.append(XMLText(content)) }
    return found
  }

  /// The text of the first such element.
  subscript(name: String) -> String? {
    var position = 0
    guard let content = element(name, from: &position) else { return nil }
    guard XMLText(content).contains("&") else { return String(buffer: content) }
    let parts = content.readableBytesView.split(separator: UInt8(ascii: "&"), omittingEmptySubsequences: false)
    return parts.dropFirst().reduce(into: String(decoding: parts[0], as: UTF8.self)) { text, part in
      let entity = part.prefix { $0 != UInt8(ascii: ";") }
      text +=
        Self.character(String(decoding: entity, as: UTF8.self))
        + String(decoding: part.dropFirst(entity.count + 1), as: UTF8.self)
    }
  }

  /// The content of the next such element; moves `position` behind it.
  private func element(_ name: String, from position: inout Int) -> ByteBuffer? {
    guard let start = range(of: "<" + name + ">", from: position)?.upperBound,
      let end = range(of: "</" + name + ">", from: start)
    else { return nil }
    position = end.upperBound
    return buffer.getSlice(at: buffer.readerIndex + start, length: end.lowerBound - start)
  }

  private func range(of markup: String, from position: Int) -> Range<Int>? {
    var markup = markup
    return markup.withUTF8 { wanted in
      buffer.withUnsafeReadableBytes { $0.range(ofBytes: UnsafeRawBufferPointer(wanted), from: position) }
    }
  }

  private static func isSpace(_ byte: UInt8) -> Bool { byte <= UInt8(ascii: " ") }

  private static func character(_ entity: String) -> String {
    if let named = ["amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'"][entity] { return named }
    let number = entity.hasPrefix("#x") ? UInt32(entity.dropFirst(2), radix: 16) : UInt32(entity.dropFirst())
    return number.flatMap(UnicodeScalar.init).map(String.init) ?? "\u{FFFD}"
  }
}
