import LogFormat
import ReplicaInterface
import ReplicatedState

/// The rules that a topic's settings impose on records from any protocol: `max.message.bytes`, the bounds on
/// timestamps, and `LogAppendTime`. It is a value.
struct RecordRules: Sendable {
  /// Kafka's timestamp of a record that has none. No bound applies to it.
  private static let noTimestamp: Int64 = -1

  private let needsKeys: Bool
  private let largestBatch: UInt64?
  private var maximumBatchBytes: Int { largestBatch.map { Int(clamping: $0) } ?? .max }
  /// In milliseconds; nil: any.
  private let timestamps: ClosedRange<Int64>?
  /// Whether records get the leader's time in place of their own.
  let usesAppendTime: Bool

  /// - Parameter now: evaluated only if the topic has bounds on timestamps.
  init(_ settings: TopicSettings, now: @autoclosure () -> Timestamp) {
    needsKeys = settings.needsKeys
    largestBatch = settings.maximumBatchBytes
    usesAppendTime = settings.usesAppendTime
    let (before, after) = (settings.timestampBeforeMilliseconds, settings.timestampAfterMilliseconds)
    guard !usesAppendTime, before != nil || after != nil else {
      timestamps = nil
      return
    }
    let now = Int128(now().milliseconds)
    let earliest = before.map { Int64(clamping: now - Int128($0)) } ?? .min
    let latest = after.map { Int64(clamping: now + Int128($0)) } ?? .max
    timestamps = earliest...latest
  }

  /// For a batch that its producer encoded. As in Kafka, its size is that after compression.
  func check(_ batch: TopicBatch, _ records: TopicRecords) throws(BrokerError) {
    try check(batchBytes: batch.byteCount)
    try checkTimestamps(records.lazy.map(\.record))
  }

  /// Checks records that came one by one, and gives them the append time if the topic has it.
  ///
  /// Their producers do not split batches as Kafka's do, so the limit is on each record as a batch of its own.
  ///
  /// - Parameter now: evaluated only if the topic has `LogAppendTime`.
  func apply(
    to writes: inout [TopicWrite], limits: ProducerBatch.Limits, now: @autoclosure () -> Timestamp
  ) throws(BrokerError) {
    if needsKeys {
      for write in writes {
        guard case .records(let records) = write.contents else { continue }
        if records.contains(where: { $0.key == nil }) { throw .notWritten(.keysMissing) }
      }
    }
    guard maximumBatchBytes < .max || timestamps != nil || usesAppendTime else { return }
    let maximumRecordBytes = limits.raised(to: largestBatch).maximumRecordBytes
    let empty = TopicBatch.Builder()
    for index in writes.indices {
      guard case .records(let records) = writes[index].contents else { continue }
      for record in records {
        // The replica does not look into a finished batch.
        guard record.byteCount <= maximumRecordBytes else {
          throw .notWritten(.recordTooLarge(bytes: record.byteCount, maximum: maximumRecordBytes))
        }
        try check(batchBytes: empty.byteCount(appending: record))
      }
      try checkTimestamps(records)
      guard usesAppendTime, !records.isEmpty else { continue }
      var builder = TopicBatch.Builder(producer: writes[index].producer)
      for record in records { builder.append(record) }
      writes[index].contents = .batch(builder.finish().withAppendTime(now()))
    }
  }

  private func check(batchBytes bytes: Int) throws(BrokerError) {
    guard bytes <= maximumBatchBytes else { throw .batch(.overTopicLimit(bytes: bytes, maximum: maximumBatchBytes)) }
  }

  private func checkTimestamps(_ records: @autoclosure () -> some Sequence<TopicRecord>) throws(BrokerError) {
    guard let timestamps else { return }
    var (indexes, first): ([Int32], Int64?) = ([], nil)
    for (index, record) in records().enumerated() {
      let time = record.timestamp.milliseconds
      guard time != Self.noTimestamp, !timestamps.contains(time) else { continue }
      indexes.append(Int32(index))
      first = first ?? time
    }
    if let first { throw .batch(.timestampsOutOfRange(indexes, first: first, allowed: timestamps)) }
  }
}
