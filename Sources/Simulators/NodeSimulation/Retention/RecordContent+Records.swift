import LogFormat
import NIOCore

/// Converts between the model's records and the server's.
extension RecordContent {
  init(_ record: TopicRecord) {
    func header(_ name: String) -> String? { record.headers.last { $0.name == name }?.value.map { String(buffer: $0) } }
    func number(_ name: String) -> Int? { header(name).flatMap { Int($0) } }
    self.init(key: record.key.map { String(buffer: $0) }, value: record.value.map { String(buffer: $0) })
    deliverAt = number(RetentionChoices.timeHeader).map {
      .milliseconds($0) - .microseconds(SimulatedProcess.wallClockAtZero)
    }
    guard let queue = header("__dlq.errors.group"), let topic = header("__dlq.errors.topic"),
      let partition = number("__dlq.errors.partition"), let offset = number("__dlq.errors.offset")
    else { return }
    origin = Origin(queue: queue, topic: topic, partition: partition, offset: offset)
  }

  func record(at time: Timestamp) -> TopicRecord {
    let due = deliverAt.map { ByteBuffer(string: "\(RetentionRun.timestamp(at: $0).milliseconds)") }
    return TopicRecord(
      key: key.map { ByteBuffer(string: $0) }, value: value.map { ByteBuffer(string: $0) },
      headers: due.map { [.init(name: RetentionChoices.timeHeader, value: $0)] } ?? [], timestamp: time)
  }

  var summary: String { "\(key ?? "no key"): \(bytes) bytes" + (deliverAt.map { " for \($0.text)" } ?? "") }
}
