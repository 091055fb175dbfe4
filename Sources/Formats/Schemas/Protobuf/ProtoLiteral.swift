import Basics
import SwiftProtobuf

/// The spellings of strings and numbers in a .proto file.
enum ProtoLiteral {
  private static let escapes = Dictionary(
    uniqueKeysWithValues: zip(#"abfnrtv\'"?"#.utf8, "\u{7}\u{8}\u{C}\n\r\t\u{B}\\'\"?".utf8))
  private static let letters = Dictionary(uniqueKeysWithValues: zip("\n\r\t\\'\"".utf8, #"nrt\'""#.utf8))

  static func integer(_ text: String) -> Int128? {
    let digits = text.dropFirst(text.hasPrefix("-") ? 1 : 0)
    let radix = digits.hasPrefix("0x") || digits.hasPrefix("0X") ? 16 : digits.hasPrefix("0") ? 8 : 10
    return UInt64(digits.dropFirst(radix == 16 ? 2 : 0), radix: radix).map {
      Int128($0) * (text.hasPrefix("-") ? -1 : 1)
    }
  }

  static func quoted(_ bytes: some Sequence<UInt8>) -> String { "\"\(escaped(bytes))\"" }

  /// Escapes as protoc does in the default of a `bytes` field.
  static func escaped(_ bytes: some Sequence<UInt8>) -> String {
    var text: [UInt8] = []
    for byte in bytes {
      if let letter = letters[byte] {
        text += [UInt8(ascii: "\\"), letter]
      } else if byte < UInt8(ascii: " ") || byte > UInt8(ascii: "~") {
        text += "\\\(byte >> 6)\(byte >> 3 & 7)\(byte & 7)".utf8
      } else {
        text.append(byte)
      }
    }
    return String(decoding: text, as: UTF8.self)
  }

  static func unescaped(_ text: some Sequence<UInt8>) -> [UInt8]? {
    var rest = Array(text)[...]
    var bytes: [UInt8] = []
    while let byte = rest.popFirst() {
      if byte != UInt8(ascii: "\\") {
        bytes.append(byte)
      } else if let escape = escape(&rest) {
        bytes += escape
      } else {
        return nil
      }
    }
    return bytes
  }

  /// Gives each default of a scalar one spelling.
  ///
  /// - Returns: nil if the type has no such value.
  static func normalized(default text: String, of type: FieldDescriptor.TypeEnum) -> String? {
    func whole<Number: FixedWidthInteger>(_ type: Number.Type) -> String? {
      integer(text).flatMap { Number(exactly: $0) }?.description
    }
    switch type {
    case .string, .enum: return text
    case .bytes: return unescaped(text.utf8).map { escaped($0) }
    case .bool: return Bool(text)?.description
    case .int32, .sint32, .sfixed32: return whole(Int32.self)
    case .int64, .sint64, .sfixed64: return whole(Int64.self)
    case .uint32, .fixed32: return whole(UInt32.self)
    case .uint64, .fixed64: return whole(UInt64.self)
    case .message, .group: return nil
    case .float, .double:
      // An integer has no negative zero.
      guard let number = integer(text).flatMap({ $0 == 0 ? nil : Double($0) }) ?? Double(text) else { return nil }
      let shortest = type == .float ? Float(number).description : number.description
      return shortest.hasSuffix(".0") ? String(shortest.dropLast(2)) : shortest
    }
  }

  private static func escape(_ rest: inout ArraySlice<UInt8>) -> [UInt8]? {
    func number(radix: UInt8, digits: ClosedRange<Int>) -> UInt32? {
      let found = rest.prefix(digits.upperBound).prefix { $0.hexDigitValue ?? radix < radix }
      rest = rest.dropFirst(found.count)
      return digits.contains(found.count) ? UInt32(String(decoding: found, as: UTF8.self), radix: Int(radix)) : nil
    }
    if let octal = number(radix: 8, digits: 1...3) { return [UInt8(truncatingIfNeeded: octal)] }
    guard let letter = rest.popFirst() else { return nil }
    switch Unicode.Scalar(letter) {
    case "x", "X": return number(radix: 16, digits: 1...2).map { [UInt8($0)] }
    case "U": return number(radix: 16, digits: 8...8).flatMap { Unicode.Scalar($0) }.map { Array($0.utf8) }
    case "u":
      guard var units = number(radix: 16, digits: 4...4).map({ [UInt16($0)] }) else { return nil }
      if UTF16.isLeadSurrogate(units[0]), rest.starts(with: #"\u"#.utf8) {
        rest = rest.dropFirst(2)
        units.append(UInt16(number(radix: 16, digits: 4...4) ?? 0))
      }
      return String(validating: units, as: UTF16.self).map { Array($0.utf8) }
    default: return escapes[letter].map { [$0] }
    }
  }
}
