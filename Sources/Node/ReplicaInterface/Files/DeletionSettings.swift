package import CommitLog

/// The settings by which a node deletes data. Where voters differ, the value that keeps the most holds.
package struct DeletionSettings: Hashable, Sendable {
  /// Kafka's default for `offsets.retention.minutes`.
  package static let defaultOffsetsRetention = Duration.seconds(7 * 86_400)

  package var retention: RetentionPolicy
  /// It is zero without an archive.
  package var archiveRetention: Duration
  package var undeleteWindow: Duration
  package var offsetsRetention: Duration

  package init(
    retention: RetentionPolicy, archiveRetention: Duration = .zero, undeleteWindow: Duration = .zero,
    offsetsRetention: Duration = defaultOffsetsRetention
  ) {
    self.retention = retention
    self.archiveRetention = archiveRetention
    self.undeleteWindow = undeleteWindow
    self.offsetsRetention = offsetsRetention
  }

  package func safest(with other: DeletionSettings) -> DeletionSettings {
    func larger<Limit: Comparable>(_ left: Limit?, _ right: Limit?) -> Limit? {
      left.flatMap { left in right.map { max(left, $0) } }
    }
    let policy = RetentionPolicy(
      maximumBytes: larger(retention.maximumBytes, other.retention.maximumBytes),
      maximumAge: larger(retention.maximumAge, other.retention.maximumAge))
    return DeletionSettings(
      retention: policy, archiveRetention: max(archiveRetention, other.archiveRetention),
      undeleteWindow: max(undeleteWindow, other.undeleteWindow),
      offsetsRetention: max(offsetsRetention, other.offsetsRetention))
  }
}
