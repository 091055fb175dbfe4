/// Reads msgpack as go-msgpack of both ages writes it: text and bytes as raw, str or bin; numbers signed or not, in any
/// width; nil for what is empty. Every length is checked against what is there before anything is taken.
struct MessagePackReader {
  /// Deeper than any message of ours, and shallow enough for a stack: unknown fields may hold anything.
  static let maximumDepth = 16

  let bytes: [UInt8]
  private(set) var position: Int
  let end: Int

  init(_ bytes: [UInt8]) { self.init(bytes, in: 0..<bytes.count) }

  /// Positions in errors count from the start of `bytes`.
  init(_ bytes: [UInt8], in range: Range<Int>) {
    precondition(range.upperBound <= bytes.count, "\(range) is not within \(bytes.count) bytes")
    self.bytes = bytes
    self.position = range.lowerBound
    self.end = range.upperBound
  }

  var remaining: Int { end - position }

  func error(_ reason: WireError.Reason) -> WireError { WireError(reason, at: position) }

  // MARK: Bytes

  func peek() throws(WireError) -> UInt8 {
    guard remaining >= 1 else { throw error(.incomplete(missing: 1)) }
    return bytes[position]
  }

  mutating func byte() throws(WireError) -> UInt8 {
    let byte = try peek()
    position += 1
    return byte
  }

  mutating func integer<Number: FixedWidthInteger>(_ type: Number.Type) throws(WireError) -> Number {
    let width = Number.bitWidth / 8
    guard remaining >= width else { throw error(.incomplete(missing: width - remaining)) }
    var number: Number = 0
    for _ in 0..<width {
      // Shifted as bits: an 8-bit number has no space to be multiplied by 256.
      number = (width == 1 ? 0 : number << 8) | Number(truncatingIfNeeded: bytes[position])
      position += 1
    }
    return number
  }

  mutating func take(_ count: Int) throws(WireError) -> [UInt8] {
    guard count <= remaining else { throw error(.incomplete(missing: count - remaining)) }
    defer { position += count }
    return Array(bytes[position..<position + count])
  }

  mutating func skip(_ count: Int) throws(WireError) {
    guard count <= remaining else { throw error(.incomplete(missing: count - remaining)) }
    position += count
  }

  mutating func rest() -> [UInt8] {
    defer { position = end }
    return Array(bytes[position..<end])
  }

  // MARK: Values

  /// False for nil too, as in Go.
  mutating func bool() throws(WireError) -> Bool {
    switch try peek() {
    case 0xc0, 0xc2:
      position += 1
      return false
    case 0xc3:
      position += 1
      return true
    case let type: throw error(.unexpectedType(byte: type, expected: "a bool"))
    }
  }

  mutating func number<Number: FixedWidthInteger & UnsignedInteger>(_ type: Number.Type) throws(WireError) -> Number {
    let start = position
    guard let number = Number(exactly: try magnitude()) else {
      throw WireError(.outOfRange(type: "\(Number.self)"), at: start)
    }
    return number
  }

  /// Go writes a signed field as a signed number even where it is positive.
  private mutating func magnitude() throws(WireError) -> UInt64 {
    let start = position
    let type = try byte()
    let signed: Int64
    switch type {
    case 0...0x7f: return UInt64(type)
    case 0xc0: return 0
    case 0xcc: return UInt64(try integer(UInt8.self))
    case 0xcd: return UInt64(try integer(UInt16.self))
    case 0xce: return UInt64(try integer(UInt32.self))
    case 0xcf: return try integer(UInt64.self)
    case 0xd0: signed = Int64(try integer(Int8.self))
    case 0xd1: signed = Int64(try integer(Int16.self))
    case 0xd2: signed = Int64(try integer(Int32.self))
    case 0xd3: signed = try integer(Int64.self)
    case 0xe0...0xff: signed = Int64(Int8(bitPattern: type))
    default:
      throw WireError(.unexpectedType(byte: type, expected: "a number"), at: start)
    }
    guard let number = UInt64(exactly: signed) else {
      throw WireError(.outOfRange(type: "an unsigned number"), at: start)
    }
    return number
  }

  mutating func double() throws(WireError) -> Double {
    switch try peek() {
    case 0xca:
      position += 1
      return Double(Float(bitPattern: try integer(UInt32.self)))
    case 0xcb:
      position += 1
      return Double(bitPattern: try integer(UInt64.self))
    case let type: throw error(.unexpectedType(byte: type, expected: "a fraction"))
    }
  }

  mutating func raw(limit: Int) throws(WireError) -> [UInt8] {
    try take(try rawCount(limit: limit))
  }

  mutating func text(limit: Int) throws(WireError) -> String {
    let start = position
    let count = try rawCount(limit: limit)
    guard count <= remaining else { throw error(.incomplete(missing: count - remaining)) }
    guard let text = String(validating: bytes[position..<position + count], as: UTF8.self) else {
      throw WireError(.invalidText, at: start)
    }
    position += count
    return text
  }

  mutating func mapCount(limit: Int) throws(WireError) -> Int {
    let start = position
    let type = try byte()
    let count: Int
    switch type {
    case 0xc0: count = 0
    case 0x80...0x8f: count = Int(type & 0x0f)
    case 0xde: count = Int(try integer(UInt16.self))
    case 0xdf: count = Int(try integer(UInt32.self))
    default: throw WireError(.unexpectedType(byte: type, expected: "a map"), at: start)
    }
    return try check(count, limit: limit, bytesEach: 2, at: start)
  }

  mutating func arrayCount(limit: Int) throws(WireError) -> Int {
    let start = position
    let type = try byte()
    let count: Int
    switch type {
    case 0xc0: count = 0
    case 0x90...0x9f: count = Int(type & 0x0f)
    case 0xdc: count = Int(try integer(UInt16.self))
    case 0xdd: count = Int(try integer(UInt32.self))
    default: throw WireError(.unexpectedType(byte: type, expected: "an array"), at: start)
    }
    return try check(count, limit: limit, bytesEach: 1, at: start)
  }

  private mutating func rawCount(limit: Int) throws(WireError) -> Int {
    let start = position
    let type = try byte()
    let count: Int
    switch type {
    case 0xc0: count = 0
    case 0xa0...0xbf: count = Int(type & 0x1f)
    case 0xc4, 0xd9: count = Int(try integer(UInt8.self))
    case 0xc5, 0xda: count = Int(try integer(UInt16.self))
    case 0xc6, 0xdb: count = Int(try integer(UInt32.self))
    default: throw WireError(.unexpectedType(byte: type, expected: "text or bytes"), at: start)
    }
    return try check(count, limit: limit, bytesEach: 0, at: start)
  }

  /// Against the limit, and against the bytes that so many elements take at least.
  private func check(_ count: Int, limit: Int, bytesEach: Int, at start: Int) throws(WireError) -> Int {
    guard count <= limit else { throw WireError(.tooLong(count: count, limit: limit), at: start) }
    let missing = count * bytesEach - remaining
    guard missing <= 0 || bytesEach == 0 else { throw error(.incomplete(missing: missing)) }
    return count
  }

  // MARK: Fields

  /// More than any message of ours has, so that a later version may add some.
  static let maximumFields = 32
  /// The most elements of a map or array in an unknown field. Skipping them costs no memory, but takes time.
  private static let maximumSkipped = 4096

  /// Calls `field` for each key of a map, which reads the value and returns true, or returns false to have it skipped.
  mutating func fields(
    _ field: (_ name: String, _ reader: inout Self) throws(WireError) -> Bool
  ) throws(WireError) {
    for _ in 0..<(try mapCount(limit: Self.maximumFields)) {
      let name = try text(limit: 255)
      if try !field(name, &self) { try skipValue() }
    }
  }

  mutating func skipValue(depth: Int = 0) throws(WireError) {
    guard depth < Self.maximumDepth else { throw error(.tooDeep(limit: Self.maximumDepth)) }
    let type = try peek()
    switch type {
    case 0x80...0x8f, 0xde, 0xdf:
      for _ in 0..<(try mapCount(limit: Self.maximumSkipped)) {
        try skipValue(depth: depth + 1)
        try skipValue(depth: depth + 1)
      }
    case 0x90...0x9f, 0xdc, 0xdd:
      for _ in 0..<(try arrayCount(limit: Self.maximumSkipped)) { try skipValue(depth: depth + 1) }
    case 0xa0...0xbf, 0xc4...0xc6, 0xd9...0xdb: try skip(try rawCount(limit: .max))
    default:
      position += 1
      try skip(try trailingBytes(ofScalar: type))
    }
  }

  /// Returns the number of bytes left to skip after the type of a number, bool, nil or extension.
  private mutating func trailingBytes(ofScalar type: UInt8) throws(WireError) -> Int {
    switch type {
    case 0...0x7f, 0xe0...0xff, 0xc0, 0xc2, 0xc3: return 0
    case 0xcc, 0xd0: return 1
    case 0xcd, 0xd1: return 2
    case 0xce, 0xd2, 0xca: return 4
    case 0xcf, 0xd3, 0xcb: return 8
    case 0xd4...0xd8: return 1 + 1 << Int(type - 0xd4)
    case 0xc7: return 1 + Int(try integer(UInt8.self))
    case 0xc8: return 1 + Int(try integer(UInt16.self))
    case 0xc9: return 1 + Int(try integer(UInt32.self))
    default:
      throw WireError(.unexpectedType(byte: type, expected: "a value"), at: position - 1)
    }
  }
}

/// Writes msgpack as go-msgpack's old specification does: text and bytes are both "raw", with no str8, no bin and no
/// extension, for that is what every memberlist reads.
struct MessagePackWriter {
  private(set) var bytes: [UInt8] = []

  init(reserving capacity: Int = 128) { bytes.reserveCapacity(capacity) }

  init(type: UInt8, reserving capacity: Int = 128) {
    self.init(reserving: capacity)
    bytes.append(type)
  }

  mutating func writeNil() { bytes.append(0xc0) }

  mutating func write(_ value: Bool) { bytes.append(value ? 0xc3 : 0xc2) }

  mutating func write(_ value: UInt64) {
    switch value {
    case 0...0x7f: bytes.append(UInt8(truncatingIfNeeded: value))
    case 0x80...0xff: bytes += [0xcc, UInt8(truncatingIfNeeded: value)]
    case 0x100...0xffff: append(0xcd, UInt16(truncatingIfNeeded: value))
    case 0x1_0000...0xffff_ffff: append(0xce, UInt32(truncatingIfNeeded: value))
    default: append(0xcf, value)
    }
  }

  mutating func write(_ value: some UnsignedInteger & FixedWidthInteger) { write(UInt64(value)) }

  mutating func write(_ value: Double) { append(0xcb, value.bitPattern) }

  mutating func write(_ text: String) {
    raw(count: text.utf8.count)
    bytes += text.utf8
  }

  /// Go tells no bytes from an empty slice by writing nil, and reads both as none.
  mutating func write(_ raw: [UInt8]) {
    guard !raw.isEmpty else { return writeNil() }
    self.raw(count: raw.count)
    bytes += raw
  }

  mutating func map(count: Int) { head(count, short: 0x80, shortLimit: 16, wide: 0xde) }

  mutating func array(count: Int) { head(count, short: 0x90, shortLimit: 16, wide: 0xdc) }

  mutating func raw(count: Int) { head(count, short: 0xa0, shortLimit: 32, wide: 0xda) }

  mutating func append(contentsOf raw: some Sequence<UInt8>) { bytes += raw }

  /// - Parameter wide: the type for 16 bits, which that for 32 follows.
  private mutating func head(_ count: Int, short: UInt8, shortLimit: Int, wide: UInt8) {
    switch count {
    case 0..<shortLimit: bytes.append(short | UInt8(truncatingIfNeeded: count))
    case shortLimit...0xffff: append(wide, UInt16(truncatingIfNeeded: count))
    case 0x1_0000...0xffff_ffff: append(wide + 1, UInt32(truncatingIfNeeded: count))
    default: preconditionFailure("msgpack cannot represent a value of \(count) elements")
    }
  }

  private mutating func append<Number: FixedWidthInteger>(_ type: UInt8, _ number: Number) {
    bytes.append(type)
    withUnsafeBytes(of: number.bigEndian) { bytes += $0 }
  }
}
