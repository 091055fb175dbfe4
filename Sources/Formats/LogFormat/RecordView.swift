import NIOCore

/// A record whose bytes stay where they are, for encoders: unlike a ``TopicRecord``, it needs no allocation and no reference
/// to its batch. It is valid only within the closure that gets it.
package struct RecordView {
  package var offset: Offset
  /// The timestamp.
  package let milliseconds: Int64
  package let key: UnsafeRawBufferPointer?
  package let value: UnsafeRawBufferPointer?
  package let headerCount: Int
  /// The headers as a batch has them. nil: they are in `decodedHeaders`.
  fileprivate var storedHeaders: UnsafeRawBufferPointer?
  fileprivate var decodedHeaders: [TopicRecord.Header] = []

  /// The bytes that its producer wrote, as ``TopicRecord/byteCount``.
  package var byteCount: Int {
    var count = (key?.count ?? 0) + (value?.count ?? 0)
    if headerCount > 0 { forEachHeader { name, value in count += name.count + (value?.count ?? 0) } }
    return count
  }

  /// A name is as its producer sent it, so it need not be UTF-8.
  package func forEachHeader(_ body: (_ name: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer?) -> Void) {
    guard let bytes = storedHeaders else {
      for header in decodedHeaders {
        var name = header.name
        name.withUTF8 { name in withBytes(of: header.value) { body(UnsafeRawBufferPointer(name), $0) } }
      }
      return
    }
    var reader = TopicRecordReader(bytes, at: 0)
    for number in 0..<headerCount {
      guard let (name, value) = try? reader.readHeader(number: number) else {
        preconditionFailure("header \(number) of the record at \(offset) of a validated batch is malformed")
      }
      body(bytes.part(name), value.map(bytes.part))
    }
  }
}

extension RecordView {
  init(_ frame: TopicRecordFrame, in bytes: UnsafeRawBufferPointer, at offset: Offset, _ time: Timestamp) {
    self.init(
      offset: offset, milliseconds: time.milliseconds, key: frame.key.map(bytes.part),
      value: frame.value.map(bytes.part), headerCount: frame.headerCount,
      storedHeaders: bytes.part(frame.headers..<frame.end))
  }
}

extension TopicRecord {
  package func withView(at offset: Offset, _ body: (RecordView) -> Void) {
    withBytes(of: key) { key in
      withBytes(of: value) { value in
        body(
          RecordView(
            offset: offset, milliseconds: timestamp.milliseconds, key: key, value: value, headerCount: headers.count,
            decodedHeaders: headers))
      }
    }
  }
}

extension Record {
  /// - Returns: what `body` does.
  package func withView(appendedAt time: Timestamp, _ body: (RecordView) -> Bool) -> Bool {
    value.withUnsafeReadableBytes {
      body(RecordView(offset: offset, milliseconds: time.milliseconds, key: nil, value: $0, headerCount: 0))
    }
  }
}

private func withBytes(of buffer: ByteBuffer?, _ body: (UnsafeRawBufferPointer?) -> Void) {
  guard let buffer else { return body(nil) }
  buffer.withUnsafeReadableBytes { body($0) }
}

extension UnsafeRawBufferPointer {
  fileprivate func part(_ range: Range<Int>) -> Self { Self(rebasing: self[range]) }
}
