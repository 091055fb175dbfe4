import KafkaClient
import KafkaProtocol
import LogFormat
package import ReplicatedState

/// A topic of the source, as it is to be here.
package struct TopicDeclaration: Hashable, Sendable {
  private typealias Name = TopicConfig.Name

  /// Copied with the value that is in force at the source, because the defaults here differ.
  private static let effective: Set = [
    Name.age, Name.bytes, Name.cleanup, Name.minimumLag, Name.maximumLag, Name.tombstone, Name.largestBatch,
    Name.timestampType, Name.timestampBefore, Name.timestampAfter, Name.timestampDifference,
  ]
  /// These describe the source's brokers and storage, and not the topic.
  private static let localPrefixes = ["leader.replication.", "follower.replication.", "remote.", "local.retention."]

  package var name: String
  package var partitions: Int
  /// By Kafka's names.
  package var settings: [String: String] = [:]
  package var source: MirrorSource
  /// Settings of the topic itself that are not copied.
  package private(set) var omitted: [String] = []

  init(name: String, partitions: Int, settings found: [KafkaSetting], source: MirrorSource) {
    (self.name, self.partitions, self.source) = (name, partitions, source)
    for setting in found {
      if Self.effective.contains(setting.name) {
        settings[setting.name] = setting.value
      } else if setting.isOverride {
        // The source's schemas may stay in its registry.
        let isKept =
          TopicConfig.schemaChecks[setting.name] == nil && !Self.localPrefixes.contains { setting.name.hasPrefix($0) }
          && (try? TopicConfig(setting.name, setting.value)) != nil
        if isKept { settings[setting.name] = setting.value } else { omitted.append(setting.name) }
      }
    }
    // Since Kafka 4.2, a topic without a policy keeps everything.
    if settings[Name.cleanup]?.isEmpty == true {
      settings.merge([Name.cleanup: "delete", Name.age: TopicConfig.noLimit, Name.bytes: TopicConfig.noLimit]) { $1 }
    }
    omitted.sort()
  }
}

extension TopicID {
  /// Creates an ID from Kafka's 16 bytes.
  init(bytes: [UInt8]) {
    func number(_ half: ArraySlice<UInt8>) -> UInt64 { half.reduce(0) { $0 << 8 | UInt64($1) } }
    self.init(high: number(bytes.prefix(8)), low: number(bytes.suffix(8)))
  }
}
