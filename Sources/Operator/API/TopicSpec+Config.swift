import KafkaProtocol
import KubernetesClient
import ProgLogClient

/// `spec.config`: Kafka's settings of a topic, which the operator reads as the servers do.
extension TopicSpec {
  /// Kafka has about 40.
  static let mostSettings = 64
  /// In bytes. The longest values are lists of throttled replicas.
  private static let longestValue = 4096

  mutating func readConfig(_ reader: SpecReader) throws(InvalidSpec) {
    let config = try reader.object("config")
    let entries = reader.member("config")?.object ?? [:]
    guard entries.count <= Self.mostSettings else {
      throw reader.invalid("config", "must have at most \(Self.mostSettings) entries, but has \(entries.count)")
    }
    for name in entries.keys.sorted() {
      guard let value = config.member(name) else { continue }
      guard let text = Self.text(of: value, for: name), text.utf8.count <= Self.longestValue else {
        throw config.invalid(name, "must be a number, true, false, or a string of at most \(Self.longestValue) bytes")
      }
      let setting: TopicConfig
      do throws(TopicConfig.Refusal) { setting = try TopicConfig(name, text) } catch {
        throw reader.invalid("config", "is not valid: \(error)")
      }
      if let field = apply(setting, named: name) {
        throw config.invalid(name, "contradicts spec.\(field): remove one of the two")
      }
    }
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

  /// As a Kafka client would send it. Sizes may be quantities.
  private static func text(of value: JSONValue, for name: String) -> String? {
    if let number = value.integer { return "\(number)" }
    switch value {
    case .string(let text):
      return (name.hasSuffix(".bytes") ? SpecReader.byteCount(of: text) : nil).map { "\($0)" } ?? text
    case .number(let number): return "\(number)"
    case .bool(let flag): return "\(flag)"
    default: return nil
    }
  }
}
