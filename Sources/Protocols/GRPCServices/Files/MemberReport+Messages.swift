import CommitLog
import FoundationEssentials
import LogFormat
import NIOCore
import ProgLogAPI
import ReplicaInterface
import ReplicatedState
import SwiftProtobuf

/// The answer to `GetFiles`.
extension MemberReport {
  init(_ message: Proglog_Admin_V1_GetFilesResponse) {
    self.init(
      incarnation: message.incarnation, time: Timestamp(microseconds: message.time), freeBytes: message.freeBytes,
      diskBytes: message.diskBytes)
    files.completeAt = message.hasCompleteAt ? LogIndex(message.completeAt) : nil
    (files.point, files.hasDamagedSegments) = (LogIndex(message.point), message.damagedSegments > 0)
    var made = ByteBuffer(bytes: message.made)
    files.outcome = (try? made.readFiles()).map { .made($0) } ?? .failed(message.failure)
    (fileCount, fileBytes, fileNames) = (Int(message.files), message.fileBytes, message.names)
    (lackingFileCount, segmentCount) = (Int(message.lackingFiles), Int(message.segments))
    (damagedSegmentCount, activity) = (Int(message.damagedSegments), message.activity)
    let (first, end) = (LogIndex(message.firstIndex), LogIndex(message.firstSegmentEnd))
    firstSegment = end.rawValue > 0 && first <= end ? first..<end : nil
    firstOffset = Offset(message.firstOffset)
    precedesTopics = message.precedesTopics
    committedStart = Offset(message.committedStart)
    clock = message.clock == 0 ? nil : Timestamp(microseconds: message.clock)
    deletion = message.hasDeletion ? DeletionSettings(message.deletion) : nil
    memoryLimitBytes = message.memoryLimitBytes == 0 ? nil : Int(clamping: message.memoryLimitBytes)
  }

  var message: Proglog_Admin_V1_GetFilesResponse {
    var message = Proglog_Admin_V1_GetFilesResponse()
    (message.incarnation, message.time) = (incarnation, time.microseconds)
    (message.freeBytes, message.diskBytes) = (freeBytes, diskBytes)
    if let generation = files.completeAt { message.completeAt = generation.rawValue }
    message.point = files.point.rawValue
    message.clock = clock?.microseconds ?? 0
    if let deletion { message.deletion = deletion.message }
    message.memoryLimitBytes = UInt64(memoryLimitBytes ?? 0)
    switch files.outcome {
    case .failed(let why): message.failure = why
    case .leftToLeader: message.failure = ""
    case .made(let made):
      var bytes = ByteBuffer()
      bytes.writeFiles(made)
      message.made = Data(bytes.readableBytesView)
    }
    (message.files, message.fileBytes, message.names) = (UInt32(fileCount), fileBytes, fileNames)
    (message.lackingFiles, message.segments) = (UInt32(lackingFileCount), UInt32(segmentCount))
    (message.damagedSegments, message.activity) = (UInt32(damagedSegmentCount), activity)
    if let entries = firstSegment {
      (message.firstIndex, message.firstSegmentEnd) = (entries.lowerBound.rawValue, entries.upperBound.rawValue)
    }
    message.firstOffset = firstOffset.rawValue
    message.precedesTopics = precedesTopics
    message.committedStart = committedStart.rawValue
    return message
  }
}

extension DeletionSettings {
  fileprivate init(_ message: Proglog_Admin_V1_DeletionSettings) {
    let policy = RetentionPolicy(
      maximumBytes: message.retentionBytes == 0 ? nil : message.retentionBytes,
      maximumAge: message.retentionAgeMs == 0 ? nil : .milliseconds(message.retentionAgeMs))
    self.init(
      retention: policy, archiveRetention: .milliseconds(message.archiveRetentionMs),
      undeleteWindow: .milliseconds(message.undeleteWindowMs))
    if message.offsetsRetentionMs > 0 { offsetsRetention = .milliseconds(message.offsetsRetentionMs) }
  }

  fileprivate var message: Proglog_Admin_V1_DeletionSettings {
    .with {
      $0.retentionBytes = retention.maximumBytes ?? 0
      $0.retentionAgeMs = Int64((retention.maximumAge ?? .zero) / .milliseconds(1))
      $0.archiveRetentionMs = Int64(archiveRetention / .milliseconds(1))
      $0.undeleteWindowMs = Int64(undeleteWindow / .milliseconds(1))
      $0.offsetsRetentionMs = Int64(offsetsRetention / .milliseconds(1))
    }
  }
}
