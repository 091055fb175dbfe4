import CommitLog

/// Kafka's settings of topics, as far as they mean something here. A value.
///
/// Tools set many of them out of habit. Those that do no harm when nothing comes of them are taken; what their user would miss is refused.
enum TopicConfigs {
  private static let age = "retention.ms"
  private static let bytes = "retention.bytes"
  private static let minimumLag = "min.compaction.lag.ms"
  private static let maximumLag = "max.compaction.lag.ms"
  private static let tombstone = "delete.retention.ms"
  static let cleanup = "cleanup.policy"
  /// Each has one value that says what is so anyway.
  private static let fixed = [
    "compression.type": "producer", "message.timestamp.type": "CreateTime",
  ]
  /// How Kafka's brokers keep their files and replicas.
  private static let ignored: Set<String> = [
    "file.delete.delay.ms", "flush.messages", "flush.ms",
    "follower.replication.throttled.replicas",
    "index.interval.bytes", "leader.replication.throttled.replicas", "max.message.bytes",
    "message.downconversion.enable", "message.format.version", "message.timestamp.after.max.ms",
    "message.timestamp.before.max.ms", "message.timestamp.difference.max.ms", "min.cleanable.dirty.ratio",
    "min.insync.replicas", "preallocate", "segment.bytes", "segment.index.bytes",
    "segment.jitter.ms", "segment.ms", "unclean.leader.election.enable",
  ]

  private static let noLimit = "-1"

  /// A setting as clients are told of it.
  struct Entry: Hashable {
    enum Source { case topic, cluster, byDefault }

    var name: String
    var value: String
    var source = Source.byDefault
  }

  struct Refusal: Error, CustomStringConvertible { var description: String }

  /// - Parameter value: nil: as if nobody had set it.
  static func set(_ name: String, to value: String?, in settings: inout TopicSettings) throws(Refusal) {
    switch name {
    case minimumLag where value == noLimit: settings.minimumLagMilliseconds = nil
    case age: settings.retentionMilliseconds = try number(name, value)
    case bytes: settings.retentionBytes = try number(name, value)
    case minimumLag: settings.minimumLagMilliseconds = try number(name, value)
    case maximumLag: settings.maximumLagMilliseconds = try number(name, value)
    case tombstone: settings.tombstoneMilliseconds = try number(name, value)
    case cleanup:
      guard
        let policy = TopicSettings.Cleanup.allCases.first(where: { list($0.description) == list(value ?? "delete") })
      else {
        throw Refusal(description: "\(name) is \"\(value ?? "")\": write delete, compact, or both with a comma")
      }
      settings.cleanup = policy
    // Consumers get the same records, whoever compresses them.
    case "compression.type" where ["uncompressed", "gzip", "snappy", "lz4", "zstd"].contains(value): return
    case _ where ignored.contains(name): return
    default:
      guard let only = fixed[name] else { throw Refusal(description: "there is no setting \(name) of a topic") }
      guard value == nil || value == only else {
        throw Refusal(description: "\(name) is \(only) for all topics here, and cannot be \"\(value ?? "")\"")
      }
    }
  }

  static func list(_ value: String) -> Set<Substring> { Set(value.split { $0 == "," || $0 == " " }) }

  /// -1 is stored: a client that asks for no limit counts on it, whatever the cluster's setting or the default is.
  private static func number(_ name: String, _ value: String?) throws(Refusal) -> UInt64? {
    guard let value else { return nil }
    if value == noLimit { return TopicSettings.unlimited }
    guard let number = UInt64(value), number <= Int64.max else {
      throw Refusal(description: "\(name) is \"\(value)\": write a number, or -1 for no limit")
    }
    return number
  }

  /// Everything that clients are told of a topic. Where it has no retention of its own, that is the cluster's if it applies.
  static func all(of settings: TopicSettings, in cluster: RetentionPolicy) -> [Entry] {
    func retention(_ name: String, own: UInt64?, inherited: UInt64?) -> Entry {
      guard let own else { return entry(name, inherited: inherited) }
      return Entry(name: name, value: own == TopicSettings.unlimited ? noLimit : "\(own)", source: .topic)
    }
    func time(_ name: String, own: UInt64?, otherwise: UInt64) -> Entry {
      Entry(name: name, value: "\(own ?? otherwise)", source: own == nil ? .byDefault : .topic)
    }
    let entries = [
      retention(
        age, own: settings.retentionMilliseconds, inherited: settings.cleanup == .compact ? nil : cluster.milliseconds),
      retention(bytes, own: settings.retentionBytes, inherited: settings.followsCluster ? cluster.maximumBytes : nil),
      time(minimumLag, own: settings.minimumLagMilliseconds, otherwise: 0),
      time(maximumLag, own: settings.maximumLagMilliseconds, otherwise: TopicSettings.defaultMaximumLagMilliseconds),
      time(tombstone, own: settings.tombstoneMilliseconds, otherwise: TopicSettings.defaultTombstoneMilliseconds),
      Entry(
        name: cleanup, value: settings.cleanup.description, source: settings.cleanup == .delete ? .byDefault : .topic),
    ]
    return (entries + fixed.map { Entry(name: $0.key, value: $0.value) }).sorted { $0.name < $1.name }
  }

  /// The cluster's retention, by the names that it has on Kafka's brokers.
  static func all(of cluster: RetentionPolicy) -> [Entry] {
    [entry("log.\(bytes)", inherited: cluster.maximumBytes), entry("log.\(age)", inherited: cluster.milliseconds)]
  }

  private static func entry(_ name: String, inherited: UInt64?) -> Entry {
    inherited.map { Entry(name: name, value: "\($0)", source: .cluster) } ?? Entry(name: name, value: noLimit)
  }
}

extension RetentionPolicy {
  fileprivate var milliseconds: UInt64? { maximumAge.map { UInt64(($0 / .milliseconds(1)).rounded()) } }
}
