import FoundationEssentials
import LogFormat
import NIOCore
package import ProgLogAPI
package import ReplicatedState
import SwiftProtobuf

// Each value of a mirror to its message and back, for the server and for the copier.

extension TopicID {
  package init(message text: String) throws(MirrorRefusal) {
    guard let id = TopicID(text) else { throw .invalid("a topic's ID is not 32 hexadecimal digits") }
    self = id
  }
}

extension MirrorSource {
  package var message: Proglog_Admin_V1_MirrorSource {
    .with { ($0.mirror, $0.address, $0.clusterID, $0.topicID) = (mirror, address, cluster, "\(topic)") }
  }

  package init(_ message: Proglog_Admin_V1_MirrorSource) throws(MirrorRefusal) {
    self.init(
      mirror: message.mirror, address: message.address, cluster: message.clusterID,
      topic: try TopicID(message: message.topicID))
  }
}

extension MirrorHalt? {
  var message: Proglog_Admin_V1_MirrorProgress.Halt { .init(rawValue: Int(self?.rawValue ?? 0)) ?? .unspecified }

  init(_ message: Proglog_Admin_V1_MirrorProgress.Halt) throws(MirrorRefusal) {
    self = UInt8(exactly: message.rawValue).flatMap { MirrorHalt(rawValue: $0) }
    guard self != nil || message == .unspecified else { throw .invalid("halt \(message.rawValue) is unknown") }
  }
}

extension PartitionCopy {
  package var message: Proglog_Admin_V1_CopyBatchesRequest.Part {
    var message = Proglog_Admin_V1_CopyBatchesRequest.Part()
    (message.topicID, message.partition) = ("\(partition.topic)", UInt32(partition.index))
    (message.expectedEnd, message.startOffset) = (expectedEnd.rawValue, start.rawValue)
    (message.completeAt, message.halt) = (completeAt?.milliseconds ?? 0, halt.message)
    var bytes = Data(capacity: byteCount)
    for batch in batches { batch.buffer.withUnsafeReadableBytes { bytes.append(contentsOf: $0) } }
    message.batches = bytes
    return message
  }

  /// Checks the batches, but for records that are compressed.
  package init(_ message: Proglog_Admin_V1_CopyBatchesRequest.Part) throws(MirrorRefusal) {
    self.init(
      .init(try TopicID(message: message.topicID), Int(message.partition)), expectedEnd: Offset(message.expectedEnd))
    (start, halt) = (Offset(message.startOffset), try .init(message.halt))
    completeAt = message.completeAt == 0 ? nil : Timestamp(milliseconds: message.completeAt)
    var bytes = message.batches.withUnsafeBytes { ByteBuffer(bytes: $0) }
    while bytes.readableBytes > 0 {
      do { batches.append(try TopicBatch(decoding: &bytes, mayHaveHoles: true)) } catch {
        throw .invalid("the batch at offset \(end) is \(error)", partition)
      }
    }
  }
}

extension MirroredOffset {
  package var message: Proglog_Admin_V1_MirroredOffset {
    .with {
      ($0.group, $0.topicID, $0.partition) = (group, "\(partition.topic)", UInt32(partition.index))
      ($0.offset, $0.metadata, $0.committedHere) = (offset.rawValue, metadata, isCommittedHere)
    }
  }

  package init(_ message: Proglog_Admin_V1_MirroredOffset) throws(MirrorRefusal) {
    self.init(
      group: message.group, .init(try TopicID(message: message.topicID), Int(message.partition)),
      offset: Offset(message.offset), metadata: message.metadata)
    isCommittedHere = message.committedHere
  }
}
