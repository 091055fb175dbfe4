import KafkaProtocol
import KubernetesClient
import ProgLogClient

/// `spec.config`: Kafka's settings of a topic, which the operator reads as the servers do.
extension TopicSpec {
  /// Kafka has about 40.
  static let mostSettings = 64
  /// These have an effect from cluster version 3 on. The servers refuse those for queues below version 4,
  /// and those for schemas below 5.
  private static let version3Settings = Set(TopicConfig.schemaChecks.keys).union([
    TopicConfig.Name.largestBatch, TopicConfig.Name.timestampType, TopicConfig.Name.timestampBefore,
    TopicConfig.Name.timestampAfter, TopicConfig.Name.timestampDifference, TopicConfig.Name.takesDeadLetters,
    TopicConfig.Name.followsQueues,
  ])

  mutating func readConfig(_ reader: SpecReader) throws(InvalidSpec) {
    let config = try reader.object("config")
    let entries = reader.member("config")?.object ?? [:]
    guard entries.count <= Self.mostSettings else {
      throw reader.invalid("config", "must have at most \(Self.mostSettings) entries, but has \(entries.count)")
    }
    for name in entries.keys.sorted() {
      guard let text = try config.setting(name) else { continue }
      let setting: TopicConfig
      do throws(TopicConfig.Refusal) {
        if Self.version3Settings.contains(name) {
          self.config[name] = try TopicConfig.spelling(of: name, text)
          continue
        }
        setting = try TopicConfig(name, text)
      } catch { throw reader.invalid("config", "is not valid: \(error)") }
      if let field = apply(setting, named: name) {
        throw config.invalid(name, "contradicts spec.\(field): remove one of the two")
      }
    }
  }

  /// The names in `spec.config` that the topic's servers do not apply, in order.
  func configWithoutEffect(on topic: TopicDescription) -> [String] {
    guard topic.config == nil else { return configWithoutEffect }
    return (configWithoutEffect + config.keys.filter { $0 != TopicConfig.Name.timestampType }).sorted()
  }

  /// The settings with an effect that the topic has and the spec does not name, as `name=value`. They are not reset: a compacted
  /// topic would lose its old records to retention.
  func configOutsideSpec(of topic: TopicDescription) -> [String] {
    typealias Name = TopicConfig.Name
    var found = (topic.config ?? [:]).filter { name, value in
      Self.version3Settings.contains(name) && config[name] == nil && value != TopicConfig.fixedValues[name]
        && Int64(value) != .max
    }
    let cleanup = topic.cleanup
    if cleanup.policy != .delete {
      if cleanupPolicy == nil { found[Name.cleanup] = cleanup.policy.rawValue }
      let times: [(CompactionTime, String, Duration?)] = [
        (.minimumLag, Name.minimumLag, cleanup.minimumLag), (.maximumLag, Name.maximumLag, cleanup.maximumLag),
        (.tombstone, Name.tombstone, cleanup.tombstoneAge),
      ]
      for case (let setting, let name, let time?) in times where compaction[setting] == nil {
        found[name] = "\(time.attoseconds / Duration.milliseconds(1).attoseconds)"
      }
    }
    return found.map { "\($0)=\($1)" }.sorted()
  }

  /// - Returns: the field of the spec that has another value for the same setting.
  private mutating func apply(_ setting: TopicConfig, named name: String) -> String? {
    func time(_ milliseconds: UInt64?) -> Duration? { milliseconds.map { .milliseconds(Int64(clamping: $0)) } }
    func set<Value: Equatable>(_ field: inout Value?, _ value: Value?, _ fieldName: String) -> String? {
      if field != nil, field != value { return fieldName }
      field = value
      return nil
    }
    switch setting {
    case .age(let age): return set(&retention.age, time(age), "retentionAge")
    case .bytes(let bytes): return set(&retention.bytes, bytes, "retentionBytes")
    case .cleanup(let compacts, let deletes):
      let policy: TopicCleanup.Policy = !compacts ? .delete : deletes ? .compactAndDelete : .compact
      return set(&cleanupPolicy, policy, "cleanupPolicy")
    case .minimumLag(let lag): compaction.updateValue(time(lag), forKey: .minimumLag)
    case .maximumLag(let lag): compaction.updateValue(time(lag), forKey: .maximumLag)
    case .tombstone(let age): compaction.updateValue(time(age), forKey: .tombstone)
    case .withoutEffect: configWithoutEffect.append(name)
    case .fixed: break
    }
    return nil
  }
}
