import NIOCore

extension RecordBatch {
  /// Records before that offset are no longer kept, on any replica.
  package static func retention(from offset: Offset, timestamp: Timestamp) -> RecordBatch {
    var payload = ByteBuffer()
    payload.writeInteger(offset.rawValue, endianness: .little)
    return RecordBatch(kind: .retention, payload: payload, timestamp: timestamp)
  }

  /// The start offset in a batch of kind `retention`; nil for any other.
  package var retainedFrom: Offset? {
    guard kind == .retention, payload.readableBytes == 8 else { return nil }
    var payload = payload
    return payload.readInteger(endianness: .little, as: UInt64.self).map { Offset($0) }
  }
}
