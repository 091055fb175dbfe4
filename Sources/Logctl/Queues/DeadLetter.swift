import FoundationEssentials
import ProgLogClient

/// A dead letter of one queue.
struct DeadLetter {
  /// KIP-1191 has the names.
  private static let prefix = "__dlq.errors."

  let topic: String
  let partition: Int
  /// The job's offset. A letter that a client has written may lack it.
  let offset: UInt64?
  /// The job as it was produced, but without its time. It is nil if the letter has no key, value or header of the job.
  let copy: TopicRecord?
  private let time: Date?

  /// Returns nil if the record is another queue's letter, or no letter at all.
  init?(_ record: TopicRecord, queue: String) {
    func header(_ name: String) -> [UInt8] { record.headers.last { $0.name == Self.prefix + name }?.value ?? [] }
    guard header("group") == Array(queue.utf8), !header("topic").isEmpty,
      let partition = UInt32(String(decoding: header("partition"), as: UTF8.self))
    else { return nil }
    let headers = record.headers.filter { !$0.name.utf8.starts(with: Self.prefix.utf8) }
    let hasCopy = record.key != nil || record.value != nil || !headers.isEmpty
    self.topic = String(decoding: header("topic"), as: UTF8.self)
    self.partition = Int(partition)
    self.offset = UInt64(String(decoding: header("offset"), as: UTF8.self))
    self.copy = hasCopy ? TopicRecord(key: record.key, value: record.value, headers: headers) : nil
    self.time = record.timestamp
  }

  /// Whether the record at the letter's offset is its job. A new topic of the same name has other records there.
  func isAbout(_ record: TopicRecord) -> Bool {
    if let copy = self.copy { return copy.key == record.key && copy.value == record.value }
    guard let failed = self.time, let produced = record.timestamp else { return false }
    return produced <= failed
  }
}
