import LogFormat
package import ProgLogAPI
import ReplicatedState
import SwiftProtobuf

extension MirrorView {
  package var message: Proglog_Admin_V1_DescribeMirrorResponse {
    .with {
      ($0.topics, $0.offsets) = (topics.map(\.message), offsets.map(\.message))
      $0.maximumBatchBytes = UInt64(clamping: maximumBatchBytes)
      ($0.maximumRecordBytes, $0.deletedTopics) = (UInt64(clamping: maximumRecordBytes ?? 0), deletedTopics)
      ($0.hasQueues_p, $0.queueStarts) = (queueStarts != nil, (queueStarts ?? []).map(\.message))
    }
  }

  package init(_ message: Proglog_Admin_V1_DescribeMirrorResponse) throws {
    try self.init(
      topics: message.topics.map(Topic.init), offsets: message.offsets.map(MirroredOffset.init),
      maximumBatchBytes: Int(clamping: message.maximumBatchBytes))
    maximumRecordBytes = message.maximumRecordBytes == 0 ? nil : Int(clamping: message.maximumRecordBytes)
    deletedTopics = message.deletedTopics + message.report.scope.deletedTopics
    if message.hasQueues_p { queueStarts = try message.queueStarts.map(MirroredOffset.init) }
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
    var message = Proglog_Admin_V1_MirrorReport()
    (message.lag, message.lateOffsets) = (lag, lateOffsets)
    (message.stalledPartitions, message.problem) = (UInt32(clamping: stalledPartitions), problem ?? "")
    if let lagAge { message.lagAgeMilliseconds = UInt64(max(0, lagAge / .milliseconds(1))) }
    if let scope {
      message.scope = .with {
        ($0.topics, $0.groups) = (scope.topics ?? "", scope.groups ?? "")
        ($0.copiesAcls, $0.deletedTopics) = (scope.copiesACLs, scope.deletedTopics)
      }
    }
    return message
  }

  package init(_ message: Proglog_Admin_V1_MirrorReport) {
    self.init()
    (lag, lateOffsets) = (message.lag, message.lateOffsets)
    (stalledPartitions, problem) = (Int(message.stalledPartitions), message.problem.isEmpty ? nil : message.problem)
    // 32 bits are 49 days, and keep every sum of ages in range.
    if message.hasLagAgeMilliseconds { lagAge = .milliseconds(UInt32(clamping: message.lagAgeMilliseconds)) }
    if message.hasScope {
      let given = message.scope
      scope = MirrorScope(
        topics: given.topics, groups: given.groups, copiesACLs: given.copiesAcls, deletedTopics: given.deletedTopics)
    }
  }
}
