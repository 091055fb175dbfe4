package import LogFormat
import NIOCore

/// A dead letter of one queue.
package struct DeadLetter: Sendable {
  /// KIP-1191 has the names.
  package static let headerPrefix = "__dlq.errors."

  package let topic: String
  package let partition: Int
  /// The job's offset. A letter that a client has written may lack it.
  package let offset: Offset?
  /// The job as it was produced, but with the letter's time. It is nil if the letter has no key, value or header of the job.
  package let copy: TopicRecord?
  private let time: Timestamp

  /// Returns nil if the record is another queue's letter, or no letter at all.
  package init?(_ record: TopicRecord, queue: String) {
    func header(_ name: String) -> String { Self.header(name, of: record) ?? "" }
    guard header("group").utf8.elementsEqual(queue.utf8), !header("topic").isEmpty,
      let index = UInt32(header("partition"))
    else { return nil }
    var job = record
    job.headers.removeAll { $0.name.utf8.starts(with: Self.headerPrefix.utf8) }
    topic = header("topic")
    partition = Int(index)
    offset = UInt64(header("offset")).map { Offset($0) }
    copy = job.key != nil || job.value != nil || !job.headers.isEmpty ? job : nil
    time = record.timestamp
  }

  /// Returns the queue whose letter the record is, if it is one.
  package static func queue(of record: TopicRecord) -> String? {
    header("group", of: record).flatMap { DeadLetter(record, queue: $0) == nil ? nil : $0 }
  }

  private static func header(_ name: String, of record: TopicRecord) -> String? {
    record.headers.last { $0.name == headerPrefix + name }?.value.map { String(buffer: $0) }
  }

  /// Whether the record at the letter's offset is its job. A new topic of the same name has other records there.
  ///
  /// - Parameter isInOlderTopic: whether the record's topic is older than the letter's partition. That rules out a
  ///   new topic, whatever timestamps a producer or a wrong clock has given.
  package func isAbout(_ record: TopicRecord, isInOlderTopic: Bool = false) -> Bool {
    guard let copy else { return isInOlderTopic || record.timestamp.milliseconds <= time.milliseconds }
    return copy.key == record.key && copy.value == record.value
  }
}
