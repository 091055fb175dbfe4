import LogFormat
import NIOCore
import ProgLogAPI
import SwiftProtobuf
import Testing

@testable import Broker
@testable import GRPCServices
@testable import Logd

/// The messages that are coded by hand, against generated code.
@Suite("Topic messages") struct TopicMessagesTests {
  private static let now = Timestamp(milliseconds: 1_700_000_000_000)

  private static let records = [
    TopicRecord(value: ByteBuffer(string: "a"), timestamp: now),
    TopicRecord(key: ByteBuffer(string: "k"), value: nil, timestamp: Timestamp(milliseconds: -5)),
    TopicRecord(
      key: ByteBuffer(), value: ByteBuffer(repeating: 7, count: 300),
      headers: [
        .init(name: "", value: nil), .init(name: "trace", value: ByteBuffer(string: "x")),
        .init(name: "trace", value: ByteBuffer()),
      ],
      timestamp: Timestamp(milliseconds: 0)),
  ]

  private func message(_ record: TopicRecord, offset: UInt64 = 0) -> Log_V2_Record {
    var message = Log_V2_Record()
    if let key = record.key { message.key = .init(key.readableBytesView) }
    if let value = record.value { message.value = .init(value.readableBytesView) }
    message.headers = record.headers.map { header in
      var message = Log_V2_Header()
      message.name = header.name
      if let value = header.value { message.value = .init(value.readableBytesView) }
      return message
    }
    message.timestampMilliseconds = record.timestamp.milliseconds
    message.offset = offset
    return message
  }

  @Test func `What producers send is read as it was meant`() throws {
    var request = Log_V2_ProduceRequest()
    request.topic = "orders"
    request.partition = 0
    request.records = Self.records.map { message($0) }
    request.producer.id = 7
    request.producer.epoch = 2
    request.producer.sequence = 5
    let bytes = ByteBuffer(bytes: try request.serializedBytes() as [UInt8])
    let decoded = try TopicMessages.decodeProduceRequest(bytes, now: Self.now)
    #expect(decoded.topic == "orders" && decoded.partition == 0)
    #expect(decoded.records == Self.records)
    #expect(decoded.producer == TopicProducer(id: 7, epoch: 2, sequence: 5))
  }

  @Test func `A record without a time has that of its arrival`() throws {
    var request = Log_V2_ProduceRequest()
    request.topic = "orders"
    request.records = [Log_V2_Record()]
    let bytes = ByteBuffer(bytes: try request.serializedBytes() as [UInt8])
    let decoded = try TopicMessages.decodeProduceRequest(bytes, now: Self.now)
    #expect(decoded.partition == nil)
    #expect(decoded.records == [TopicRecord(value: nil, timestamp: Self.now)])
  }

  @Test func `What consumers are sent is what was stored`() throws {
    var answer = ByteBuffer()
    for (number, record) in Self.records.enumerated() {
      let start = answer.writerIndex
      TopicMessages.writeRecord(record, at: Offset(UInt64(number)), to: &answer)
      #expect(answer.writerIndex - start == TopicMessages.recordFieldLength(record, at: Offset(UInt64(number))))
    }
    TopicMessages.writeOffsets(next: Offset(3), end: Offset(9), to: &answer)
    let response = try Log_V2_ConsumeResponse(serializedBytes: Array(answer.readableBytesView))
    #expect(response.records == Self.records.enumerated().map { message($1, offset: UInt64($0)) })
    #expect(response.nextOffset == 3 && response.endOffset == 9)
  }

  @Test func `What was appended is told`() throws {
    var answer = ByteBuffer()
    TopicMessages.writeProduceResponse([(0, Offset(5), 1), (3, Offset(0), 70_000)], isDuplicate: true, to: &answer)
    let response = try Log_V2_ProduceResponse(serializedBytes: Array(answer.readableBytesView))
    #expect(response.places.map(\.partition) == [0, 3])
    #expect(response.places.map(\.offset) == [5, 0])
    #expect(response.places.map(\.count) == [1, 70_000])
    #expect(response.isDuplicate)
  }
}
