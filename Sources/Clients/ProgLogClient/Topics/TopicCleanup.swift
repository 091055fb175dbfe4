import ProgLogAPI

/// Which records a topic may lose. A time that is `nil` has its default.
public struct TopicCleanup: Sendable, Hashable {
  /// By the names of Kafka's `cleanup.policy`.
  public enum Policy: String, Sendable, CaseIterable {
    /// Those that retention no longer keeps.
    case delete
    /// Those whose key has a newer record. Every record needs a key, and retention does not apply.
    case compact
    /// Both.
    case compactAndDelete = "compact,delete"
  }

  /// Whether records go by their age and size, by their keys, or both.
  public var policy: Policy
  /// Compaction leaves younger records alone. Default: none.
  public var minimumLag: Duration?
  /// Records that have waited this long are compacted, however little it frees. Default: 7 days.
  public var maximumLag: Duration?
  /// How long a record without a value stays after the older ones of its key are gone. Default: 1 day.
  public var tombstoneAge: Duration?

  /// Creates a setting with the default times.
  public init(policy: Policy = .delete) {
    self.policy = policy
  }
}

extension TopicCleanup {
  init(_ message: Proglog_Admin_V1_TopicCleanup) {
    func time(_ milliseconds: UInt64, if isSet: Bool) -> Duration? {
      isSet ? .milliseconds(Int64(clamping: milliseconds)) : nil
    }
    self.init(
      policy: message.policy == .compact ? .compact : message.policy == .compactAndDelete ? .compactAndDelete : .delete)
    self.minimumLag = time(message.minimumLagMilliseconds, if: message.hasMinimumLagMilliseconds)
    self.maximumLag = time(message.maximumLagMilliseconds, if: message.hasMaximumLagMilliseconds)
    self.tombstoneAge = time(message.tombstoneMilliseconds, if: message.hasTombstoneMilliseconds)
  }

  var message: Proglog_Admin_V1_TopicCleanup {
    var message = Proglog_Admin_V1_TopicCleanup()
    message.policy = self.policy == .compact ? .compact : self.policy == .compactAndDelete ? .compactAndDelete : .delete
    if let time = self.minimumLag { message.minimumLagMilliseconds = UInt64(clamping: time.wholeMilliseconds) }
    if let time = self.maximumLag { message.maximumLagMilliseconds = UInt64(clamping: time.wholeMilliseconds) }
    if let time = self.tombstoneAge { message.tombstoneMilliseconds = UInt64(clamping: time.wholeMilliseconds) }
    return message
  }
}

extension Duration {
  /// Exact, also for the largest number, by which Kafka's tools say "never".
  package var wholeMilliseconds: Int64 { Int64(clamping: self.attoseconds / 1_000_000_000_000_000) }
}
