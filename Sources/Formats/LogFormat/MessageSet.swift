import Compression
package import NIOCore
import RecordCompression

/// Kafka's record format 1, which clients of the 0.10 generation speak. It is converted at the door, and never stored.
///
/// Each message has an i64 offset, an i32 length and a CRC-32 of the rest: u8 format, u8 attributes, i64 timestamp, key and value. A compressed
/// message has further messages for its value.
package enum MessageSet {
  private static let format: UInt8 = 1

  /// - Parameter available: how many bytes may still be decompressed.
  package static func batch(of messages: ByteBuffer, available: inout Int) throws(TopicBatchError) -> TopicBatch {
    var builder = TopicBatch.Builder()
    try read(messages, into: &builder, available: &available, isWrapped: false)
    return builder.finish()
  }

  private static func read(
    _ messages: ByteBuffer, into builder: inout TopicBatch.Builder, available: inout Int, isWrapped: Bool
  ) throws(TopicBatchError) {
    var rest = messages
    while rest.readableBytes > 0 {
      guard let (_, length) = rest.readMultipleIntegers(as: (Int64, UInt32).self),
        var message = rest.readSlice(length: Int(length)),
        let expected = message.readInteger(as: UInt32.self)
      else { throw .malformedRecord(number: builder.count, .length) }
      let found = CRC32.checksum(message)
      guard let (magic, attributes, time) = message.readMultipleIntegers(as: (UInt8, UInt8, Int64).self) else {
        throw .malformedRecord(number: builder.count, .length)
      }
      guard magic == format else { throw .notABatch(magic: magic) }
      guard found == expected else { throw .checksum(expected: expected, found: found) }
      guard let codec = TopicCodec(rawValue: attributes), codec == .none || !isWrapped else {
        throw .attributes(UInt16(attributes))
      }
      guard let key = message.readField() else { throw .malformedRecord(number: builder.count, .key) }
      guard let value = message.readField(), message.readableBytes == 0 else {
        throw .malformedRecord(number: builder.count, .value)
      }
      if codec == .none {
        builder.append(key: key, value: value, timestamp: Timestamp(milliseconds: time))
        continue
      }
      let inner: ByteBuffer
      do throws(PayloadError) { inner = try codec.decompress(value ?? ByteBuffer(), limit: available) } catch {
        throw .compression(codec: codec, error)
      }
      available -= inner.readableBytes
      try read(inner, into: &builder, available: &available, isWrapped: true)
    }
  }

  /// Without its headers, for which the format has no space.
  package static func write(_ record: TopicRecord, at offset: Offset, to messages: inout ByteBuffer) {
    var message = ByteBuffer()
    message.writeMultipleIntegers(format, UInt8(0), record.timestamp.milliseconds)
    for field in [record.key, record.value] {
      message.writeInteger(Int32(field?.readableBytes ?? -1))
      if let field { message.writeImmutableBuffer(field) }
    }
    messages.writeMultipleIntegers(
      offset.rawValue, UInt32(MemoryLayout<UInt32>.size + message.readableBytes), CRC32.checksum(message))
    messages.writeImmutableBuffer(message)
  }
}

extension ByteBuffer {
  /// nil when the bytes are no field; the inner nil for a null one.
  fileprivate mutating func readField() -> ByteBuffer?? {
    guard let length = readInteger(as: Int32.self) else { return nil }
    return length == -1 ? .some(nil) : readSlice(length: Int(length)).map { $0 }
  }
}
