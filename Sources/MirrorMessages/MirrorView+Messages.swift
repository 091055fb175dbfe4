package import CommitLog
package import ProgLogAPI
import SwiftProtobuf

extension MirrorView {
  package var message: Proglog_Admin_V1_DescribeMirrorResponse {
    .with {
      ($0.topics, $0.offsets) = (topics.map(\.message), offsets.map(\.message))
      $0.maximumBatchBytes = UInt64(clamping: maximumBatchBytes)
    }
  }

  package init(_ message: Proglog_Admin_V1_DescribeMirrorResponse) throws {
    try self.init(
      topics: message.topics.map(Topic.init), offsets: message.offsets.map(MirroredOffset.init),
      maximumBatchBytes: Int(clamping: message.maximumBatchBytes))
  }
}

extension MirrorView.Topic {
  fileprivate var message: Proglog_Admin_V1_MirroredTopic {
    var message = Proglog_Admin_V1_MirroredTopic()
    (message.name, message.id, message.source, message.promoted) = (name, "\(id)", source.message, isPromoted)
    if let tombstoneMilliseconds { message.tombstoneMilliseconds = tombstoneMilliseconds }
    message.partitions = partitions.map { partition in
      .with {
        ($0.startOffset, $0.endOffset) = (partition.start.rawValue, partition.end.rawValue)
        ($0.progress.epoch, $0.progress.halt) = (partition.progress.epoch, partition.progress.halt.message)
        $0.progress.completeAt = partition.progress.completeAt.milliseconds
      }
    }
    return message
  }

  fileprivate init(_ message: Proglog_Admin_V1_MirroredTopic) throws {
    let partitions = try message.partitions.map {
      MirrorView.Partition(
        start: Offset($0.startOffset), end: Offset($0.endOffset),
        progress: MirroredPartition(
          epoch: $0.progress.epoch, completeAt: Timestamp(milliseconds: $0.progress.completeAt),
          halt: try .init($0.progress.halt)))
    }
    try self.init(
      name: message.name, id: TopicID(message: message.id), source: MirrorSource(message.source),
      isPromoted: message.promoted, partitions: partitions,
      tombstoneMilliseconds: message.hasTombstoneMilliseconds ? message.tombstoneMilliseconds : nil)
  }
}

extension MirrorReport {
  package var message: Proglog_Admin_V1_MirrorReport {
    .with {
      ($0.lag, $0.lateOffsets) = (lag, lateOffsets)
      ($0.stalledPartitions, $0.problem) = (UInt32(clamping: stalledPartitions), problem ?? "")
    }
  }

  package init(_ message: Proglog_Admin_V1_MirrorReport) {
    self.init()
    (lag, lateOffsets) = (message.lag, message.lateOffsets)
    (stalledPartitions, problem) = (Int(message.stalledPartitions), message.problem.isEmpty ? nil : message.problem)
  }
}
