import CommitLog
import KafkaProtocol
import LogFormat
package import ReplicatedState

/// A topic keeps its settings as they were written, so that tools find what they have set.
extension TopicConfigs {
  private typealias Name = TopicConfig.Name

  /// Kafka 4.3's, of the settings that ``all(of:in:)`` lacks. Its hour for timestamps in the future would refuse records that earlier
  /// releases took.
  private static let defaults = [
    "compression.gzip.level": "-1", "compression.lz4.level": "9", "compression.zstd.level": "3",
    "file.delete.delay.ms": "60000", "flush.messages": "\(Int64.max)", "flush.ms": "\(Int64.max)",
    "follower.replication.throttled.replicas": "", "index.interval.bytes": "4096",
    "leader.replication.throttled.replicas": "", "local.retention.bytes": "-2", "local.retention.ms": "-2",
    Name.timestampAfter: "\(Int64.max)", Name.timestampBefore: "\(Int64.max)", "min.cleanable.dirty.ratio": "0.5",
    "preallocate": "false", "remote.log.copy.disable": "false", "remote.log.delete.on.disable": "false",
    "segment.bytes": "1073741824", "segment.index.bytes": "10485760", "segment.jitter.ms": "0",
    "segment.ms": "604800000",
  ]

  /// As ``set(_:to:in:)``, and the topic keeps the text.
  package static func keep(_ name: String, as text: String?, in settings: inout TopicSettings) throws(Refusal) {
    if name != Name.timestampType { try set(name, to: text, in: &settings) }
    settings.written[name] = nil
    if let text { settings.written[name] = try spelling(of: name, text, in: settings) }
    let written = settings.written
    let bytes = settings.writtenBytes
    guard bytes <= TopicSettings.maximumWrittenBytes else {
      throw Refusal(
        description: "with \(name), the topic's settings have \(bytes) bytes, and at most "
          + "\(TopicSettings.maximumWrittenBytes) are kept: delete some, or write * for throttled replicas")
    }
    func bound(_ name: String) -> UInt64? {
      (written[name] ?? written[Name.timestampDifference]).flatMap { UInt64($0) }.flatMap {
        $0 == TopicSettings.unlimited ? nil : $0
      }
    }
    settings.maximumBatchBytes = written[Name.largestBatch].flatMap { UInt64($0) }
    settings.usesAppendTime = written[Name.timestampType] == "LogAppendTime"
    settings.timestampBeforeMilliseconds = bound(Name.timestampBefore)
    settings.timestampAfterMilliseconds = bound(Name.timestampAfter)
  }

  /// - Returns: nil if the setting has a field, and that gives the same text back.
  private static func spelling(of name: String, _ text: String, in settings: TopicSettings) throws(Refusal) -> String? {
    let value = elements(of: text).joined(separator: ",")
    guard hasField(name) else {
      do throws(TopicConfig.Refusal) {
        return try TopicConfig.spelling(of: name, TopicConfig.isListWithoutEffect(name) ? value : text)
      } catch { throw Refusal(description: error.description) }
    }
    let entry = Entry(name: name, value: value, source: .topic)
    return all(of: settings, in: RetentionPolicy()).contains(entry) ? nil : value
  }

  /// Whether ``TopicSettings`` has had the setting since before version 3, so that gRPC can change it too.
  private static func hasField(_ name: String) -> Bool { TopicConfig.valueType(of: name) == nil }

  /// The written settings that gRPC's older fields cannot express.
  package static func withoutFields(of settings: TopicSettings) -> [String: String] {
    settings.written.filter { !hasField($0.key) }
  }

  /// nil if nothing was written, or gRPC has changed the setting since.
  private static func written(_ name: String, in settings: TopicSettings) -> String? {
    guard let text = settings.written[name] else { return nil }
    guard hasField(name) else { return text }
    var rewritten = settings
    return (try? set(name, to: text, in: &rewritten)) != nil && rewritten == settings ? text : nil
  }

  /// Everything that clients are told of a topic.
  ///
  /// - Parameter effective: the values that follow from its fields and from the cluster.
  package static func withKept(of settings: TopicSettings, _ effective: [Entry]) -> [Entry] {
    var entries = Dictionary(uniqueKeysWithValues: defaults.map { ($0, Entry(name: $0, value: $1)) })
    for name in [Name.timestampBefore, Name.timestampAfter] {
      if let both = settings.written[Name.timestampDifference] { entries[name]?.value = both }
    }
    for entry in effective { entries[entry.name] = entry }
    for name in settings.written.keys {
      if let value = written(name, in: settings) { entries[name] = Entry(name: name, value: value, source: .topic) }
    }
    return entries.values.sorted { $0.name < $1.name }
  }

  /// Describes how the setting differs from Kafka's, or returns nil if it works as in Kafka.
  package static func documentation(of name: String, in settings: TopicSettings, highestBatchLimit: Int) -> String? {
    switch name {
    case Name.largestBatch: "Applies up to the cluster's limit of \(highestBatchLimit) bytes."
    case TopicSettings.segmentTimeName where hasEffect(name, in: settings):
      "A small compacted partition in a quiet cluster is compacted after this time. It has no other effect."
    case Name.minimumInSync: "Without effect: every write waits for a quorum of the voters."
    default: hasEffect(name, in: settings) ? nil : "Without effect: ProgLog only keeps the value."
    }
  }

  package static func hasEffect(_ name: String, in settings: TopicSettings) -> Bool {
    if name == TopicSettings.segmentTimeName { return settings.needsKeys && settings.written[name] != nil }
    return hasField(name) || TopicConfig.schemaChecks[name] != nil
      || [
        Name.largestBatch, Name.timestampType, Name.timestampBefore, Name.timestampAfter, Name.timestampDifference,
        Name.takesDeadLetters, Name.followsQueues,
      ]
      .contains(name)
  }

  // MARK: Lists

  package enum ListChange { case with, without }

  /// A setting that is a list, after elements were appended or subtracted. The order stays.
  package static func list(_ name: String, in settings: TopicSettings, _ change: ListChange, _ text: String) -> String {
    let present = elements(of: written(name, in: settings) ?? (name == Name.cleanup ? "\(settings.cleanup)" : ""))
    let named = elements(of: text)
    var excluded = Set(change == .without ? named : [])
    return (present + named).filter { excluded.insert($0).inserted }.joined(separator: ",")
  }

  private static func elements(of list: String) -> [Substring] { list.split { $0 == "," || $0.isWhitespace } }
}
