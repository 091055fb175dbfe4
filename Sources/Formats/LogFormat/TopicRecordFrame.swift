/// Kafka's integers of variable length: seven bits a byte from the lowest on, and the sign in the lowest bit of all.
enum Varint {
  static let maximumBytes = 10
  /// A reader of Kafka takes no more for a number of 32 bits.
  static let maximumBytesOf32Bits = 5

  static func encodedLength(_ value: Int64) -> Int {
    (UInt64.bitWidth - (zigzag(value) | 1).leadingZeroBitCount + 6) / 7
  }

  static func zigzag(_ value: Int64) -> UInt64 {
    UInt64(bitPattern: value << 1 ^ value >> 63)
  }
}

/// Writes the parts of a record one after the other into memory that is known to be enough.
struct TopicRecordWriter {
  private let space: UnsafeMutableRawBufferPointer
  private(set) var position = 0

  init(to space: UnsafeMutableRawBufferPointer) {
    self.space = space
  }

  mutating func write(_ byte: UInt8) {
    space[position] = byte
    position += 1
  }

  mutating func writeVarint(_ value: Int64) {
    var rest = Varint.zigzag(value)
    while rest > 0x7F {
      write(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    write(UInt8(rest))
  }

  /// The rest of the memory, into which `copy` writes `count` bytes.
  mutating func writeField(count: Int, _ copy: (UnsafeMutableRawBufferPointer) -> Void) {
    writeVarint(Int64(count))
    copy(UnsafeMutableRawBufferPointer(rebasing: space[position..<position + count]))
    position += count
  }
}

/// Reads the parts of a record one after the other.
struct TopicRecordReader {
  private let bytes: UnsafeRawBufferPointer
  private(set) var position: Int
  /// The position at which reading stops (exclusive).
  private var end: Int

  init(_ bytes: UnsafeRawBufferPointer, at position: Int) {
    self.bytes = bytes
    self.position = position
    end = bytes.count
  }

  var remaining: Int { end - position }

  mutating func readByte() -> UInt8? {
    guard position < end else { return nil }
    defer { position += 1 }
    return bytes[position]
  }

  /// Reads the length of a record, and nothing behind that record from then on. Returns where it ends, or nil if that is beyond
  /// the bytes.
  @inline(__always)
  mutating func enterRecord() -> Int? {
    guard let length = readInt32(), length >= 0, length <= remaining else { return nil }
    end = position + Int(length)
    return end
  }

  @inline(__always)
  mutating func readInt64() -> Int64? {
    readVarint(maximumBytes: Varint.maximumBytes).map { Int64(bitPattern: $0 >> 1) ^ -Int64($0 & 1) }
  }

  @inline(__always)
  mutating func readInt32() -> Int32? {
    guard let value = readVarint(maximumBytes: Varint.maximumBytesOf32Bits), let value = UInt32(exactly: value) else {
      return nil
    }
    return Int32(bitPattern: value >> 1) ^ -Int32(value & 1)
  }

  @inline(__always)
  private mutating func readVarint(maximumBytes: Int) -> UInt64? {
    // Most numbers have one or two bytes, and a record has six of them.
    guard position < end else { return nil }
    let first = UInt64(bytes[position])
    if first <= 0x7F {
      position += 1
      return first
    }
    guard position + 1 < end, bytes[position + 1] <= 0x7F else {
      // On a copy, so that this reader can stay in registers.
      var reader = self
      defer { position = reader.position }
      return reader.readLongVarint(maximumBytes: maximumBytes)
    }
    defer { position += 2 }
    return first & 0x7F | UInt64(bytes[position + 1]) << 7
  }

  private mutating func readLongVarint(maximumBytes: Int) -> UInt64? {
    var value: UInt64 = 0
    for number in 0..<maximumBytes {
      guard let byte = readByte() else { return nil }
      let bits = UInt64(byte & 0x7F)
      value |= bits &<< UInt64(7 * number)
      // The tenth byte has space for one bit.
      if byte & 0x80 == 0 { return number < Varint.maximumBytes - 1 || bits <= 1 ? value : nil }
    }
    return nil
  }

  /// Passes over a length and as many bytes, and returns where those are; nil for length -1, which stands for no value.
  @inline(__always)
  mutating func readField(orThrow error: TopicRecordError) throws(TopicRecordError) -> Range<Int>? {
    guard let length = readInt32(), length >= -1, length <= remaining else { throw error }
    guard length >= 0 else { return nil }
    defer { position += Int(length) }
    return position..<position + Int(length)
  }

  @inline(__always)
  mutating func readHeader(number: Int) throws(TopicRecordError) -> (name: Range<Int>, value: Range<Int>?) {
    guard let name = try readField(orThrow: .headerName(number: number)) else { throw .headerName(number: number) }
    return (name, try readField(orThrow: .headerValue(number: number)))
  }
}

/// Where the parts of a record are, in bytes from the start of all records.
package struct TopicRecordFrame {
  let start: Int
  package let end: Int
  package let timestampDelta: Int64
  package let offsetDelta: Int32
  /// Where the key, the value and the headers begin, with their lengths.
  package let fields: Int
  package let key: Range<Int>?
  package let value: Range<Int>?
  let headerCount: Int
  /// The position of the first header.
  let headers: Int

  /// Finds and checks the record that starts at `position`.
  @inline(__always)
  init(in bytes: UnsafeRawBufferPointer, at position: Int) throws(TopicRecordError) {
    var reader = TopicRecordReader(bytes, at: position)
    guard let end = reader.enterRecord(), let attributes = reader.readByte() else { throw .length }
    start = position
    self.end = end
    guard attributes == 0 else { throw .attributes(attributes) }
    guard let timestampDelta = reader.readInt64() else { throw .timestamp }
    self.timestampDelta = timestampDelta
    guard let offsetDelta = reader.readInt32() else { throw .offsetDelta(nil) }
    self.offsetDelta = offsetDelta
    fields = reader.position
    key = try reader.readField(orThrow: .key)
    value = try reader.readField(orThrow: .value)
    guard let headerCount = reader.readInt32(), headerCount >= 0 else { throw .headerCount }
    self.headerCount = Int(headerCount)
    headers = reader.position
    for number in 0..<self.headerCount { _ = try reader.readHeader(number: number) }
    guard reader.remaining == 0 else { throw .trailingBytes(reader.remaining) }
  }
}
