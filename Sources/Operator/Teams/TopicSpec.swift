import KubernetesClient
@_spi(Topics) import ProgLogClient

/// `spec` of a ProgLogTopic, with its defaults filled in.
struct TopicSpec: Sendable, Hashable {
  /// The topic's name in the log.
  var topic: String
  var partitions = 1
  var retention = TopicRetention()
  /// Nil: as the topic has it.
  var cleanupPolicy: TopicCleanup.Policy?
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
    let age = try reader.string(
      "retentionAge", longest: 16, allowed: "a number up to 1000000 followed by ms, s, m, h or d, such as 168h",
      where: Syntax.isLogdDuration)
    retention.age = age.flatMap(Syntax.logdDuration)
    retention.bytes = try reader.integer("retentionBytes", in: 1...(1 << 50)).map { UInt64($0) }
    cleanupPolicy = try reader.choice("cleanupPolicy")
    whenDeleted = try reader.choice("whenDeleted") ?? whenDeleted
    adopts = try reader.bool("adopt") ?? adopts
  }
}

/// The resource that a topic belongs to, as the topic itself remembers it: no resource needs a finalizer, and what becomes of the topic is known
/// when the resource is gone.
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
