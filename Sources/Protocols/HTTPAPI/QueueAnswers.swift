import Broker
import GroupProtocols
import LogFormat
import NIOCore
import ReplicatedState

/// The bodies of the answers below `/queues`.
enum QueueAnswers {
  /// Each record is one of ``JSONRecords``, with further members.
  static func records(_ received: ReceivedRecords, asBase64: Bool) -> ByteBuffer {
    let milliseconds = received.lockDuration.nanoseconds / 1_000_000
    var buffer = ByteBuffer(string: #"{"lock_milliseconds":\#(milliseconds),"records":["#)
    for (number, item) in received.items.enumerated() {
      if number > 0 { buffer.writeString(",") }
      // Receipts and the names of topics have no character that JSON escapes.
      buffer.writeString(#"{"receipt":"\#(item.receipt)","delivery_count":\#(item.deliveries),"#)
      buffer.writeString(#""topic":"\#(item.partition.topic)","partition":\#(item.partition.index),"#)
      item.record.withView(at: item.offset) { JSONRecords.finishObject(with: $0, asBase64: asBase64, in: &buffer) }
    }
    buffer.writeString("]}\n")
    return buffer
  }

  static func jobs(_ list: JobList) -> ByteBuffer {
    let jobs = list.jobs.map { partition, job in
      #"{"topic":"\#(partition.topic)","partition":\#(partition.index),"offset":\#(job.offset),"state":"\#(job.state.rawValue)","#
        + #""delivery_count":\#(job.deliveries),"remaining_milliseconds":\#(job.remaining.nanoseconds / 1_000_000)}"#
    }
    return ByteBuffer(string: #"{"has_more":\#(list.hasMore),"jobs":[\#(jobs.joined(separator: ","))]}\#n"#)
  }

  /// A cursor has no character that JSON escapes.
  static func redriven(_ result: RedriveResult) -> ByteBuffer {
    ByteBuffer(
      string: #"{"sent":\#(result.sent),"without_copy":\#(result.withoutCopy),"compacted":\#(result.compacted),"#
        + #""foreign":\#(result.foreign),"refused":\#(result.refused),"remaining":\#(result.remaining),"cursor":"\#(result.cursor)"}\#n"#
    )
  }

  struct Acknowledged: Encodable {
    var endedReceipts: [String]
    var lockMilliseconds: Int64

    enum CodingKeys: String, CodingKey {
      case endedReceipts = "ended_receipts"
      case lockMilliseconds = "lock_milliseconds"
    }
  }

  struct Queue: Encodable {
    var name: String
    var topics: [String]
    var members: Int
    var counts: [String: UInt64]
    var oldestAge: Int?
    var problem: String?
    /// It has only those that are set.
    var settings: [String: String]?
    var partitions: [Partition]?

    enum CodingKeys: String, CodingKey {
      case name, topics, members, counts, problem, settings, partitions
      case oldestAge = "oldest_age_milliseconds"
    }

    init(_ queue: VisibleQueue, withPartitions: Bool) {
      let report = queue.report
      (name, topics, members, problem) = (report.name, queue.topics, report.members, report.problem)
      counts = QueueAnswers.counts(of: report.partitions)
      oldestAge = report.oldestAge.map { Int($0 / .milliseconds(1)) }
      settings = queue.settings?.written
      partitions = withPartitions ? report.partitions.map(Partition.init) : nil
    }
  }

  struct Partition: Encodable {
    var topic: String
    var partition: Int
    var start: UInt64
    var end: UInt64
    var counts: [String: UInt64]
    var oldestAge: Int?
    var problem: String?

    enum CodingKeys: String, CodingKey {
      case topic, partition, counts, problem
      case start = "start_offset"
      case end = "end_offset"
      case oldestAge = "oldest_age_milliseconds"
    }

    init(_ report: QueueReport.Partition) {
      (topic, partition, problem) = (report.name.topic, report.name.index, report.problem)
      (start, end) = (report.start.rawValue, report.end.rawValue)
      counts = QueueAnswers.counts(of: [report])
      oldestAge = report.oldestAge.map { Int($0 / .milliseconds(1)) }
    }
  }

  private static func counts(of partitions: [QueueReport.Partition]) -> [String: UInt64] {
    let counts = VisibleQueue.Counts(partitions)
    return [
      "unfinished": UInt64(counts.unfinished), "waiting": UInt64(counts.waiting), "locked": UInt64(counts.locked),
      "in_backoff": UInt64(counts.inBackoff), "retired": UInt64(counts.retired), "accepted": counts.finished.accepted,
      "dead_letters": counts.finished.deadLetters, "dropped": counts.finished.dropped,
      "expired": counts.finished.expired,
    ]
  }
}
