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

  private static let forever = UInt64(Int64.max)

  struct Refusal: Error, CustomStringConvertible { var description: String }

  /// - Parameter value: nil: as if nobody had set it.
  static func set(_ name: String, to value: String?, in settings: inout TopicSettings) throws(Refusal) {
    switch name {
    // Whoever says so counts on it, whatever the cluster keeps of other topics.
    case age where value == "-1": settings.retentionMilliseconds = forever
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

  /// -1 stands for no limit of the topic's own.
  private static func number(_ name: String, _ value: String?) throws(Refusal) -> UInt64? {
    guard let value, value != "-1" else { return nil }
    guard let number = UInt64(value), number <= Int64.max else {
      throw Refusal(description: "\(name) is \"\(value)\": write a number, or -1 for no limit")
    }
    return number
  }

  /// Everything that clients are told of a topic: name, value, and whether it is the topic's own.
  static func all(of settings: TopicSettings) -> [(name: String, value: String, isOwn: Bool)] {
    let numbers: [(String, UInt64?, String)] = [
      (age, settings.retentionMilliseconds, "-1"), (bytes, settings.retentionBytes, "-1"),
      (minimumLag, settings.minimumLagMilliseconds, "0"),
      (maximumLag, settings.maximumLagMilliseconds, "\(TopicSettings.defaultMaximumLagMilliseconds)"),
      (tombstone, settings.tombstoneMilliseconds, "\(TopicSettings.defaultTombstoneMilliseconds)"),
    ]
    let limits = numbers.map { name, value, otherwise in
      (
        name: name, value: name == age && value == forever ? otherwise : value.map(String.init) ?? otherwise,
        isOwn: value != nil
      )
    }
    let policy = (name: cleanup, value: settings.cleanup.description, isOwn: settings.cleanup != .delete)
    return (limits + [policy] + fixed.map { (name: $0.key, value: $0.value, isOwn: false) }).sorted {
      $0.name < $1.name
    }
  }
}
