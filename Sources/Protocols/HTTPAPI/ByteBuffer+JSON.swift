import Basics
import Glibc
import NIOCore

/// The parts of JSON, written without an allocation.
extension ByteBuffer {
  /// The control characters that have an escape of two bytes. Both are valid JSON, and each API keeps the one that it began with.
  enum ShortEscapes {
    case lineFeed
    case all
  }

  @inline(__always)
  mutating func write(_ text: StaticString) {
    writeBytes(UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
  }

  mutating func write(decimal number: UInt64) {
    var count = 1
    var rest = number
    while rest >= 10 {
      rest /= 10
      count += 1
    }
    writeWithUnsafeMutableBytes(minimumWritableBytes: count) { space in
      var rest = number
      for place in (0..<count).reversed() {
        space[place] = UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest % 10)
        rest /= 10
      }
      return count
    }
  }

  mutating func write(decimal number: Int64) {
    if number < 0 { write("-") }
    write(decimal: number.magnitude)
  }

  /// Writes a string in standard base64 with padding (RFC 4648, 4). The libraries' encoders all return memory of their own.
  mutating func write(base64 bytes: UnsafeRawBufferPointer) {
    let alphabet: StaticString = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
    let letters = alphabet.utf8Start
    let count = bytes.count
    let length = (count + 2) / 3 * 4
    write("\"")
    writeWithUnsafeMutableBytes(minimumWritableBytes: length + 1) { space in
      // Plain pointers, because the checks of buffers make tests of large records slow.
      guard let source = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self),
        let target = space.baseAddress?.assumingMemoryBound(to: UInt8.self)
      else { return 0 }
      @inline(__always) func put(_ first: UInt8, _ second: UInt8, _ third: UInt8, at place: Int) {
        let bits = Int(first) &<< 16 | Int(second) &<< 8 | Int(third)
        target[place] = letters[bits &>> 18]
        target[place &+ 1] = letters[bits &>> 12 & 0x3F]
        target[place &+ 2] = letters[bits &>> 6 & 0x3F]
        target[place &+ 3] = letters[bits & 0x3F]
      }
      var index = 0
      var place = 0
      while index &+ 3 <= count {
        put(source[index], source[index &+ 1], source[index &+ 2], at: place)
        index &+= 3
        place &+= 4
      }
      let rest = count - index
      if rest > 0 {
        put(source[index], rest == 2 ? source[index + 1] : 0, 0, at: place)
        (target + place + rest + 1).update(repeating: UInt8(ascii: "="), count: 3 - rest)
      }
      return length
    }
    write("\"")
  }

  /// Writes UTF-8 as a string. The bytes between two escapes are copied at once.
  mutating func write(text: UnsafeRawBufferPointer, _ escapes: ShortEscapes) {
    write("\"")
    var start = 0
    while true {
      let end = text.endOfUnescapedJSON(from: start)
      if end > start { writeBytes(UnsafeRawBufferPointer(rebasing: text[start..<end])) }
      guard end < text.count else { break }
      write(escaping: text[end], escapes)
      start = end + 1
    }
    write("\"")
  }

  /// The same for any bytes. What is no UTF-8 becomes the replacement character.
  mutating func write(repairing text: UnsafeRawBufferPointer, _ escapes: ShortEscapes) {
    if text.isUTF8 { write(text: text, escapes) } else { write(text: String(decoding: text, as: UTF8.self), escapes) }
  }

  mutating func write(text: String, _ escapes: ShortEscapes) {
    var text = text
    text.withUTF8 { write(text: UnsafeRawBufferPointer($0), escapes) }
  }

  private mutating func write(escaping byte: UInt8, _ escapes: ShortEscapes) {
    switch Unicode.Scalar(byte) {
    case "\"": write(#"\""#)
    case "\\": write(#"\\"#)
    case "\n": write(#"\n"#)
    case "\r" where escapes == .all: write(#"\r"#)
    case "\t" where escapes == .all: write(#"\t"#)
    case "\u{8}" where escapes == .all: write(#"\b"#)
    case "\u{C}" where escapes == .all: write(#"\f"#)
    default:
      let digits: StaticString = "0123456789abcdef"
      write(#"\u00"#)
      writeMultipleIntegers(digits.utf8Start[Int(byte >> 4)], digits.utf8Start[Int(byte & 0xF)])
    }
  }

  /// Writes a value that is JSON already, with spaces for its line breaks. It has those only as white space.
  mutating func write(onOneLine json: UnsafeRawBufferPointer) {
    writeWithUnsafeMutableBytes(minimumWritableBytes: json.count) { space in
      guard let start = space.baseAddress else { return 0 }
      space.copyMemory(from: json)
      func blank(_ byte: UInt8) {
        var rest = start
        while let found = memchr(rest, Int32(byte), start + json.count - rest) {
          found.storeBytes(of: UInt8(ascii: " "), as: UInt8.self)
          rest = found + 1
        }
      }
      blank(UInt8(ascii: "\n"))
      blank(UInt8(ascii: "\r"))
      return json.count
    }
  }
}
