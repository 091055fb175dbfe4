import FoundationEssentials

/// The parts of a record's JSON, spelled as `JSONEncoder` does, which takes several times as long for a record.
extension [UInt8] {
  /// Appends the digits. A string of them takes twice as long.
  mutating func append(decimal number: UInt64) {
    if number >= 10 { self.append(decimal: number / 10) }
    self.append(UInt8(ascii: "0") + UInt8(number % 10))
  }

  /// Appends a field and its comma.
  mutating func appendJSONField(_ name: String, number: some BinaryInteger) {
    self += "\"".utf8
    self += name.utf8
    self += "\":".utf8
    self += String(number).utf8
    self += ",".utf8
  }

  /// Appends bytes as text where they are UTF-8, else in base64 under another name; `null` for none. No comma follows.
  mutating func appendJSONField(_ name: String, _ bytes: [UInt8]?) {
    self += "\"".utf8
    self += name.utf8
    guard let bytes else { return self += "\":null".utf8 }
    if UTF8.isASCII(bytes.reduce(0, |)) || String(validating: bytes, as: UTF8.self) != nil {
      self += "\":".utf8
      bytes.withUnsafeBufferPointer { self.appendQuoted($0) }
    } else {
      self += "_base64\":\"".utf8
      self += Data(bytes).base64EncodedString().utf8
      self += "\"".utf8
    }
  }

  mutating func appendJSON(_ text: String) {
    var text = text
    text.withUTF8 { self.appendQuoted($0) }
  }

  private mutating func appendQuoted(_ text: UnsafeBufferPointer<UInt8>) {
    self.append(UInt8(ascii: "\""))
    var start = 0
    for index in text.indices {
      let byte = text[index]
      guard byte < UInt8(ascii: " ") || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") else { continue }
      self += UnsafeBufferPointer(rebasing: text[start..<index])
      self += Self.escape(of: byte).utf8
      start = index + 1
    }
    self += UnsafeBufferPointer(rebasing: text[start...])
    self.append(UInt8(ascii: "\""))
  }

  private static func escape(of byte: UInt8) -> String {
    switch Unicode.Scalar(byte) {
    case "\"": #"\""#
    case "\\": #"\\"#
    case "\u{8}": #"\b"#
    case "\u{C}": #"\f"#
    case "\n": #"\n"#
    case "\r": #"\r"#
    case "\t": #"\t"#
    default: (byte < 0x10 ? #"\u000"# : #"\u00"#) + String(byte, radix: 16)
    }
  }
}
