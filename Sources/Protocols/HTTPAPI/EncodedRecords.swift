import Basics
import LogFormat
import NIOCore

/// Writes records whose bytes are strings, as ``HTTPValues`` says. What is no text is always base64, under a name with
/// `_base64` behind it. Members are in the order of their names, as in the answers that `JSONEncoder` writes.
enum EncodedRecords {
  /// A record of `/topics/NAME`.
  static func write(_ record: RecordView, _ values: HTTPValues, to buffer: inout ByteBuffer) {
    buffer.write("{")
    if record.headerCount > 0 {
      buffer.write(#""headers":"#)
      buffer.write(headersOf: record, .all) { write(value: $1, values, to: &$0) }
      buffer.write(",")
    }
    if let key = record.key {
      write(key, values, as: #""key":"#, orElse: #""key_base64":"#, to: &buffer)
      buffer.write(",")
    }
    buffer.write(#""offset":"#)
    buffer.write(decimal: record.offset.rawValue)
    buffer.write(#","timestamp":"#)
    buffer.write(decimal: record.milliseconds)
    // A tombstone has null, so that what was read can be sent.
    if let value = record.value { write(value: value, values, to: &buffer) } else { buffer.write(#","value":null"#) }
    buffer.write("}")
  }

  /// A record of proglog's API, which knows only offsets and values.
  static func write(valueOf record: RecordView, _ values: HTTPValues, to buffer: inout ByteBuffer) {
    buffer.write(#"{"offset":"#)
    buffer.write(decimal: record.offset.rawValue)
    write(value: record.value ?? UnsafeRawBufferPointer(start: nil, count: 0), values, to: &buffer)
    buffer.write("}")
  }

  private static func write(value: UnsafeRawBufferPointer, _ values: HTTPValues, to buffer: inout ByteBuffer) {
    write(value, values, as: #","value":"#, orElse: #","value_base64":"#, to: &buffer)
  }

  /// The names come with their punctuation.
  private static func write(
    _ bytes: UnsafeRawBufferPointer, _ values: HTTPValues, as name: StaticString, orElse otherName: StaticString,
    to buffer: inout ByteBuffer
  ) {
    if case .text = values, bytes.isUTF8 {
      buffer.write(name)
      return buffer.write(text: bytes, .all)
    }
    if case .base64 = values { buffer.write(name) } else { buffer.write(otherName) }
    buffer.write(base64: bytes)
  }
}
