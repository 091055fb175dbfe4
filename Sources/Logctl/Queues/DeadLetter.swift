import ProgLogClient

/// A record of a dead-letter topic, as one queue sees it.
enum DeadLetter: Equatable {
  /// The job as it was produced, but without its time.
  case job(TopicRecord, topic: String, partition: Int)
  /// The letter has no key, value or header of its job.
  case withoutCopy
  /// The record is another queue's letter, or no letter at all.
  case foreign

  /// KIP-1191 has the names.
  private static let prefix = "__dlq.errors."

  init(_ record: TopicRecord, queue: String) {
    func header(_ name: String) -> [UInt8] { record.headers.last { $0.name == Self.prefix + name }?.value ?? [] }
    guard header("group") == Array(queue.utf8), !header("topic").isEmpty,
      let partition = UInt32(String(decoding: header("partition"), as: UTF8.self))
    else {
      self = .foreign
      return
    }
    let headers = record.headers.filter { !$0.name.utf8.starts(with: Self.prefix.utf8) }
    guard record.key != nil || record.value != nil || !headers.isEmpty else {
      self = .withoutCopy
      return
    }
    self = .job(
      TopicRecord(key: record.key, value: record.value, headers: headers),
      topic: String(decoding: header("topic"), as: UTF8.self), partition: Int(partition))
  }
}
