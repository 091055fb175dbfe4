import KafkaProtocol
import ProgLogClient

/// The effect that new settings would have on a topic's records. A value.
struct SettingsChange {
  /// The settings that decide which records go.
  struct Rules {
    /// This is Kafka's default for `delete.retention.ms`, and the servers'.
    private static let defaultTombstoneAge = Duration.seconds(86_400)

    let retention: TopicRetention
    let cleanup: TopicCleanup
    let config: [String: String]
    /// See ``TopicDescription/ignoresUnlimitedAge``.
    var ignoresUnlimitedAge = false

    /// The time for which a topic that follows its queues keeps finished jobs.
    var finishedJobAge: Duration? { self.ignoresUnlimitedAge ? nil : self.retention.age }
    var compacts: Bool { self.cleanup.policy != .delete }
    var followsQueues: Bool { self.cleanup.policy != .compact && self.config[TopicConfig.Name.followsQueues] == "true" }
    /// Whether records go by their age or size alone.
    var expires: Bool { self.cleanup.policy != .compact && !self.followsQueues }
    var inheritsAge: Bool { self.expires && self.retention.age == nil }
    var inheritsSize: Bool { self.inheritsAge && self.retention.bytes == nil }
    var sizeLimit: UInt64 { self.expires ? self.retention.bytes ?? .max : .max }
    var tombstoneAge: Duration { self.cleanup.tombstoneAge ?? Self.defaultTombstoneAge }
  }

  /// The servers' answers. Where one is nil, the worst is assumed.
  struct Facts {
    /// The cluster's retention, in which nil means no limit.
    var cluster: TopicRetention?
    /// For each partition, the first offset within ``shorterAge(cluster:)``.
    var youngFrom: [UInt64]?
    /// For each partition, an offset that some queue has not passed.
    var unfinishedFrom: [UInt64]?
  }

  let topic: TopicDescription
  let old: Rules
  let new: Rules

  /// - Parameter topic: as it is now.
  init(of topic: TopicDescription, by options: SettingOptions) {
    let (retention, cleanup) = options.over(topic.retention, topic.cleanup)
    let config = options.kept.reduce(into: topic.config ?? [:]) { $0[$1.name] = $1.value }
    self.topic = topic
    self.old = Rules(topic)
    // The servers let -1 keep finished jobs only where an age has kept them before.
    let keptFinishedJobs = self.old.followsQueues && self.old.finishedJobAge != nil
    self.new = Rules(
      retention: retention, cleanup: cleanup, config: config,
      ignoresUnlimitedAge: retention.age?.isUnlimited == true && !keptFinishedJobs)
  }

  /// Returns the age that will apply, if it may remove what the present settings keep.
  func shorterAge(cluster: TopicRetention?) -> Duration? {
    if self.new.followsQueues { return self.new.finishedJobAge }
    guard self.new.expires, let age = self.new.retention.age ?? cluster?.age, age.wholeMilliseconds < .max
    else { return nil }
    // Another voter may keep records for longer than `cluster` says, so only the topic's own age is compared.
    guard self.old.expires, let present = self.old.retention.age else {
      return self.old.inheritsAge && self.new.inheritsAge ? nil : age
    }
    return age < present ? age : nil
  }

  /// Returns a sentence for each way in which records would go that stay now.
  func losses(given facts: Facts) -> [String] {
    let limits =
      self.new.followsQueues
      ? [self.lossOfJobs(facts)] : [self.lossByAge(facts), self.lossBySize, self.lossByCluster(facts.cluster)]
    return (limits + [self.lossByCompaction]).compactMap(\.self)
  }

  private func lossOfJobs(_ facts: Facts) -> String? {
    guard !self.old.followsQueues || self.new.finishedJobAge ?? .zero < self.old.finishedJobAge ?? .zero
    else { return nil }
    return self.sentence(
      self.records(before: facts.unfinishedFrom, facts.youngFrom), "will be deleted as finished by its queues")
  }

  private func lossByAge(_ facts: Facts) -> String? {
    guard let age = self.shorterAge(cluster: facts.cluster) else { return nil }
    let limit = (self.new.inheritsAge ? "the cluster's " : "") + DurationText.text(age)
    return self.sentence(
      self.records(before: facts.youngFrom), "are older than \(limit) and will be deleted",
      isExact: facts.youngFrom != nil && !self.old.compacts && !self.new.inheritsAge)
  }

  /// Records differ in size, so only the newest of a partition is certain to stay.
  private var lossBySize: String? {
    let limit = self.new.sizeLimit
    guard limit < self.old.sizeLimit else { return nil }
    let large = self.topic.partitions.filter { $0.appendedBytes > limit }
    let likely = large.reduce(0) { $0 + Self.records(of: $1, beyond: limit) }
    return self.sentence(
      large.reduce(0) { $0 + $1.offsets.dropLast(limit > 0 ? 1 : 0).count },
      "exceed \(ByteCount.text(limit)) per partition and will be deleted (about \(likely) if all have the same size)")
  }

  private func lossByCluster(_ cluster: TopicRetention?) -> String? {
    let beginsSharing = self.new.inheritsSize && !self.old.inheritsSize
    guard let cluster else {
      guard beginsSharing || (self.new.inheritsAge && !self.old.inheritsAge) else { return nil }
      return self.sentence(self.records(), "will be deleted by the cluster's retention, if it has one")
    }
    guard beginsSharing, let bytes = cluster.bytes else { return nil }
    return self.sentence(self.records(), "will be deleted by the cluster's limit of \(ByteCount.text(bytes))")
  }

  private var lossByCompaction: String? {
    guard self.new.compacts else { return nil }
    if !self.old.compacts || self.new.cleanup.minimumLag ?? .zero < self.old.cleanup.minimumLag ?? .zero {
      return self.sentence(self.records(), "will be deleted by compaction, which keeps the newest of each key")
    }
    guard self.new.tombstoneAge < self.old.tombstoneAge else { return nil }
    return self.sentence(self.records(), "are tombstones and will be deleted sooner")
  }

  private func sentence(_ count: Int, _ predicate: String, isExact: Bool = false) -> String? {
    guard count > 0 else { return nil }
    let all = self.topic.recordCount.counting("record")
    return "\(isExact ? "" : "up to ")\(count) of the \(all) of topic \(self.topic.name) \(predicate)"
  }

  /// Counts the records before all bounds that are known. A bound has an offset for each partition.
  private func records(before bounds: [UInt64]?...) -> Int {
    self.topic.partitions.enumerated().map { number, partition in
      partition.offsets.clamped(to: 0..<(bounds.compactMap { $0?[number] }.min() ?? .max)).count
    }.reduce(0, +)
  }

  /// By the average size of all records that were appended.
  private static func records(of partition: TopicDescription.Partition, beyond bytes: UInt64) -> Int {
    let kept = Double(partition.offsets.upperBound) * Double(bytes) / Double(partition.appendedBytes)
    return max(0, partition.offsets.count - Int(kept.rounded(.up)))
  }

  /// A sentence for each setting that the topic has, and that its cleanup policy does not use.
  static func unusedSettings(of topic: TopicDescription) -> [String] {
    let flags: [(name: String, isSet: Bool)] =
      switch topic.cleanup.policy {
      case .compactAndDelete: []
      case .compact: [("retention-age", topic.retention.age != nil), ("retention-bytes", topic.retention.bytes != nil)]
      case .delete:
        [
          ("min-compaction-lag", topic.cleanup.minimumLag != nil),
          ("max-compaction-lag", topic.cleanup.maximumLag != nil), ("tombstone-age", topic.cleanup.tombstoneAge != nil),
        ]
      }
    return flags.filter(\.isSet).map {
      "--\($0.name) has no effect, because topic \(topic.name) has --cleanup \(topic.cleanup.policy.rawValue); "
        + "use --cleanup compact,delete to apply it"
    }
  }
}

extension SettingsChange.Rules {
  init(_ topic: TopicDescription) {
    self.init(
      retention: topic.retention, cleanup: topic.cleanup, config: topic.config ?? [:],
      ignoresUnlimitedAge: topic.ignoresUnlimitedAge)
  }
}
