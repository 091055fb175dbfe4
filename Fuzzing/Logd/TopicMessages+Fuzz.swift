import FoundationEssentials
import FuzzSupport
import LogFormat
import NIOCore
import ProgLogAPI
import ReplicatedState
import SwiftProtobuf
import Telemetry

@testable import Broker
@testable import GRPCServices
@testable import GroupProtocols
@testable import Logd

// Our own coding of log.v2 beside the generated one. Where both read a message, they must read the same. They may disagree on odd encodings,
// such as groups, so whether a message must be accepted is checked on what the generated code writes for it.
extension FuzzTarget {
  static let topicProduceRequest = FuzzTarget(
    "topic-produce-request", maximumBytes: 512,
    seeds: {
      let plain = Log_V2_ProduceRequest.with {
        $0.topic = "orders"
        $0.records = [.with { $0.value = Data("hello".utf8) }, .init()]
      }
      let full = Log_V2_ProduceRequest.with {
        ($0.topic, $0.partition) = ("bücher", 0)
        $0.records = [
          .with {
            ($0.key, $0.value, $0.timestampMilliseconds) = (Data("k".utf8), Data(), -1)
            $0.headers = [.with { ($0.name, $0.value) = ("h", Data([0xFF])) }, .init()]
          }
        ]
        $0.producer = .with { ($0.id, $0.epoch, $0.sequence) = (UInt64(Int64.max), 3, 300) }
        ($0.traceparent, $0.tracestate) = ("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "a=b")
      }
      let sequence = Log_V2_ProduceRequest.with { $0.producer.sequence = 7 }
      let bytes: [[UInt8]] = try [plain, full, sequence].map { try $0.serializedBytes() }
      // Fields given twice, a producer in two parts, and fields of other types and numbers.
      return [
        bytes[0], bytes[1], bytes[1] + bytes[0], bytes[1] + bytes[2], bytes[2] + bytes[1],
        [0x38, 0x96, 1, 0x29, 1, 2, 3, 4, 5, 6, 7, 8] + bytes[0],
      ]
    },
    run: { input in
      func decode(_ bytes: [UInt8]) -> TopicAppend? {
        try? TopicMessages.decodeProduceRequest(ByteBuffer(bytes: bytes), now: arrival)
      }
      let request = decode(input)
      guard let generated = try? Log_V2_ProduceRequest(serializedBytes: input, options: knownFields) else {
        return request != nil
      }
      let rewritten = decode(try generated.serializedBytes())
      try require((rewritten != nil) == isValid(generated), "\(generated) is \(rewritten == nil ? "refused" : "read")")
      for request in [request, rewritten].compactMap({ $0 }) {
        try require(isSame(request, generated), "\(request), by the generated code \(generated)")
      }
      return request != nil
    })

  static let appendRequest = FuzzTarget(
    "append-request", maximumBytes: 512,
    seeds: {
      let records = Log_V2_AppendRequest.with {
        $0.partitions = [
          .with { ($0.topic, $0.expectedEndOffset) = ("leases", 0) },
          .with {
            ($0.topic, $0.partition, $0.records) = ("bücher", 3, [.with { $0.value = Data("v".utf8) }, .init()])
          },
        ]
      }
      let commit = Log_V2_AppendRequest.with {
        ($0.commit.group, $0.commit.member, $0.commit.generation) = ("g", "m", -1)
        $0.commit.offsets = [.with { ($0.topic, $0.partition, $0.offset, $0.topicID) = ("in", 1, .max, "0f") }]
      }
      let bytes: [[UInt8]] = try [records, commit].map { try $0.serializedBytes() }
      return [bytes[0], bytes[1], bytes[1] + bytes[0] + bytes[1]]
    },
    run: { input in
      func decode(_ bytes: [UInt8]) -> ConditionalAppend? {
        try? TopicMessages.decodeAppendRequest(ByteBuffer(bytes: bytes), now: arrival)
      }
      let request = decode(input)
      try require(request?.problem != "", "a problem without a text")
      guard let generated = try? Log_V2_AppendRequest(serializedBytes: input, options: knownFields) else {
        return request != nil
      }
      let rewritten = decode(try generated.serializedBytes())
      let isValid = generated.partitions.flatMap(\.records).allSatisfy {
        $0.timestampMilliseconds.magnitude <= Int64.max / 1000
      }
      try require((rewritten != nil) == isValid, "\(generated) is \(rewritten == nil ? "refused" : "read")")
      for request in [request, rewritten].compactMap({ $0 }) {
        try require(request == conditionalAppend(generated), "\(request), by the generated code \(generated)")
      }
      return request != nil
    })

  static let topicConsumeRequest = FuzzTarget(
    "topic-consume-request", maximumBytes: 128,
    seeds: {
      let full = Log_V2_ConsumeRequest.with {
        ($0.topic, $0.partition, $0.offset) = ("bücher", 3, .max)
        ($0.maxRecords, $0.maxBytes, $0.waitMilliseconds) = (7, 1 << 20, .max)
      }
      return [[], try full.serializedBytes(), [0x18, 1, 0x18, 2], [0x12, 2, 1, 2, 0x0A, 1, 0x61]]
    },
    run: { input in
      let request = try? TopicMessages.decodeConsumeRequest(ByteBuffer(bytes: input))
      guard let generated = try? Log_V2_ConsumeRequest(serializedBytes: input, options: knownFields) else {
        return request != nil
      }
      let rewritten = try TopicMessages.decodeConsumeRequest(
        ByteBuffer(bytes: try generated.serializedBytes() as [UInt8]))
      let expected = TopicMessages.ConsumeRequest(
        topic: generated.topic, partition: generated.partition, offset: Offset(generated.offset),
        maximumRecords: generated.maxRecords, maximumBytes: generated.maxBytes,
        waitMilliseconds: generated.waitMilliseconds)
      for request in [request ?? rewritten, rewritten] {
        try require(request == expected, "\(request), by the generated code \(generated)")
      }
      return request != nil
    })

  /// Checks that the generated code can decode our responses, and that they have the announced length.
  static let topicResponses = FuzzTarget(
    "topic-responses", maximumBytes: 600,
    seeds: { [[], [UInt8](repeating: 1, count: 60), [UInt8](repeating: 255, count: 600), Array(0...255)] },
    run: { input in
      var choices = FuzzInput(input)
      func bytes() -> ByteBuffer? {
        let count = Int(choices.byte())
        return count == 0 ? nil : ByteBuffer(bytes: choices.take(count - 1))
      }
      let (offset, end) = (Offset(choices.integer()), Offset(choices.integer()))
      let (partition, count, isDuplicate) = (
        choices.integer(UInt32.self), choices.integer(UInt32.self), choices.byte() & 1 == 1
      )
      var buffer = ByteBuffer()
      TopicMessages.writeProduceResponse([(partition, offset, count)], isDuplicate: false, to: &buffer)
      try require(buffer.readableBytes <= TopicMessages.maximumRangeBytes, "a range has \(buffer.readableBytes) bytes")
      TopicMessages.writeProduceResponse([(count, end, partition)], isDuplicate: isDuplicate, to: &buffer)
      let produced = try Log_V2_ProduceResponse(serializedBytes: Array(buffer: buffer))
      let expected = Log_V2_ProduceResponse.with {
        $0.places = [
          .with { ($0.partition, $0.offset, $0.count) = (partition, offset.rawValue, count) },
          .with { ($0.partition, $0.offset, $0.count) = (count, end.rawValue, partition) },
        ]
        $0.isDuplicate = isDuplicate
      }
      try require(produced == expected, "\(expected) reads as \(produced)")

      let timestamp = Timestamp(milliseconds: choices.integer(Int64.self) / 1000)
      var record = TopicRecord(key: bytes(), value: bytes(), timestamp: timestamp)
      while !choices.isEmpty {
        record.headers.append(TopicRecord.Header(name: String(buffer: bytes() ?? ByteBuffer()), value: bytes()))
      }
      buffer.clear()
      TopicMessages.writeRecord(record, at: offset, to: &buffer)
      let length = TopicMessages.recordFieldLength(record, at: offset)
      try require(buffer.readableBytes == length, "a record has \(buffer.readableBytes) bytes, not \(length)")
      TopicMessages.writeOffsets(next: offset, end: end, to: &buffer)
      try require(buffer.readableBytes - length <= TopicMessages.maximumOffsetsBytes, "the offsets are too long")
      let consumed = try Log_V2_ConsumeResponse(serializedBytes: Array(buffer: buffer))
      try require(consumed.records.map(topicRecord) == [record], "\(record) reads as \(consumed.records)")
      try require(
        consumed.records[0].offset == offset.rawValue && consumed.nextOffset == offset.rawValue
          && consumed.endOffset == end.rawValue, "the offsets read back changed")
      return true
    })

  /// The time of records that bring none. It is no whole millisecond, so no record can bring it.
  private static let arrival = Timestamp(microseconds: 1)

  private static var knownFields: BinaryDecodingOptions {
    var options = BinaryDecodingOptions()
    options.discardUnknownFields = true
    return options
  }

  /// Returns whether a request meets the rules of Proto/log/v2/log.proto beyond its encoding.
  private static func isValid(_ request: Log_V2_ProduceRequest) -> Bool {
    let producer = request.producer
    let isProducerValid =
      request.hasPartition && (1...UInt64(Int64.max)).contains(producer.id) && producer.epoch <= Int16.max
      && producer.sequence <= Int32.max
    return !request.records.isEmpty && (!request.hasProducer || isProducerValid)
      && request.records.allSatisfy { $0.timestampMilliseconds.magnitude <= Int64.max / 1000 }
  }

  private static func isSame(_ request: TopicAppend, _ generated: Log_V2_ProduceRequest) -> Bool {
    let producer = request.producer.map { producer in
      Log_V2_Producer.with {
        ($0.id, $0.epoch, $0.sequence) = (UInt64(producer.id), UInt32(producer.epoch), UInt32(producer.sequence))
      }
    }
    return request.topic == generated.topic && request.partition == (generated.hasPartition ? generated.partition : nil)
      && request.records == generated.records.map(topicRecord)
      && producer == (generated.hasProducer ? generated.producer : nil)
      && request.trace == TraceContext(parent: generated.traceparent, state: generated.tracestate)
  }

  private static func conditionalAppend(_ request: Log_V2_AppendRequest) -> ConditionalAppend {
    let parts = request.partitions.map {
      ConditionalAppend.Part(
        PartitionName(topic: $0.topic, index: Int($0.partition)),
        expectedEnd: $0.hasExpectedEndOffset ? Offset($0.expectedEndOffset) : nil, records: $0.records.map(topicRecord))
    }
    let commit = request.commit
    let offsets = commit.offsets.map {
      GroupCommit.Position(
        PartitionName(topic: $0.topic, index: Int($0.partition)), offset: $0.offset,
        topicID: $0.topicID.isEmpty ? nil : $0.topicID)
    }
    let member =
      commit.member.isEmpty ? nil : GroupMember(id: commit.member, instance: nil, generation: commit.generation)
    return ConditionalAppend(
      parts: parts, commit: request.hasCommit ? GroupCommit(group: commit.group, member: member, offsets: offsets) : nil
    )
  }

  private static func topicRecord(_ record: Log_V2_Record) -> TopicRecord {
    TopicRecord(
      key: record.hasKey ? ByteBuffer(bytes: record.key) : nil,
      value: record.hasValue ? ByteBuffer(bytes: record.value) : nil,
      headers: record.headers.map {
        TopicRecord.Header(name: $0.name, value: $0.hasValue ? ByteBuffer(bytes: $0.value) : nil)
      },
      timestamp: record.hasTimestampMilliseconds ? Timestamp(milliseconds: record.timestampMilliseconds) : arrival)
  }
}
