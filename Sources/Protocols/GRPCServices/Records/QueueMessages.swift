import Basics
import Broker
import GroupProtocols
import LogFormat
import NIOCore
import ProgLogAPI

/// The messages of `log.v2.Queues` that carry records, coded by hand as ``TopicMessages`` are. Field numbers are those of
/// Proto/log/v2/queues.proto.
enum QueueMessages {
  struct AcknowledgeRequest: Equatable {
    var queue = ""
    var verdicts: [ReceiptVerdict] = []
    var parts: [ConditionalAppend.Part] = []
  }

  /// About the bytes of a delivery beside its record and its topic.
  private static let deliveryOverheadBytes = 96

  /// `AcknowledgeAndAppendRequest{string queue = 1; repeated Acknowledgement acknowledgements = 2; repeated Partition partitions = 3}`.
  ///
  /// - Parameter appendTime: for records that bring no time; nil: the message appends nothing, and only its first two fields are read.
  static func decodeAcknowledgeRequest(
    _ message: ByteBuffer, appendTime: Timestamp?
  ) throws(MalformedMessage) -> AcknowledgeRequest {
    var reader = ProtobufReader(message)
    var request = AcknowledgeRequest()
    while let field = try reader.next() {
      switch field {
      case .bytes(number: 1, let bytes): request.queue = try TopicMessages.text(bytes, "queue")
      case .bytes(number: 2, let bytes): request.verdicts.append(try verdict(bytes, at: request.verdicts.count))
      case .bytes(number: 3, let bytes):
        if let appendTime { request.parts.append(try TopicMessages.part(bytes, now: appendTime)) }
      default: break
      }
    }
    return request
  }

  /// `Acknowledgement{string receipt = 1; Action action = 2; optional uint32 delay_milliseconds = 3; string reason = 4}`.
  private static func verdict(_ message: ByteBuffer, at position: Int) throws(MalformedMessage) -> ReceiptVerdict {
    var reader = ProtobufReader(message)
    var (receipt, action, delay): (QueueReceipt?, Log_V2_Acknowledgement.Action?, UInt32?) = (nil, nil, nil)
    var reason: String?
    while let field = try reader.next() {
      switch field {
      case .bytes(number: 1, let bytes): receipt = QueueReceipt(String(buffer: bytes))
      case .varint(number: 2, let value):
        action = Log_V2_Acknowledgement.Action(rawValue: Int(Int32(truncatingIfNeeded: value)))
      case .bytes(number: 4, let bytes): reason = bytes.readableBytes == 0 ? nil : String(buffer: bytes)
      case .varint(number: 3, let value): delay = UInt32(truncatingIfNeeded: value)
      default: break
      }
    }
    func malformed(_ text: String) -> MalformedMessage { MalformedMessage("acknowledgements.\(position).\(text)") }
    guard let receipt else { throw malformed("receipt is not one that Receive has returned") }
    guard delay == nil || action == .release || action == .postpone else {
      throw malformed("delay_milliseconds needs ACTION_RELEASE or ACTION_POSTPONE")
    }
    let kind: AcknowledgementKind =
      switch action {
      case .accept: .accept
      case .release: .release(delayMilliseconds: delay)
      case .postpone: .postpone(delayMilliseconds: delay)
      case .reject: .reject
      case .renew: .renew
      default:
        throw malformed(
          "action is not one of ACTION_ACCEPT, ACTION_RELEASE, ACTION_REJECT, ACTION_RENEW, ACTION_POSTPONE")
      }
    return ReceiptVerdict(receipt, kind, reason: reason)
  }

  static func capacity(for received: ReceivedRecords) -> Int {
    received.items.reduce(deliveryOverheadBytes) {
      $0 + $1.record.byteCount + $1.partition.topic.utf8.count + deliveryOverheadBytes
    }
  }

  /// `ReceiveResponse{repeated Delivery deliveries = 1; uint32 lock_milliseconds = 2}`, with `Delivery{string receipt = 1;
  /// string topic = 2; uint32 partition = 3; Record record = 4; uint32 delivery_count = 5}`.
  static func write(_ received: ReceivedRecords, to buffer: inout ByteBuffer) {
    for item in received.items {
      let (receipt, topic) = (item.receipt.description.utf8, item.partition.topic.utf8)
      let (index, count) = (UInt64(item.partition.index), UInt64(item.deliveries))
      var length = TopicMessages.bytesFieldLength(receipt.count) + TopicMessages.bytesFieldLength(topic.count)
      length += ProtobufSize.varintField(index) + ProtobufSize.varintField(count)
      length += TopicMessages.recordFieldLength(item.record, at: item.offset)
      buffer.writeInteger(UInt8(1 << 3 | 2))
      buffer.writeVarint(UInt64(length))
      buffer.writeBytesField(1, receipt)
      buffer.writeBytesField(2, topic)
      buffer.writeVarintField(3, index)
      TopicMessages.writeRecord(item.record, at: item.offset, field: 4, to: &buffer)
      buffer.writeVarintField(5, count)
    }
    buffer.writeVarintField(2, UInt64(received.lockDuration.nanoseconds / 1_000_000))
  }
}
