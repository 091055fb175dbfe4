import ProgLogAPI

/// A queue, as the leader describes it. It leaves out the topics that the client may not see.
public struct QueueDescription: Sendable, Hashable {
  /// The numbers of records in each state.
  public struct Counts: Sendable, Hashable {
    /// The sum of ``waiting``, ``locked``, ``inBackoff`` and ``retired``, which Kafka calls the lag.
    public let unfinished: UInt64
    /// The records that wait for a worker, for the queue's delay, or for an earlier record of their key.
    public let waiting: UInt64
    /// The records that workers hold.
    public let locked: UInt64
    /// The records that wait for a retry.
    public let inBackoff: UInt64
    /// The records that have failed for good, and whose dead letters are not written yet.
    public let retired: UInt64
    /// The records that workers have accepted.
    public let accepted: UInt64
    /// The records that became dead letters.
    public let deadLetters: UInt64
    /// The records that failed for good while the queue had no dead-letter topic, or that a reset has discarded.
    public let dropped: UInt64
    /// The records that were deleted before they were finished.
    public let expired: UInt64
  }

  /// The queue's progress in one partition.
  public struct Partition: Sendable, Hashable {
    /// The topic's name.
    public let topic: String
    /// The partition, from 0.
    public let partition: Int
    /// The first unfinished offset.
    public let startOffset: UInt64
    /// The offset that the partition's next record will get.
    public let endOffset: UInt64
    /// The partition's records by state.
    public let counts: Counts
    /// The age of the oldest unfinished record. `nil`: there is none, or the leader has not looked it up yet.
    public let oldestAge: Duration?
    /// The reason why records are not delivered or dead letters are not written, with the remedy.
    public let problem: String?
  }

  /// The queue's name, which is the `group.id` of Kafka's clients.
  public let name: String
  /// The topics, in the order of their names.
  public let topics: [String]
  /// The sums over all partitions.
  public let counts: Counts
  /// The greatest age in any partition.
  public let oldestAge: Duration?
  /// The problem of the first partition that is blocked.
  public let problem: String?
  /// The number of Kafka's share consumers. Other workers are not members.
  public let memberCount: Int
  /// The settings that were set, by name. The others have their defaults.
  public let settings: [String: String]
  /// The partitions by topic and number. In a list of queues, this is empty.
  public let partitions: [Partition]

  static let pausedSetting = "proglog.paused"

  /// Whether the queue delivers nothing until it is resumed. It is false if the client may not see the settings.
  public var isPaused: Bool { self.settings[Self.pausedSetting] == "true" }

  init(_ queue: Proglog_Admin_V1_Queue) {
    self.name = queue.name
    self.topics = queue.topics
    self.counts = Counts(queue.counts)
    self.oldestAge = queue.hasOldestAgeMilliseconds ? .milliseconds(queue.oldestAgeMilliseconds) : nil
    self.problem = queue.problem.isEmpty ? nil : queue.problem
    self.memberCount = Int(queue.memberCount)
    self.settings = Dictionary(queue.settings.filter(\.isSet).map { ($0.name, $0.value) }) { $1 }
    self.partitions = queue.partitions.map { Partition($0) }
  }
}

extension QueueDescription.Counts {
  fileprivate init(_ counts: Proglog_Admin_V1_QueueCounts) {
    self.init(
      unfinished: counts.unfinished, waiting: counts.waiting, locked: counts.locked, inBackoff: counts.inBackoff,
      retired: counts.retired, accepted: counts.accepted, deadLetters: counts.deadLetters, dropped: counts.dropped,
      expired: counts.expired)
  }
}

extension QueueDescription.Partition {
  fileprivate init(_ part: Proglog_Admin_V1_Queue.Partition) {
    self.init(
      topic: part.topic, partition: Int(part.partition), startOffset: part.startOffset, endOffset: part.endOffset,
      counts: QueueDescription.Counts(part.counts),
      oldestAge: part.hasOldestAgeMilliseconds ? .milliseconds(part.oldestAgeMilliseconds) : nil,
      problem: part.problem.isEmpty ? nil : part.problem)
  }
}
