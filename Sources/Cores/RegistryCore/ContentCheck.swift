import LogFormat
package import ReplicatedState
import Schemas

/// Keeps a topic that checks content and a schema that cannot be checked apart. Whichever comes second is refused, so
/// that no producer has to find out.
package struct ContentCheck: Equatable, Sendable {
  private let topic: String
  private let key: SchemaPolicy.Strategy?
  private let value: SchemaPolicy.Strategy?

  /// Returns nil unless the topic checks content.
  package init?(topic: String, _ settings: TopicSettings) {
    guard let policy = SchemaPolicy(settings), policy.checksContent else { return nil }
    (self.topic, key, value) = (topic, policy.key, policy.value)
  }

  /// Whether ``obstacle(in:cache:)`` may have schemas to parse.
  package func hasSubjects(in table: SchemaTable) -> Bool {
    namedSubjects?.contains { !table[$0].versions.isEmpty } ?? true
  }

  /// Why the topic cannot begin this check. Hidden versions do not count, so that deleting one is a way out.
  package func obstacle(in table: SchemaTable, cache: SchemaCache) -> String? {
    for subject in namedSubjects ?? table.names {
      guard covers(subject, title: nil) else { continue }
      for version in table[subject].versions where !version.isHidden {
        // Avro and Protobuf can always be checked.
        guard let definition = table.definitions[version.id], definition.format == .json else { continue }
        var reason: String?
        do {
          let schema = try cache.outline(of: .init(definition, in: table))
          if covers(subject, title: schema.title ?? "") { reason = schema.obstacle }
        } catch {
          reason = (error as? RegistryRefusal)?.message ?? "\(error)"
        }
        guard let reason else { continue }
        return
          "topic \"\(topic)\" cannot check content against version \(version.number) of subject '\(subject.text)': "
          + "\(reason); delete that version, or set proglog.schema.check=id"
      }
    }
    return nil
  }

  /// Throws if one of the topics would check records against a new version that cannot be checked.
  ///
  /// - Parameter isProducer: takes a topic's name, and tells whether the schema comes from one of its producers.
  static func admit(
    _ schema: ParsedSchema, to subject: ExactText, among topics: TopicTable, isProducer: (String) -> Bool
  ) throws {
    guard let reason = schema.obstacleToChecking else { return }
    for topic in topics.topicsByName {
      guard let check = ContentCheck(topic: topic.name.rawValue, topic.settings),
        check.covers(subject, title: schema.title ?? "", isFromProducer: isProducer(check.topic))
      else { continue }
      throw RegistryRefusal(
        .invalidSchema,
        "Invalid schema: topic '\(check.topic)' checks content, and the server cannot check \(reason); "
          + "change the schema, or set proglog.schema.check=id")
    }
  }

  private var parts: [(label: String, strategy: SchemaPolicy.Strategy)] {
    [("key", key), ("value", value)].compactMap { label, strategy in strategy.map { (label, $0) } }
  }

  /// It is nil if the subjects depend on the records.
  private var namedSubjects: [ExactText]? {
    parts.allSatisfy { $0.strategy == .topic } ? parts.map { ExactText("\(topic)-\($0.label)") } : nil
  }

  /// - Parameters:
  ///   - title: the name of the schema's records; nil stands for any.
  ///   - isFromProducer: whether one who may write the topic registers the schema. Nothing else ties a subject of
  ///     `RecordNameStrategy` to a topic, and one team must not stop another.
  private func covers(_ subject: ExactText, title: String?, isFromProducer: Bool = false) -> Bool {
    parts.contains { label, strategy in
      switch strategy {
      case .topic: subject.text == "\(topic)-\(label)"
      case .topicAndRecord: title.map { subject.text == "\(topic)-\($0)" } ?? subject.text.hasPrefix("\(topic)-")
      case .record: isFromProducer && subject.text == title
      }
    }
  }
}
