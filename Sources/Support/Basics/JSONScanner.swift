/// The grammar of JSON (RFC 8259) on bytes in place. `JSONDecoder` loses the order of members and the digits of numbers.
///
/// It allocates nothing, not even for a mistake: every value that is read over HTTP passes through it, and many are no JSON.
/// It does not check that the bytes are UTF-8.
@usableFromInline
package struct JSONScanner {
  /// A raw value follows the word "expected" in an error.
  package enum Expectation: String, Sendable {
    case value = "a value"
    case digit = "a digit"
    case name = "a name in double quotes"
    case colon = "':'"
    case commaOrBrace = "',' or '}'"
    case commaOrBracket = "',' or ']'"
    case endOfString = #"the end of the string, or an escape such as \n,"#
    case escape = #"one of " \ / b f n r t u"#
    case hexDigit = "a hexadecimal digit"
    case surrogate = "the other half of a surrogate pair"
    case fewerLevels = "fewer levels"
  }

  package struct Mistake: Error {
    package let expected: Expectation
    package let index: Int
  }

  @usableFromInline package let bytes: UnsafeRawBufferPointer
  @usableFromInline package var index: Int

  @inlinable
  package init(_ bytes: UnsafeRawBufferPointer, at index: Int = 0) {
    self.bytes = bytes
    self.index = index
  }

  // MARK: Grammar

  /// - Parameter levels: how deeply arrays and objects may be nested.
  package mutating func skipValue(levels: Int) throws(Mistake) {
    var nothing: [UInt8]?
    switch peek() ?? 0 {
    case UInt8(ascii: "\""): try scanString(into: &nothing)
    case UInt8(ascii: "{"), UInt8(ascii: "["):
      guard levels > 0 else { throw expected(.fewerLevels) }
      let isObject = bytes[index] == UInt8(ascii: "{")
      let closing: Unicode.Scalar = isObject ? "}" : "]"
      index += 1
      if take(closing) { return }
      repeat {
        if isObject { try scanName(into: &nothing) }
        try skipValue(levels: levels - 1)
      } while try continues(until: closing)
    case UInt8(ascii: "t") where take(word: "true"): break
    case UInt8(ascii: "f") where take(word: "false"): break
    case UInt8(ascii: "n") where take(word: "null"): break
    default: try skipNumber()
    }
  }

  /// Passes what follows an element, and tells whether another one comes.
  @inline(__always)
  package mutating func continues(until closing: Unicode.Scalar) throws(Mistake) -> Bool {
    if take(",") { return true }
    guard take(closing) else { throw expected(closing == "}" ? .commaOrBrace : .commaOrBracket) }
    return false
  }

  @inline(__always)
  package mutating func scanName(into name: inout [UInt8]?) throws(Mistake) {
    guard peek() == UInt8(ascii: "\"") else { throw expected(.name) }
    try scanString(into: &name)
    guard take(":") else { throw expected(.colon) }
  }

  package mutating func skipNumber() throws(Mistake) {
    _ = take(word: "-")
    guard take(word: "0") || skipDigits() else { throw expected(.value) }
    if take(word: "."), !skipDigits() { throw expected(.digit) }
    guard take(word: "e") || take(word: "E") else { return }
    _ = take(word: "+") || take(word: "-")
    guard skipDigits() else { throw expected(.digit) }
  }

  private mutating func skipDigits() -> Bool {
    let start = index
    while let byte = current, byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9") { index += 1 }
    return index > start
  }

  /// From its opening quotation mark.
  ///
  /// - Parameter text: gets the characters, unless it is nil.
  @inline(__always)
  package mutating func scanString(into text: inout [UInt8]?) throws(Mistake) {
    index += 1
    while true {
      let end = bytes.endOfUnescapedJSON(from: index)
      text?.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes[index..<end]))
      index = end
      if take(word: "\"") { return }
      guard take(word: "\\") else { throw expected(.endOfString) }
      let scalar = try escaped()
      if scalar.isASCII { text?.append(UInt8(scalar.value)) } else { text?.append(contentsOf: scalar.utf8) }
    }
  }

  /// After a backslash.
  private mutating func escaped() throws(Mistake) -> Unicode.Scalar {
    if let scalar = current.flatMap(Self.scalar(escapedAs:)) {
      index += 1
      return scalar
    }
    guard take(word: "u") else { throw expected(.escape) }
    let unit = try codeUnit()
    if let scalar = Unicode.Scalar(unit) { return scalar }
    // The grammar allows half of a surrogate pair, but it is no character, and many parsers refuse a text with one (RFC 7493, 2.1).
    if UTF16.isLeadSurrogate(unit), take(word: #"\u"#), case let trail = try codeUnit(), UTF16.isTrailSurrogate(trail) {
      var pair = UTF16.EncodedScalar()
      pair.append(unit)
      pair.append(trail)
      return UTF16.decode(pair)
    }
    throw expected(.surrogate)
  }

  private static func scalar(escapedAs letter: UInt8) -> Unicode.Scalar? {
    switch Unicode.Scalar(letter) {
    case "\"", "\\", "/": Unicode.Scalar(letter)
    case "b": "\u{8}"
    case "f": "\u{C}"
    case "n": "\n"
    case "r": "\r"
    case "t": "\t"
    default: nil
    }
  }

  private mutating func codeUnit() throws(Mistake) -> UInt16 {
    var unit: UInt16 = 0
    for _ in 0..<4 {
      guard let digit = current?.hexDigitValue else { throw expected(.hexDigit) }
      unit = unit << 4 | UInt16(digit)
      index += 1
    }
    return unit
  }

  // MARK: Bytes

  @inlinable @inline(__always)
  var current: UInt8? { index < bytes.count ? bytes[index] : nil }

  /// The next byte that is not white space.
  @inlinable @inline(__always)
  package mutating func peek() -> UInt8? {
    while let byte = current, byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 { index += 1 }
    return current
  }

  /// Whether this was next after white space, and is behind us now.
  @inlinable @inline(__always)
  package mutating func take(_ punctuation: Unicode.Scalar) -> Bool {
    guard peek() == UInt8(ascii: punctuation) else { return false }
    index += 1
    return true
  }

  /// Whether this was next, and is behind us now.
  @inlinable @inline(__always)
  package mutating func take(word: StaticString) -> Bool {
    let count = word.utf8CodeUnitCount
    guard count <= bytes.count - index else { return false }
    for place in 0..<count where bytes[index + place] != word.utf8Start[place] { return false }
    index += count
    return true
  }

  private func expected(_ what: Expectation) -> Mistake { Mistake(expected: what, index: index) }
}

extension UnsafeRawBufferPointer {
  @available(macOS 26, iOS 26, *)
  package var isUTF8: Bool {
    let units = assumingMemoryBound(to: UInt8.self)
    do { _ = try UTF8Span(validating: units.span) } catch { return false }
    return true
  }

  /// The place of the first byte from `start` on that a string of JSON must escape, or else the end.
  @inlinable @inline(__always)
  package func endOfUnescapedJSON(from start: Int) -> Int {
    let ones: UInt64 = 0x0101_0101_0101_0101
    /// Sets the high bit of the first byte that is below `limit`, and of none before it.
    func mark(_ word: UInt64, below limit: UInt64) -> UInt64 { (word &- ones &* limit) & ~word & (ones &* 0x80) }
    var index = start
    while index + 8 <= count {
      let word = UInt64(littleEndian: loadUnaligned(fromByteOffset: index, as: UInt64.self))
      let quotes = mark(word ^ (ones &* UInt64(UInt8(ascii: "\""))), below: 1)
      let backslashes = mark(word ^ (ones &* UInt64(UInt8(ascii: "\\"))), below: 1)
      let found = mark(word, below: 0x20) | quotes | backslashes
      if found != 0 { return index + found.trailingZeroBitCount / 8 }
      index += 8
    }
    while index < count, self[index] >= 0x20, self[index] != UInt8(ascii: "\""), self[index] != UInt8(ascii: "\\") {
      index += 1
    }
    return index
  }
}
