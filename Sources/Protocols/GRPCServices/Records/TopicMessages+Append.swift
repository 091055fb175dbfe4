import Basics
import Broker
import GroupProtocols
import LogFormat
import NIOCore
import ReplicatedState

/// The request of `log.v2.Log/Append`. Its records stay slices of the message.
extension TopicMessages {
  /// `AppendRequest{repeated Partition partitions = 1; GroupOffsets commit = 2}`.
  ///
  /// - Parameter now: of records that bring no time.
  static func decodeAppendRequest(_ message: ByteBuffer, now: Timestamp) throws(MalformedMessage) -> ConditionalAppend {
    var reader = ProtobufReader(message)
    var request = ConditionalAppend()
    // Occurrences of a message's field are merged, which is the same as reading one after the other.
    var commitBytes: ByteBuffer?
    while let field = try reader.next() {
      switch field {
      case .bytes(number: 1, let bytes): request.parts.append(try part(bytes, now: now))
      case .bytes(number: 2, let bytes): commitBytes.setOrWriteImmutableBuffer(bytes)
      default: break
      }
    }
    request.commit = try commitBytes.map(commit)
    return request
  }

  /// `Partition{string topic = 1; uint32 partition = 2; optional uint64 expected_end_offset = 3; repeated Record records = 4}`.
  static func part(_ message: ByteBuffer, now: Timestamp) throws(MalformedMessage) -> ConditionalAppend.Part {
    var reader = ProtobufReader(message)
    var part = ConditionalAppend.Part(PartitionName(topic: "", index: 0))
    while let field = try reader.next() {
      switch field {
      case .bytes(number: 1, let bytes): part.partition.topic = try text(bytes, "topic")
      case .varint(number: 2, let value): part.partition.index = Int(UInt32(truncatingIfNeeded: value))
      case .varint(number: 3, let value): part.expectedEnd = Offset(value)
      case .bytes(number: 4, let bytes): part.records.append(try record(bytes, now: now))
      // Passed over, it would make the append unconditional.
      case .bytes(number: 3, _): throw MalformedMessage("expected_end_offset is not a number")
      default: break
      }
    }
    return part
  }

  /// `GroupOffsets{string group = 1; string member = 2; int32 generation = 3; repeated Offset offsets = 4}`.
  private static func commit(_ message: ByteBuffer) throws(MalformedMessage) -> GroupCommit {
    var reader = ProtobufReader(message)
    var commit = GroupCommit(group: "", offsets: [])
    var member = GroupMember(id: "", instance: nil, generation: 0)
    while let field = try reader.next() {
      switch field {
      case .bytes(number: 1, let bytes): commit.group = try text(bytes, "group")
      case .bytes(number: 2, let bytes): member.id = try text(bytes, "member")
      case .varint(number: 3, let value): member.generation = Int32(truncatingIfNeeded: value)
      case .bytes(number: 4, let bytes): commit.offsets.append(try position(bytes))
      default: break
      }
    }
    commit.member = member.id.isEmpty ? nil : member
    return commit
  }

  /// `Offset{string topic = 1; uint32 partition = 2; uint64 offset = 3; string topic_id = 4}`.
  private static func position(_ message: ByteBuffer) throws(MalformedMessage) -> GroupCommit.Position {
    var reader = ProtobufReader(message)
    var position = GroupCommit.Position(PartitionName(topic: "", index: 0), offset: 0)
    while let field = try reader.next() {
      switch field {
      case .bytes(number: 1, let bytes): position.partition.topic = try text(bytes, "topic")
      case .varint(number: 2, let value): position.partition.index = Int(UInt32(truncatingIfNeeded: value))
      case .varint(number: 3, let value): position.offset = value
      case .bytes(number: 4, let bytes): position.topicID = bytes.readableBytes == 0 ? nil : try text(bytes, "topic_id")
      default: break
      }
    }
    return position
  }
}
