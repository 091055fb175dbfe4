import Basics
import GRPCCore

/// A `log.v2.ConsumeResponse`, read straight into records. SwiftProtobuf would first copy each key and value into a `Data`.
struct PartitionMessage: Sendable, Hashable {
  var records: [ConsumedRecord] = []
  /// The offset to go on from.
  var nextOffset: UInt64 = 0
}

extension PartitionMessage {
  struct Deserializer: MessageDeserializer {
    let source: TopicPartition

    func deserialize<Bytes: GRPCContiguousBytes>(_ serializedMessageBytes: Bytes) throws -> PartitionMessage {
      do {
        return try serializedMessageBytes.withUnsafeBytes { try PartitionMessage($0, of: self.source) }
      } catch {
        throw RPCError(code: .invalidArgument, message: "the server's records are malformed: \(error)")
      }
    }
  }

  /// The numbers of the fields are those in Proto/log/v2/log.proto.
  private init(_ bytes: UnsafeRawBufferPointer, of source: TopicPartition) throws(MalformedMessage) {
    self.init()
    var scanner = ProtobufScanner(bytes.indices)
    while let field = try scanner.next(in: bytes) {
      switch field {
      case .bytes(1, let range): self.records.append(try Self.record(at: range, in: bytes, of: source))
      case .varint(2, let offset): self.nextOffset = offset
      default: break
      }
    }
  }

  private static func record(
    at range: Range<Int>, in bytes: UnsafeRawBufferPointer, of source: TopicPartition
  ) throws(MalformedMessage) -> ConsumedRecord {
    var record = TopicRecord(value: nil)
    var offset: UInt64 = 0
    var scanner = ProtobufScanner(range)
    while let field = try scanner.next(in: bytes) {
      switch field {
      case .bytes(1, let range): record.key = Array(UnsafeRawBufferPointer(rebasing: bytes[range]))
      case .bytes(2, let range): record.value = Array(UnsafeRawBufferPointer(rebasing: bytes[range]))
      case .bytes(3, let range): record.headers.append(try Self.header(at: range, in: bytes))
      case .varint(4, let time): record.timestampMilliseconds = Int64(bitPattern: time)
      case .varint(5, let number): offset = number
      default: break
      }
    }
    return ConsumedRecord(topic: source.topic, partition: source.partition, offset: offset, record: record)
  }

  private static func header(
    at range: Range<Int>, in bytes: UnsafeRawBufferPointer
  ) throws(MalformedMessage) -> TopicRecord.Header {
    var header = TopicRecord.Header(name: "", value: nil)
    var scanner = ProtobufScanner(range)
    while let field = try scanner.next(in: bytes) {
      switch field {
      case .bytes(1, let range): header.name = String(decoding: bytes[range], as: UTF8.self)
      case .bytes(2, let range): header.value = Array(UnsafeRawBufferPointer(rebasing: bytes[range]))
      default: break
      }
    }
    return header
  }
}
