import Basics
import Broker
import LogFormat
import NIOCore
import Telemetry

/// The messages of `log.v2.Log` that carry records, coded by hand around their bytes as those of `log.v1` are (``LogMessages``). Field numbers
/// are those of Proto/log/v2/log.proto.
enum TopicMessages {
  /// - Parameter now: of records that bring no time.
  static func decodeProduceRequest(_ message: ByteBuffer, now: Timestamp) throws(MalformedMessage) -> TopicAppend {
    var reader = ProtobufReader(message)
    var request = TopicAppend()
    var producerFields: ProducerFields?
    var traceParent: String?
    var traceState: String?
    var parts = 0
    while let field = try reader.next() {
      switch field {
      case .bytes(number: 1, let bytes): request.topic = try text(bytes, "topic")
      case .varint(number: 2, let value): request.partition = UInt32(truncatingIfNeeded: value)
      case .bytes(number: 3, let bytes):
        let record = try record(bytes, now: now)
        parts += 1 + record.headers.count
        try check(parts: parts)
        request.records.append(record)
      case .bytes(number: 4, let bytes): producerFields = try Self.producerFields(bytes, over: producerFields)
      case .bytes(number: 5, let bytes): traceParent = String(buffer: bytes)
      case .bytes(number: 6, let bytes): traceState = String(buffer: bytes)
      case .varint(number: 3, _): throw MalformedMessage("records is not a list of messages")
      default: break
      }
    }
    if let producerFields { request.producer = try producer(producerFields) }
    request.trace = traceParent.flatMap { TraceContext(parent: $0, state: traceState) }
    guard !request.records.isEmpty else { throw MalformedMessage("records is empty: send at least one") }
    guard request.producer == nil || request.partition != nil else {
      throw MalformedMessage("producer is set without partition: records are numbered in each partition")
    }
    return request
  }

  /// Two bytes of a message can become a record or a header in memory. A message that is larger than gRPC's usual 4 MiB
  /// may have no more of them than those could.
  private static let maximumParts = 2 << 20

  private static func check(parts: Int) throws(MalformedMessage) {
    guard parts <= maximumParts else {
      throw MalformedMessage("the request has more than \(maximumParts) records and headers: split it")
    }
  }

  static func text(_ bytes: ByteBuffer, _ field: String) throws(MalformedMessage) -> String {
    // Each request names its topic, and `String(validating:)` looks up types each time.
    if bytes.withUnsafeReadableBytes({ $0.allSatisfy { $0 < 0x80 } }) { return String(buffer: bytes) }
    guard let text = String(validating: bytes.readableBytesView, as: UTF8.self) else {
      throw MalformedMessage("\(field) is not UTF-8")
    }
    return text
  }

  /// `Record{bytes key = 1; bytes value = 2; repeated Header headers = 3; int64 timestamp_milliseconds = 4}`.
  static func record(_ message: ByteBuffer, now: Timestamp) throws(MalformedMessage) -> TopicRecord {
    var reader = ProtobufReader(message)
    var record = TopicRecord(value: nil, timestamp: now)
    while let field = try reader.next() {
      switch field {
      case .bytes(number: 1, let bytes): record.key = bytes
      case .bytes(number: 2, let bytes): record.value = bytes
      case .bytes(number: 3, let bytes):
        record.headers.append(try header(bytes))
        try check(parts: record.headers.count)
      case .varint(number: 4, let value):
        let (microseconds, isTooLarge) = Int64(bitPattern: value).multipliedReportingOverflow(by: 1000)
        guard !isTooLarge else { throw MalformedMessage("timestamp_milliseconds is out of range") }
        record.timestamp = Timestamp(microseconds: microseconds)
      default: break
      }
    }
    return record
  }

  private static func header(_ message: ByteBuffer) throws(MalformedMessage) -> TopicRecord.Header {
    var reader = ProtobufReader(message)
    var header = TopicRecord.Header(name: "", value: nil)
    while let field = try reader.next() {
      switch field {
      case .bytes(number: 1, let bytes): header.name = try text(bytes, "the name of a header")
      case .bytes(number: 2, let bytes): header.value = bytes
      default: break
      }
    }
    return header
  }

  private typealias ProducerFields = (id: UInt64, epoch: UInt64, sequence: UInt64)

  /// `Producer{uint64 id = 1; uint32 epoch = 2; uint32 sequence = 3}`, merged into an earlier occurrence of the field, as protobuf asks.
  private static func producerFields(
    _ message: ByteBuffer, over earlier: ProducerFields?
  ) throws(MalformedMessage) -> ProducerFields {
    var reader = ProtobufReader(message)
    var (id, epoch, sequence) = earlier ?? (0, 0, 0)
    while let field = try reader.next() {
      switch field {
      case .varint(number: 1, let value): id = value
      case .varint(number: 2, let value): epoch = value
      case .varint(number: 3, let value): sequence = value
      default: break
      }
    }
    return (id, epoch, sequence)
  }

  private static func producer(_ fields: ProducerFields) throws(MalformedMessage) -> TopicProducer {
    let (id, epoch, sequence) = fields
    guard id > 0, let id = Int64(exactly: id) else {
      throw MalformedMessage("producer.id is \(id): choose one at random from 1 to \(Int64.max)")
    }
    guard let epoch = Int16(exactly: epoch) else {
      throw MalformedMessage("producer.epoch is \(epoch), above \(Int16.max)")
    }
    guard let sequence = Int32(exactly: sequence) else {
      throw MalformedMessage("producer.sequence is \(sequence), above \(Int32.max): it wraps around to 0 after that")
    }
    return TopicProducer(id: id, epoch: epoch, sequence: sequence)
  }

  /// `ProduceResponse{repeated Place places = 1 {uint32 partition = 1; uint64 offset = 2; uint32 count = 3}; bool is_duplicate = 2}`.
  static func writeProduceResponse(
    _ ranges: [(partition: UInt32, offset: Offset, count: UInt32)], isDuplicate: Bool, to buffer: inout ByteBuffer
  ) {
    for range in ranges {
      let length =
        varintFieldLength(UInt64(range.partition)) + varintFieldLength(range.offset.rawValue)
        + varintFieldLength(UInt64(range.count))
      buffer.writeInteger(UInt8(1 << 3 | 2))
      buffer.writeVarint(UInt64(length))
      buffer.writeVarintField(1, UInt64(range.partition))
      buffer.writeVarintField(2, range.offset.rawValue)
      buffer.writeVarintField(3, UInt64(range.count))
    }
    buffer.writeVarintField(2, isDuplicate ? 1 : 0)
  }

  /// The most that one range takes in a response, in bytes.
  static let maximumRangeBytes = 2 + 6 + 11 + 6

  struct ConsumeRequest: Equatable {
    var topic = ""
    var partition: UInt32 = 0
    var offset = Offset(0)
    /// 0: not limited by the request.
    var maximumRecords: UInt32 = 0
    var maximumBytes: UInt32 = 0
    var waitMilliseconds: UInt32 = 0

    var limits: ConsumeLimits { ConsumeLimits(records: maximumRecords, bytes: maximumBytes) }
  }

  /// `ConsumeRequest{string topic = 1; uint32 partition = 2; uint64 offset = 3; uint32 max_records = 4; uint32 max_bytes = 5;
  /// uint32 wait_milliseconds = 6}`.
  static func decodeConsumeRequest(_ message: ByteBuffer) throws(MalformedMessage) -> ConsumeRequest {
    var reader = ProtobufReader(message)
    var request = ConsumeRequest()
    while let field = try reader.next() {
      switch field {
      case .bytes(number: 1, let bytes): request.topic = try text(bytes, "topic")
      case .varint(number: 2, let value): request.partition = UInt32(truncatingIfNeeded: value)
      case .varint(number: 3, let value): request.offset = Offset(value)
      case .varint(number: 4, let value): request.maximumRecords = UInt32(truncatingIfNeeded: value)
      case .varint(number: 5, let value): request.maximumBytes = UInt32(truncatingIfNeeded: value)
      case .varint(number: 6, let value): request.waitMilliseconds = UInt32(truncatingIfNeeded: value)
      default: break
      }
    }
    return request
  }

  /// One of `ConsumeResponse{repeated Record records = 1}`, with `Record{…; uint64 offset = 5}`.
  static func writeRecord(_ record: TopicRecord, at offset: Offset, field: UInt8 = 1, to buffer: inout ByteBuffer) {
    buffer.writeInteger(field << 3 | 2)
    buffer.writeVarint(UInt64(recordLength(record, at: offset)))
    if let key = record.key { buffer.writeBytesField(1, key) }
    if let value = record.value { buffer.writeBytesField(2, value) }
    for header in record.headers {
      buffer.writeInteger(UInt8(3 << 3 | 2))
      buffer.writeVarint(UInt64(headerLength(header)))
      buffer.writeBytesField(1, header.name.utf8)
      if let value = header.value { buffer.writeBytesField(2, value) }
    }
    // It has presence, so that it is written when it is 0, too.
    buffer.writeInteger(UInt8(4 << 3))
    buffer.writeVarint(UInt64(bitPattern: record.timestamp.milliseconds))
    buffer.writeVarintField(5, offset.rawValue)
  }

  /// The bytes that ``writeRecord(_:at:field:to:)`` writes.
  static func recordFieldLength(_ record: TopicRecord, at offset: Offset) -> Int {
    let length = recordLength(record, at: offset)
    return 1 + varintLength(UInt64(length)) + length
  }

  private static func recordLength(_ record: TopicRecord, at offset: Offset) -> Int {
    var length =
      1 + varintLength(UInt64(bitPattern: record.timestamp.milliseconds)) + varintFieldLength(offset.rawValue)
    if let key = record.key { length += bytesFieldLength(key.readableBytes) }
    if let value = record.value { length += bytesFieldLength(value.readableBytes) }
    for header in record.headers { length += bytesFieldLength(headerLength(header)) }
    return length
  }

  private static func headerLength(_ header: TopicRecord.Header) -> Int {
    bytesFieldLength(header.name.utf8.count) + (header.value.map { bytesFieldLength($0.readableBytes) } ?? 0)
  }

  static func bytesFieldLength(_ count: Int) -> Int { 1 + varintLength(UInt64(count)) + count }

  /// `ConsumeResponse{uint64 next_offset = 2; uint64 end_offset = 3}`.
  static func writeOffsets(next: Offset, end: Offset, to buffer: inout ByteBuffer) {
    buffer.writeVarintField(2, next.rawValue)
    buffer.writeVarintField(3, end.rawValue)
  }

  /// The most that ``writeOffsets(next:end:to:)`` writes.
  static let maximumOffsetsBytes = 22

  private static func varintLength(_ value: UInt64) -> Int { ProtobufSize.varint(value) }
  private static func varintFieldLength(_ value: UInt64) -> Int { ProtobufSize.varintField(value) }
}

extension ByteBuffer {
  fileprivate mutating func writeBytesField(_ number: UInt8, _ bytes: ByteBuffer) {
    writeInteger(number << 3 | 2)
    writeVarint(UInt64(bytes.readableBytes))
    writeImmutableBuffer(bytes)
  }

  mutating func writeBytesField(_ number: UInt8, _ bytes: some Collection<UInt8>) {
    writeInteger(number << 3 | 2)
    writeVarint(UInt64(bytes.count))
    writeBytes(bytes)
  }
}
