import ProgLogClient

/// The effect that new settings would have on a topic's records. A value.
struct SettingsChange {
  private let topic: TopicDescription
  private let retention: TopicRetention
  private let policy: TopicCleanup.Policy

  /// - Parameter topic: as it is now.
  init(of topic: TopicDescription, to retention: TopicRetention, _ policy: TopicCleanup.Policy) {
    (self.topic, self.retention, self.policy) = (topic, retention, policy)
  }

  /// Retention did not apply until now, so every limit is new.
  private var beginsDeleting: Bool { self.topic.cleanup.policy == .compact && self.policy != .compact }

  /// The age, if it may remove what the present settings keep.
  var shorterAge: Duration? { self.tighter(\.age) }

  private func tighter<Limit: Comparable>(_ limit: KeyPath<TopicRetention, Limit?>) -> Limit? {
    guard self.policy != .compact, let new = self.retention[keyPath: limit] else { return nil }
    guard !self.beginsDeleting, let old = self.topic.retention[keyPath: limit] else { return new }
    return new < old ? new : nil
  }

  /// Whether a setting of the cluster applies that did not before.
  private var beginsToInherit: Bool {
    guard self.policy != .compact, self.retention.age == nil else { return false }
    let old = self.topic.retention
    return self.beginsDeleting || old.age != nil || (old.bytes != nil && self.retention.bytes == nil)
  }

  /// A sentence for each way in which records would go that stay now.
  ///
  /// - Parameter youngFrom: for each partition, the first offset within ``shorterAge``; nil: that is not known.
  func losses(youngFrom: [UInt64]?) -> [String] {
    let all = self.topic.recordCount
    guard all > 0 else { return [] }
    let share = "of the \(all.counting("record")) of topic \(self.topic.name)"
    var losses: [String] = []
    if let age = self.shorterAge {
      if let youngFrom {
        let old = zip(self.topic.partitions, youngFrom).map { $0.offsets.clamped(to: 0..<$1).count }.reduce(0, +)
        if old > 0 { losses.append("\(old) \(share) are older than \(DurationText.text(age)) and will be deleted") }
      } else {
        losses.append("those \(share) that are older than \(DurationText.text(age)) will be deleted")
      }
    }
    if let bytes = self.tighter(\.bytes) {
      let surplus = self.topic.partitions.reduce(0) { $0 + Self.records(of: $1, beyond: bytes) }
      if surplus > 0 {
        losses.append("about \(surplus) \(share) exceed \(ByteCount.text(bytes)) per partition and will be deleted")
      }
    }
    if self.beginsToInherit { losses.append("the cluster's retention, if it has one, may delete any \(share)") }
    if self.topic.cleanup.policy == .delete, self.policy != .delete {
      losses.append("compaction will delete those \(share) whose key has a newer record")
    }
    return losses
  }

  /// By the average size of all records that were appended.
  private static func records(of partition: TopicDescription.Partition, beyond bytes: UInt64) -> Int {
    guard partition.appendedBytes > bytes else { return 0 }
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
