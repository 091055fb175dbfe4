import Basics
import NIOCore
import RPCServer

/// Reads the fields of one protobuf message out of a buffer, without copying what they hold.
struct ProtobufReader {
  private let buffer: ByteBuffer
  private var scanner: ProtobufScanner

  init(_ buffer: ByteBuffer) {
    self.buffer = buffer
    scanner = ProtobufScanner(0..<buffer.readableBytes)
  }

  /// The next field, or nil at the end.
  @inline(__always)
  mutating func next() throws(MalformedMessage) -> ProtobufField<ByteBuffer>? {
    switch try scanner.next(in: buffer) {
    case .varint(let number, let value): .varint(number: number, value)
    case .bytes(let number, let range): .bytes(number: number, buffer.slice(range))
    case .skipped(let number): .skipped(number: number)
    case nil: nil
    }
  }
}

extension ProtobufScanner {
  /// The next field, or nil at the end.
  @inline(__always)
  mutating func next(in buffer: ByteBuffer) throws(MalformedMessage) -> ProtobufField<Range<Int>>? {
    try buffer.withUnsafeReadableBytes { (bytes) throws(MalformedMessage) in try next(in: bytes) }
  }
}

extension ByteBuffer {
  /// The bytes that a ``ProtobufScanner`` has found in this buffer.
  @inline(__always)
  func slice(_ range: Range<Int>) -> ByteBuffer {
    guard let slice = getSlice(at: readerIndex + range.lowerBound, length: range.count) else {
      preconditionFailure("\(range) is not among \(readableBytes) readable bytes")
    }
    return slice
  }
}

extension RPCStatus {
  static func malformed(_ error: MalformedMessage) -> RPCStatus {
    RPCStatus(.invalidArgument, "the request is malformed: \(error)")
  }
}
