import ProgLogAPI

/// A topic, as a server of the cluster describes it.
public struct TopicDescription: Sendable, Hashable {
  /// The offsets and sizes of a partition.
  public struct Partition: Sendable, Hashable {
    /// The offsets that can be read, from the oldest record up to, but not including, the next one to be written.
    public let offsets: Range<UInt64>
    /// The size of all records that were ever written to it, as they are stored. 0 for the topic `log`.
    public let appendedBytes: UInt64
    /// The disk space that its records take on the server that answered. `nil`: not asked for, or the server does not
    /// say.
    public let keptBytes: UInt64?

    /// Creates a partition from its parts.
    public init(offsets: Range<UInt64>, appendedBytes: UInt64, keptBytes: UInt64? = nil) {
      self.offsets = offsets
      self.appendedBytes = appendedBytes
      self.keptBytes = keptBytes
    }
  }

  /// The records and bytes that clients of all protocols have written and read through one server since it started.
  ///
  /// Only the leader takes writes, and any server serves reads, so the cluster's figures are the sums over all servers.
  /// A compressed batch counts with its compressed size.
  public struct Traffic: Sendable, Hashable {
    /// The records that were committed while the server led.
    public let recordsIn: UInt64
    /// Their size.
    public let bytesIn: UInt64
    /// The records that the server sent to consumers.
    public let recordsOut: UInt64
    /// Their size.
    public let bytesOut: UInt64

    /// Creates the figures from their parts.
    public init(recordsIn: UInt64, bytesIn: UInt64, recordsOut: UInt64, bytesOut: UInt64) {
      self.recordsIn = recordsIn
      self.bytesIn = bytesIn
      self.recordsOut = recordsOut
      self.bytesOut = bytesOut
    }
  }

  /// Its name.
  public let name: String
  /// 32 hexadecimal digits. A topic that is created later under the same name has another ID.
  public let id: String
  /// In order: the first one is partition 0.
  public let partitions: [Partition]
  /// The limits on the records that it keeps.
  public let retention: TopicRetention
  /// Which records it may lose.
  public let cleanup: TopicCleanup
  /// Who looks after it, in words of its own: a program that would undo what others change. `nil`: nobody in particular.
  public let owner: String?
  /// The topic's traffic on the server that answered. `nil`: not asked for, or the server does not say.
  public let traffic: Traffic?
  /// Kafka's settings that ``retention`` and ``cleanup`` cannot express, as they were written. `nil`: the server does not say.
  package var config: [String: String]?
  /// The mirror that alone may write to it.
  package var mirror: String?
  /// Whether its queues delete finished jobs although ``retention`` has an unlimited age.
  package var ignoresUnlimitedAge = false

  /// The disk space that all its partitions take on one server. `nil`: not asked for, or the server does not say.
  public var keptBytes: UInt64? {
    let known = self.partitions.compactMap(\.keptBytes)
    return known.count == self.partitions.count ? known.reduce(0, &+) : nil
  }

  /// Creates a description from its parts.
  public init(
    name: String, id: String, partitions: [Partition], retention: TopicRetention,
    cleanup: TopicCleanup = TopicCleanup(), owner: String? = nil, traffic: Traffic? = nil
  ) {
    self.name = name
    self.id = id
    self.partitions = partitions
    self.retention = retention
    self.cleanup = cleanup
    self.owner = owner
    self.traffic = traffic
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
        Partition(
          offsets: partition.startOffset..<partition.endOffset, appendedBytes: partition.appendedBytes,
          keptBytes: partition.hasKeptBytes ? partition.keptBytes : nil))
    }
    let traffic = Traffic(
      recordsIn: topic.traffic.recordsIn, bytesIn: topic.traffic.bytesIn, recordsOut: topic.traffic.recordsOut,
      bytesOut: topic.traffic.bytesOut)
    self.init(
      name: topic.name, id: topic.id, partitions: partitions, retention: TopicRetention(topic.settings),
      cleanup: TopicCleanup(topic.cleanup),
      owner: topic.owner.isEmpty ? nil : topic.owner, traffic: topic.hasTraffic ? traffic : nil)
    self.config = topic.hasConfig ? topic.config.values : nil
    self.mirror = topic.mirror.isEmpty ? nil : topic.mirror
    self.ignoresUnlimitedAge = topic.ignoresUnlimitedAge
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
