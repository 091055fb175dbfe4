/// The check of a topic's records against the schema registry, as its settings ask for it.
package struct SchemaPolicy: Sendable {
  /// The rule by which a schema's subject follows from the topic and the record.
  package enum Strategy: String, Sendable {
    case topic = "TopicNameStrategy"
    case record = "RecordNameStrategy"
    case topicAndRecord = "TopicRecordNameStrategy"
  }

  /// Each is nil if that part of a record is not checked.
  package let key: Strategy?
  package let value: Strategy?
  package let checksContent: Bool
  /// Whether bad records are counted and logged, but not refused.
  package let onlyCounts: Bool

  /// Returns nil if nothing is checked.
  package init?(_ settings: TopicSettings) {
    let written = settings.written
    guard !written.isEmpty else { return nil }
    func strategy(_ name: String) -> Strategy {
      written[name]?.split(separator: ".").last.flatMap { Strategy(rawValue: String($0)) } ?? .topic
    }
    let check = written["proglog.schema.check"]
    let checksValue = written["confluent.value.schema.validation"].map { $0 == "true" } ?? (check != nil)
    key = written["confluent.key.schema.validation"] == "true" ? strategy("confluent.key.subject.name.strategy") : nil
    value = checksValue ? strategy("confluent.value.subject.name.strategy") : nil
    guard key != nil || value != nil else { return nil }
    checksContent = check == "content"
    onlyCounts = written["proglog.schema.action"] == "count"
  }
}
