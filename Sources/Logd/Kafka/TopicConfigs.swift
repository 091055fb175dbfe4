import CommitLog

/// Kafka's settings of topics, as far as they mean something here. A value.
///
/// Tools set many of them out of habit, and MirrorMaker copies whatever its source has. Those that do no harm when nothing comes of them are
/// checked and accepted; a value whose effect its user would miss is refused.
enum TopicConfigs {
  private static let age = "retention.ms"
  private static let bytes = "retention.bytes"
  private static let minimumLag = "min.compaction.lag.ms"
  private static let maximumLag = "max.compaction.lag.ms"
  private static let tombstone = "delete.retention.ms"
  static let cleanup = "cleanup.policy"
  /// Each has one value for all topics, and any other is refused.
  private static let fixed: [String: (value: String, syntax: ConfigSyntax)] = [
    "message.timestamp.type": ("CreateTime", .oneOf(["CreateTime", "LogAppendTime"])),
    "remote.storage.enable": ("false", .flag),
  ]
  /// The rest of Kafka 4.3's, with what its predecessors took, too. Nothing keeps their values.
  private static let withoutEffect: [String: ConfigSyntax] = [
    // Consumers get the same records, whoever compresses them.
    "compression.type": .oneOf(["producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"]),
    "compression.gzip.level": .oneOf(["-1"] + (1...9).map { "\($0)" }),
    "compression.lz4.level": .integer(1...17),
    "compression.zstd.level": .integer(-131_072...22),
    "file.delete.delay.ms": .long(from: 0),
    "flush.messages": .long(from: 0),
    "flush.ms": .long(from: 0),
    "follower.replication.throttled.replicas": .replicas,
    "index.interval.bytes": .int(from: 0),
    "internal.segment.bytes": .int(from: 0),
    "leader.replication.throttled.replicas": .replicas,
    "local.retention.bytes": .long(from: -2),
    "local.retention.ms": .long(from: -2),
    "max.message.bytes": .int(from: 0),
    "message.downconversion.enable": .flag,
    "message.format.version": .text,
    "message.timestamp.after.max.ms": .long(from: 0),
    "message.timestamp.before.max.ms": .long(from: 0),
    "message.timestamp.difference.max.ms": .long(from: 0),
    "min.cleanable.dirty.ratio": .ratio,
    "min.insync.replicas": .int(from: 1),
    "preallocate": .flag,
    "remote.log.copy.disable": .flag,
    "remote.log.delete.on.disable": .flag,
    "segment.bytes": .int(from: 14),
    "segment.index.bytes": .int(from: 0),
    "segment.jitter.ms": .long(from: 0),
    "segment.ms": .long(from: 1),
    "unclean.leader.election.enable": .flag,
  ]
  /// What holds for all topics, whatever was accepted.
  private static let inForce = ["compression.type": "producer", "unclean.leader.election.enable": "false"]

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
  static func set(_ name: String, to text: String?, in settings: inout TopicSettings) throws(Refusal) {
    let value = text.map { ConfigSyntax.trimmed($0) }
    switch name {
    // Kafka takes any negative size for no limit.
    case bytes where (value.flatMap { Int64($0) } ?? 0) < 0: settings.retentionBytes = TopicSettings.unlimited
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
    // Deleting succeeds for any name, as in Kafka: MirrorMaker deletes each setting that is a default at its source, which may be newer.
    default: if let value { try check(name, value) }
    }
  }

  private static func check(_ name: String, _ value: String) throws(Refusal) {
    guard let syntax = fixed[name]?.syntax ?? withoutEffect[name] else {
      throw Refusal(description: "there is no setting \(name) of a topic")
    }
    guard let parsed = syntax.parse(value) else {
      throw Refusal(description: "\(name) is \"\(value)\": write \(syntax.advice)")
    }
    if let only = fixed[name]?.value, parsed != only {
      throw Refusal(description: "\(name) is \(only) for all topics here, and cannot be \"\(value)\"")
    }
  }

  /// Whether values can be appended to a setting that has no effect.
  static func isListWithoutEffect(_ name: String) -> Bool {
    if case .replicas? = withoutEffect[name] { true } else { false }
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
    let common = fixed.map { Entry(name: $0.key, value: $0.value.value) } + inForce.map { Entry(name: $0, value: $1) }
    return (entries + common).sorted { $0.name < $1.name }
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
