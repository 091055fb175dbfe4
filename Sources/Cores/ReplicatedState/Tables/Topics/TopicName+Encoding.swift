import LogFormat
import NIOCore

extension TopicName {
  package static let maximumEncodedBytes = 1 + maximumLength

  /// One byte of length, then the characters.
  func encode(into buffer: inout ByteBuffer) {
    buffer.writeInteger(UInt8(rawValue.utf8.count))
    buffer.writeString(rawValue)
  }

  init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    guard let length = buffer.readInteger(as: UInt8.self), let text = buffer.readString(length: Int(length)) else {
      throw .incomplete
    }
    do throws(TopicNameError) { try self.init(text) } catch { throw .name(error) }
  }
}

extension TopicID {
  static let encodedBytes = 16

  /// The high half first.
  func encode(into buffer: inout ByteBuffer) {
    buffer.writeMultipleIntegers(high, low, endianness: .little)
  }

  init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    guard let (high, low) = buffer.readMultipleIntegers(endianness: .little, as: (UInt64, UInt64).self) else {
      throw .incomplete
    }
    self.init(high: high, low: low)
  }
}
