package import RecordCompression

/// Why bytes are not a topic batch.
package enum TopicBatchError: Error, Equatable, Sendable {
  /// Fewer bytes than the batch needs; `needed` counts from its start.
  case incomplete(needed: Int, available: Int)
  /// Another of Kafka's formats, or something else altogether.
  case notABatch(magic: UInt8)
  case length(Int32)
  case checksum(expected: UInt32, found: UInt32)
  case attributes(UInt16)
  /// The number of records is negative, or not that of the offsets.
  case count(Int32, lastOffsetDelta: Int32)
  case producer(id: Int64, epoch: Int16, sequence: Int32)
  /// Negative, or so high that the next one does not exist.
  case baseOffset(Int64, count: Int32)
  /// Records count from 0.
  case malformedRecord(number: UInt32, TopicRecordError)
  case trailingBytes(Int)
  case compression(codec: TopicCodec, PayloadError)
}

/// Why bytes are not a record of a topic batch.
package enum TopicRecordError: Error, Equatable, Sendable {
  case length
  case attributes(UInt8)
  case timestamp
  /// nil: it is no number at all.
  case offsetDelta(Int32?)
  case key
  case value
  case headerCount
  /// Headers count from 0.
  case headerName(number: Int)
  case headerValue(number: Int)
  case trailingBytes(Int)
}

extension TopicBatchError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .incomplete(let needed, let available): "incomplete record batch: \(available) of \(needed) bytes"
    case .notABatch(let magic):
      "not a record batch of Kafka's format 2 (its magic byte is \(magic)): use a client of Kafka 0.11 or later"
    case .length(let length): "record batch length \(length) is invalid"
    case .checksum(let expected, let found):
      "record batch fails its checksum (stored \(hex(expected)), computed \(hex(found)))"
    case .attributes(let attributes): "unknown attributes of the record batch are set (\(hex(attributes)))"
    case .count(let count, let lastOffsetDelta):
      "record batch claims \(count) records, and \(lastOffsetDelta) as the last one's offset delta"
    case .producer(let id, let epoch, let sequence):
      "record batch has producer \(id) with epoch \(epoch) and sequence \(sequence), of which none may be negative"
    case .baseOffset(let offset, let count): "base offset \(offset) of \(count) records is out of range"
    case .malformedRecord(let number, let error): "record \(number) of the batch is malformed: \(error)"
    case .trailingBytes(let count): "\(count) bytes follow the last record of the batch"
    case .compression(let codec, let error): "the records, compressed with \(codec), are \(error)"
    }
  }
}

extension TopicRecordError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .length: "its length is invalid or reaches beyond the batch"
    case .attributes(let attributes): "its attributes are \(hex(attributes)) instead of 0"
    case .timestamp: "its timestamp is invalid"
    case .offsetDelta(let delta?): "its offset delta is \(delta), which is not its index in the batch"
    case .offsetDelta(nil): "its offset delta is invalid"
    case .key: "its key has an invalid length"
    case .value: "its value has an invalid length"
    case .headerCount: "its number of headers is invalid"
    case .headerName(let number): "the name of its header \(number) has an invalid length"
    case .headerValue(let number): "the value of its header \(number) has an invalid length"
    case .trailingBytes(let count): "\(count) bytes follow its last header"
    }
  }
}

private func hex(_ value: some FixedWidthInteger) -> String {
  "0x" + String(value, radix: 16)
}
