/// One of Kafka's settings of a topic with its value, as far as it means something here. The servers and the operator both read it.
///
/// Tools set many of them out of habit, and MirrorMaker copies whatever its source has. Those that do no harm when nothing comes of them are
/// checked and accepted; a value whose effect its user would miss is refused.
package enum TopicConfig: Sendable, Hashable {
  // Times are in milliseconds. nil: as if nobody had set it.
  case age(UInt64?)
  case bytes(UInt64?)
  case minimumLag(UInt64?)
  case maximumLag(UInt64?)
  case tombstone(UInt64?)
  /// At least one of the two is true.
  case cleanup(compacts: Bool, deletes: Bool)
  /// It has this value for all topics.
  case fixed
  case withoutEffect

  package enum Name {
    package static let age = "retention.ms"
    package static let bytes = "retention.bytes"
    package static let minimumLag = "min.compaction.lag.ms"
    package static let maximumLag = "max.compaction.lag.ms"
    package static let tombstone = "delete.retention.ms"
    package static let cleanup = "cleanup.policy"
    package static let largestBatch = "max.message.bytes"
    package static let takesDeadLetters = "errors.deadletterqueue.group.enable"
    package static let followsQueues = "proglog.retention.follow.queues"
    package static let timestampType = "message.timestamp.type"
    package static let timestampBefore = "message.timestamp.before.max.ms"
    package static let timestampAfter = "message.timestamp.after.max.ms"
    /// Both bounds in one, which Kafka 4 has removed.
    package static let timestampDifference = "message.timestamp.difference.max.ms"
    package static let minimumInSync = "min.insync.replicas"
  }

  package struct Refusal: Error, CustomStringConvertible { package var description: String }

  /// How clients write "no limit".
  package static let noLimit = "-1"
  /// How it is stored: a client that asks for no limit counts on it, whatever the cluster's setting or the default is.
  package static let unlimited = UInt64(Int64.max)

  /// Each has one value for all topics, and any other is refused.
  private static let constants: [String: (value: String, syntax: ConfigSyntax)] = [
    "message.timestamp.type": ("CreateTime", .oneOf(["CreateTime", "LogAppendTime"])),
    "remote.storage.enable": ("false", .flag),
  ]
  /// The rest of Kafka 4.3's, with what its predecessors took, too.
  private static let ignored: [String: ConfigSyntax] = [
    // Consumers get the same records, whoever compresses them.
    "compression.type": .oneOf(["producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"]),
    "compression.gzip.level": .oneOf(["-1"] + (1...9).map { "\($0)" }),
    "compression.lz4.level": .integer(1...17),
    "compression.zstd.level": .integer(-131_072...22),
    Name.takesDeadLetters: .flag,
    Name.followsQueues: .flag,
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

  /// The settings by which a topic checks its records against the schema registry.
  package static let schemaChecks: [String: ConfigSyntax] = [
    "confluent.key.schema.validation": .flag, "confluent.value.schema.validation": .flag,
    "confluent.key.subject.name.strategy": strategies, "confluent.value.subject.name.strategy": strategies,
    "proglog.schema.check": .oneOf(["id", "content"]), "proglog.schema.action": .oneOf(["refuse", "count"]),
  ]
  private static let strategies = ConfigSyntax.oneOf(
    ["TopicName", "RecordName", "TopicRecordName"].map { "io.confluent.kafka.serializers.subject.\($0)Strategy" })

  /// The settings that have one value for all topics, by name.
  package static var fixedValues: [String: String] { constants.mapValues(\.value) }

  /// - Parameter text: nil: as if nobody had set it.
  package init(_ name: String, _ text: String?) throws(Refusal) {
    let value = text.map { ConfigSyntax.trimmed($0) }
    switch name {
    // Kafka takes any negative size for no limit.
    case Name.bytes where (value.flatMap { Int64($0) } ?? 0) < 0: self = .bytes(Self.unlimited)
    case Name.minimumLag where value == Self.noLimit: self = .minimumLag(nil)
    case Name.age: self = .age(try Self.number(name, value))
    case Name.bytes: self = .bytes(try Self.number(name, value))
    case Name.minimumLag: self = .minimumLag(try Self.number(name, value))
    case Name.maximumLag: self = .maximumLag(try Self.number(name, value))
    case Name.tombstone: self = .tombstone(try Self.number(name, value))
    case Name.cleanup:
      let words = Self.list(value ?? "delete")
      guard !words.isEmpty, words.isSubset(of: ["compact", "delete"]) else {
        throw Refusal(description: "\(name) is \"\(value ?? "")\": write delete, compact, or both with a comma")
      }
      self = .cleanup(compacts: words.contains("compact"), deletes: words.contains("delete"))
    // Deleting succeeds for any name, as in Kafka: MirrorMaker deletes each setting that is a default at its source, which may be newer.
    default:
      if let value { try Self.check(name, value) }
      self = Self.constants[name] == nil ? .withoutEffect : .fixed
    }
  }

  /// A valid value as Kafka gives it back, of a setting that is ``fixed`` or ``withoutEffect``.
  package static func spelling(of name: String, _ value: String) throws(Refusal) -> String {
    guard let syntax = syntax(of: name) else { throw Refusal(description: "there is no setting \(name) of a topic") }
    guard let parsed = syntax.parse(value) else {
      throw Refusal(description: "\(name) is \"\(value)\": write \(syntax.advice)")
    }
    return parsed
  }

  /// nil unless the setting is ``fixed`` or ``withoutEffect``.
  package static func valueType(of name: String) -> DescribeConfigsRequest.Config.ValueType? {
    syntax(of: name)?.valueType
  }

  private static func syntax(of name: String) -> ConfigSyntax? {
    constants[name]?.syntax ?? ignored[name] ?? schemaChecks[name]
  }

  private static func check(_ name: String, _ value: String) throws(Refusal) {
    let parsed = try spelling(of: name, value)
    if let only = constants[name]?.value, parsed != only {
      throw Refusal(description: "\(name) is \(only) for all topics here, and cannot be \"\(value)\"")
    }
  }

  /// Whether values can be appended to a setting that has no effect.
  package static func isListWithoutEffect(_ name: String) -> Bool {
    if case .replicas? = ignored[name] { true } else { false }
  }

  package static func list(_ value: String) -> Set<Substring> { Set(value.split { $0 == "," || $0 == " " }) }

  private static func number(_ name: String, _ value: String?) throws(Refusal) -> UInt64? {
    guard let value else { return nil }
    if value == noLimit { return unlimited }
    guard let number = UInt64(value), number <= Int64.max else {
      throw Refusal(description: "\(name) is \"\(value)\": write a number, or -1 for no limit")
    }
    return number
  }
}
