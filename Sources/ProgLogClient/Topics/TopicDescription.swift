import ProgLogAPI

/// A topic, as a server of the cluster describes it.
public struct TopicDescription: Sendable, Hashable {
  /// What a partition has.
  public struct Partition: Sendable, Hashable {
    /// The offsets that can be read, from the oldest record up to, but not including, the next one to be written.
    public let offsets: Range<UInt64>
    /// The size of all records that were ever written to it, as they are stored.
    public let appendedBytes: UInt64

    /// Creates a partition from its parts.
    public init(offsets: Range<UInt64>, appendedBytes: UInt64) {
      self.offsets = offsets
      self.appendedBytes = appendedBytes
    }
  }

  /// Its name.
  public let name: String
  /// 32 hexadecimal digits. A topic that is created later under the same name has another ID.
  public let id: String
  /// In order: the first one is partition 0.
  public let partitions: [Partition]
  /// What it keeps.
  public let retention: TopicRetention
  /// Which records it may lose.
  public let cleanup: TopicCleanup
  /// Who looks after it, in words of its own: a program that would undo what others change. `nil`: nobody in particular.
  public let owner: String?

  /// Creates a description from its parts.
  public init(
    name: String, id: String, partitions: [Partition], retention: TopicRetention,
    cleanup: TopicCleanup = TopicCleanup(), owner: String? = nil
  ) {
    self.name = name
    self.id = id
    self.partitions = partitions
    self.retention = retention
    self.cleanup = cleanup
    self.owner = owner
  }
}

/// How much a topic keeps. What is `nil` is as the cluster is set.
public struct TopicRetention: Sendable, Hashable {
  /// How long records are kept, in whole milliseconds.
  public var age: Duration?
  /// How many bytes each partition keeps.
  public var bytes: UInt64?

  /// Creates a setting from its parts.
  public init(age: Duration? = nil, bytes: UInt64? = nil) {
    self.age = age
    self.bytes = bytes
  }
}

extension TopicDescription {
  /// - Throws: ``ProgLogError/protocolViolation(_:)``.
  init(_ topic: Proglog_Admin_V1_Topic) throws(ProgLogError) {
    var partitions: [Partition] = []
    for partition in topic.partitions {
      guard partition.partition == UInt32(partitions.count), partition.startOffset <= partition.endOffset else {
        throw .protocolViolation(
          "it described topic \(topic.name) with partition \(partition.partition) at index \(partitions.count), from "
            + "offset \(partition.startOffset) to \(partition.endOffset)")
      }
      partitions.append(
        Partition(offsets: partition.startOffset..<partition.endOffset, appendedBytes: partition.appendedBytes))
    }
    self.init(
      name: topic.name, id: topic.id, partitions: partitions, retention: TopicRetention(topic.settings),
      cleanup: TopicCleanup(topic.cleanup),
      owner: topic.owner.isEmpty ? nil : topic.owner)
  }
}

extension TopicRetention {
  init(_ settings: Proglog_Admin_V1_TopicSettings) {
    self.init(
      age: settings.hasRetentionMilliseconds
        ? .milliseconds(Int64(clamping: settings.retentionMilliseconds)) : nil,
      bytes: settings.hasRetentionBytes ? settings.retentionBytes : nil)
  }

  var message: Proglog_Admin_V1_TopicSettings {
    var settings = Proglog_Admin_V1_TopicSettings()
    if let age = self.age { settings.retentionMilliseconds = UInt64(clamping: age.wholeMilliseconds) }
    if let bytes = self.bytes { settings.retentionBytes = bytes }
    return settings
  }
}
