import Telemetry

/// Writes messages of OTLP, which are described once for both encodings: protobuf goes by the numbers, JSON by the names.
///
/// Some hundred spans a second are written beside the calls that they are of, so nothing is built up first.
struct OTLPWriter {
  enum Encoding {
    case protobuf
    /// Protobuf's JSON with OTLP's exceptions: names of traces and spans are hexadecimal, enumerations are numbers. One line.
    case json
  }

  /// https://protobuf.dev/programming-guides/encoding/
  private enum WireType: UInt64 {
    case varint = 0
    case fixed64 = 1
    case bytes = 2
    case fixed32 = 5
  }

  private static let hexadecimal = Array("0123456789abcdef".utf8)

  private(set) var bytes: [UInt8] = []
  private let encoding: Encoding
  /// In JSON: something stands before, on the same level.
  private var needsComma = false

  /// The fields of one message.
  static func write(_ encoding: Encoding, _ fields: (inout OTLPWriter) -> Void) -> [UInt8] {
    var writer = OTLPWriter(encoding: encoding)
    writer.object(fields)
    return writer.bytes
  }

  private init(encoding: Encoding) { self.encoding = encoding }

  // MARK: Fields

  /// An empty text is not written.
  mutating func text(_ number: Int, _ name: StaticString, _ text: String) {
    guard !text.isEmpty else { return }
    switch encoding {
    case .protobuf: length(of: number, text.utf8.count)
    case .json: key(name)
    }
    switch encoding {
    case .protobuf: bytes.append(contentsOf: text.utf8)
    case .json: JSONText.append(text, to: &bytes)
    }
  }

  /// A trace's or a span's name.
  mutating func identifier(_ number: Int, _ name: StaticString, _ words: UInt64...) {
    switch encoding {
    case .protobuf:
      length(of: number, 8 * words.count)
      for word in words { withUnsafeBytes(of: word.bigEndian) { bytes.append(contentsOf: $0) } }
    case .json:
      key(name)
      bytes.append(UInt8(ascii: "\""))
      for word in words {
        for shift in stride(from: 60, through: 0, by: -4) { bytes.append(Self.hexadecimal[Int(word >> shift & 15)]) }
      }
      bytes.append(UInt8(ascii: "\""))
    }
  }

  mutating func integer(_ number: Int, _ name: StaticString, _ value: Int64) {
    switch encoding {
    case .protobuf: varint(of: number, UInt64(bitPattern: value))
    // Numbers of 64 bits are strings: JavaScript's have 53.
    case .json: member(name, "\"\(value)\"")
    }
  }

  mutating func fixed64(_ number: Int, _ name: StaticString, _ value: UInt64) {
    switch encoding {
    case .protobuf: littleEndian(.fixed64, of: number, value)
    case .json: member(name, "\"\(value)\"")
    }
  }

  mutating func fixed32(_ number: Int, _ name: StaticString, _ value: UInt32) {
    switch encoding {
    case .protobuf: littleEndian(.fixed32, of: number, value)
    case .json: member(name, "\(value)")
    }
  }

  /// A small number, or one of an enumeration.
  mutating func number(_ number: Int, _ name: StaticString, _ value: Int) {
    switch encoding {
    case .protobuf: varint(of: number, UInt64(value))
    case .json: member(name, "\(value)")
    }
  }

  mutating func bool(_ number: Int, _ name: StaticString, _ value: Bool) {
    switch encoding {
    case .protobuf: varint(of: number, value ? 1 : 0)
    case .json: member(name, "\(value)")
    }
  }

  mutating func double(_ number: Int, _ name: StaticString, _ value: Double) {
    switch encoding {
    case .protobuf: littleEndian(.fixed64, of: number, value.bitPattern)
    case .json where value.isNaN: member(name, "\"NaN\"")
    case .json where value.isInfinite: member(name, value < 0 ? "\"-Infinity\"" : "\"Infinity\"")
    case .json: member(name, "\(value)")
    }
  }

  mutating func message(_ number: Int, _ name: StaticString, _ fields: (inout OTLPWriter) -> Void) {
    if encoding == .json { key(name) }
    element(of: number, fields)
  }

  /// An empty list is not written.
  mutating func messages<Elements: Collection>(
    _ number: Int, _ name: StaticString, _ elements: Elements,
    _ fields: (inout OTLPWriter, Elements.Element) -> Void
  ) {
    guard !elements.isEmpty else { return }
    if encoding == .json {
      key(name)
      bytes.append(UInt8(ascii: "["))
      needsComma = false
    }
    for element in elements {
      if encoding == .json { separate() }
      self.element(of: number) { fields(&$0, element) }
    }
    if encoding == .json { bytes.append(UInt8(ascii: "]")) }
  }

  // MARK: Protobuf

  private mutating func varint(of number: Int, _ value: UInt64) {
    key(.varint, of: number)
    varint(value)
  }

  private mutating func length(of number: Int, _ count: Int) {
    key(.bytes, of: number)
    varint(UInt64(count))
  }

  private mutating func littleEndian(_ type: WireType, of number: Int, _ value: some FixedWidthInteger) {
    key(type, of: number)
    withUnsafeBytes(of: value.littleEndian) { bytes.append(contentsOf: $0) }
  }

  private mutating func key(_ type: WireType, of number: Int) { varint(UInt64(number) << 3 | type.rawValue) }

  private mutating func varint(_ value: UInt64) {
    var rest = value
    while rest >= 0x80 {
      bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    bytes.append(UInt8(rest))
  }

  /// A message within the message. Its length, which stands before it, is known behind it.
  private mutating func element(of number: Int, _ fields: (inout OTLPWriter) -> Void) {
    guard encoding == .protobuf else { return object(fields) }
    key(.bytes, of: number)
    let start = bytes.count
    fields(&self)
    let end = bytes.count
    varint(UInt64(end - start))
    let length = Array(bytes[end...])
    bytes.removeSubrange(end...)
    bytes.insert(contentsOf: length, at: start)
  }

  // MARK: JSON

  private mutating func object(_ fields: (inout OTLPWriter) -> Void) {
    guard encoding == .json else { return fields(&self) }
    bytes.append(UInt8(ascii: "{"))
    needsComma = false
    fields(&self)
    bytes.append(UInt8(ascii: "}"))
    needsComma = true
  }

  private mutating func separate() {
    if needsComma { bytes.append(UInt8(ascii: ",")) }
    needsComma = true
  }

  /// None of ours needs escapes.
  private mutating func key(_ name: StaticString) {
    separate()
    bytes.append(UInt8(ascii: "\""))
    name.withUTF8Buffer { bytes.append(contentsOf: $0) }
    bytes.append(UInt8(ascii: "\""))
    bytes.append(UInt8(ascii: ":"))
  }

  private mutating func member(_ name: StaticString, _ value: String) {
    key(name)
    bytes.append(contentsOf: value.utf8)
  }
}
