import KubernetesClient
import ProgLogClient

/// `spec` of a ProgLogTopic, with its defaults filled in.
struct TopicSpec: Sendable, Hashable {
  /// The topic's name in the log.
  var topic: String
  var partitions = 1
  var retention = TopicRetention()
  /// Nil: as the topic has it.
  var cleanupPolicy: TopicCleanup.Policy?
  /// The times of compaction that `spec.config` names; the others stay as the topic has them.
  var compaction: [CompactionTime: Duration?] = [:]
  /// The settings of `spec.config` that need cluster version 3, as the servers spell their values.
  var config: [String: String] = [:]
  /// The names in `spec.config` that the servers do not apply, in order.
  var configWithoutEffect: [String] = []
  var whenDeleted = ProgLogSpec.Retention.retain
  /// Whether it may take over a topic that somebody else made.
  var adopts = false

  init(of resource: KubernetesObject) throws(InvalidSpec) {
    let reader = try SpecReader(resource.content["spec"], at: "spec")
    let name = try reader.string(
      "topic", longest: Syntax.longestTopicName, allowed: "1 to 249 letters, digits or -_.", where: Syntax.isTopicName)
    topic = name ?? resource.name
    // As many as the cluster allows (`TopicTable.maximumPartitionsOfTopic`).
    partitions = Int(try reader.integer("partitions", in: 1...10_000) ?? Int64(partitions))
    let age = try reader.durationText("retentionAge", allowed: "a duration, such as 7d or 1h30m")
    retention.age = age.flatMap(Syntax.duration)
    retention.bytes = try reader.byteCount("retentionBytes", in: 1...(1 << 50)).map { UInt64($0) }
    cleanupPolicy = try reader.choice("cleanupPolicy")
    whenDeleted = try reader.choice("whenDeleted") ?? whenDeleted
    adopts = try reader.bool("adopt") ?? adopts
    try readConfig(reader)
  }

  /// Returns a topic's cleanup settings with the spec applied to them.
  func cleanup(from present: TopicCleanup = TopicCleanup()) -> TopicCleanup {
    var cleanup = present
    cleanup.policy = cleanupPolicy ?? present.policy
    for (setting, time) in compaction {
      switch setting {
      case .minimumLag: cleanup.minimumLag = time
      case .maximumLag: cleanup.maximumLag = time
      case .tombstone: cleanup.tombstoneAge = time
      }
    }
    return cleanup
  }

  enum CompactionTime { case minimumLag, maximumLag, tombstone }
}

/// The resource that a topic belongs to, as the topic itself remembers it: no resource needs a finalizer, and what becomes of the topic is known
/// when the resource is gone.
///
/// The text does not name the log, and cannot: earlier operators refuse a topic with any other text. `TopicPlan` checks the owners of a log
/// that began with another one's topics instead.
struct TopicOwner: Sendable, Hashable {
  var resource: ObjectKey
  var whenDeleted: ProgLogSpec.Retention

  private static let kind = "\(ResourceType.progLogTopic.kind) "
  private static let policy = ", whenDeleted: "

  var text: String { "\(Self.kind)\(resource)\(Self.policy)\(whenDeleted.rawValue)" }

  init(_ resource: ObjectKey, whenDeleted: ProgLogSpec.Retention) {
    self.resource = resource
    self.whenDeleted = whenDeleted
  }

  /// Nil: it is somebody else's.
  init?(_ text: String) {
    guard text.hasPrefix(Self.kind), let end = text.firstRange(of: Self.policy),
      let whenDeleted = ProgLogSpec.Retention(rawValue: String(text[end.upperBound...]))
    else { return nil }
    let names = text[..<end.lowerBound].dropFirst(Self.kind.count).split(
      separator: "/", omittingEmptySubsequences: false)
    guard names.count == 2 else { return nil }
    self.init(ObjectKey(namespace: String(names[0]), name: String(names[1])), whenDeleted: whenDeleted)
  }
}
