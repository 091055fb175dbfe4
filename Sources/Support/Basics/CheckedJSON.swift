#if canImport(FoundationEssentials)
package import FoundationEssentials
#else
package import Foundation
#endif

/// `JSONDecoder`, behind a check for the input on which it traps.
///
/// It reads an integer from 2^53 to 2^64 through `Decimal` unless it is written plainly, and traps if the exponent does not fit into the
/// 8 bits that `Decimal` has for it. Only a number with more than 100 digits has such a value with such an exponent.
package enum CheckedJSON {
  package struct NumberTooLong: Error, CustomStringConvertible {
    /// The position of the exponent, counted from 1.
    var byte: Int

    package var description: String {
      "a number has more than \(maximumDigits) digits before its exponent at byte \(byte)"
    }
  }

  /// A `Double` needs 17, and a `Decimal` 39.
  private static let maximumDigits = 64

  /// - Throws: ``NumberTooLong``, or the decoder's error.
  package static func decode<Value: Decodable>(_ type: Value.Type, from json: Data) throws -> Value {
    try json.withUnsafeBytes(checkNumbers)
    return try JSONDecoder().decode(type, from: json)
  }

  private static func checkNumbers(in json: UnsafeRawBufferPointer) throws {
    // The decoder also takes UTF-16 and UTF-32. Any of their characters may have the byte of a quotation mark, so their strings are checked too.
    let skipsStrings = !json.prefix(4).contains(0)
    var digits = 0
    var index = 0
    while index < json.count {
      switch json[index] {
      case UInt8(ascii: "0")...UInt8(ascii: "9"): digits += 1
      case 0, UInt8(ascii: "."): break
      case UInt8(ascii: "e"), UInt8(ascii: "E"):
        guard digits <= maximumDigits else { throw NumberTooLong(byte: index + 1) }
        digits = 0
      case UInt8(ascii: "\"") where skipsStrings:
        repeat {
          index += json[index] == UInt8(ascii: "\\") ? 2 : 1
        } while index < json.count && json[index] != UInt8(ascii: "\"")
      default: digits = 0
      }
      index += 1
    }
  }
}
