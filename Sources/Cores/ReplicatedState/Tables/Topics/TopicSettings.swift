import LogFormat
import NIOCore

/// A topic's own settings. Where one is nil, the cluster's setting applies.
package struct TopicSettings: Hashable, Sendable {
  /// Kafka's `retention.ms`, as users have set it and read it back. ``retentionMilliseconds`` is the age in force.
  package var configuredAgeMilliseconds: UInt64?
  /// How many bytes of records each partition keeps.
  package var retentionBytes: UInt64?
  /// Who looks after the topic, in words of its own, which the servers only keep; nil: whoever may. At most ``maximumOwnerBytes``, not empty.
  package var owner: String?
  package var cleanup = Cleanup.delete
  /// Compaction leaves younger records alone; nil: 0.
  package var minimumLagMilliseconds: UInt64?
  /// Records that have waited this long are compacted, however little it frees.
  package var maximumLagMilliseconds: UInt64?
  /// How long a tombstone stays after the values before it are gone: the time that a reader has to get from one to the other.
  package var tombstoneMilliseconds: UInt64?

  // These need cluster version 3.

  /// Kafka's settings as a client wrote them, to give them back. The fields say what is in force. At most ``maximumWrittenBytes``.
  package var written: [String: String] = [:]
  /// How many replicas Kafka's clients are shown. Every member has a copy all the same.
  package var replicationFactor: UInt64?
  /// Kafka's `max.message.bytes`.
  package var maximumBatchBytes: UInt64?
  /// Whether the leader's time replaces that of the records: Kafka's `LogAppendTime`.
  package var usesAppendTime = false
  /// How far a record's time may be before or after the leader's.
  package var timestampBeforeMilliseconds: UInt64?
  package var timestampAfterMilliseconds: UInt64?

  /// The name in ``written`` of the setting that lets queues write dead letters to the topic.
  private static let takesDeadLettersName = "errors.deadletterqueue.group.enable"

  private static let followsQueuesName = "proglog.retention.follow.queues"

  /// Whether records stay until all queues of the topic have finished them, and then go.
  package var followsQueues: Bool { cleanup != .compact && written[Self.followsQueuesName] == "true" }

  /// How long records are kept. In a topic that follows its queues, finished jobs stay at least this long.
  package var retentionMilliseconds: UInt64? {
    get { ignoresUnlimitedAge ? nil : configuredAgeMilliseconds }
    set {
      configuredAgeMilliseconds = newValue
      removeIgnoredAge()
    }
  }

  /// This entry of ``written`` marks an unlimited age that keeps no finished job. Releases up to 0.5.0 never write it, show the
  /// same value with and without it, and keep the jobs.
  private static let ignoredAge = (name: "retention.ms", text: "-1")

  /// Whether finished jobs go although the topic has `retention.ms=-1`.
  package var ignoresUnlimitedAge: Bool {
    configuredAgeMilliseconds == Self.unlimited && followsQueues
      && written[Self.ignoredAge.name] == Self.ignoredAge.text
  }

  /// Whether an unlimited age keeps the topic's queues from deleting anything.
  package var keepsFinishedJobsForever: Bool { followsQueues && retentionMilliseconds == Self.unlimited }

  /// Returns these settings as a topic is to store them.
  ///
  /// Mirrors and Kafka's tools set `retention.ms=-1` to say "no limit by age", which must not keep queues from deleting. So it
  /// keeps finished jobs only where an age has kept them before. That is decided when the settings change, and not when they
  /// are read, so that no upgrade begins to delete.
  ///
  /// - Parameter old: nil for a new topic.
  package func succeeding(_ old: TopicSettings?) -> TopicSettings {
    var plain = self
    plain.removeIgnoredAge()
    let keptFinishedJobs = old?.followsQueues == true && old?.retentionMilliseconds != nil
    // A user who spells out a huge number means an age.
    guard plain.keepsFinishedJobsForever, !keptFinishedJobs, plain.written[Self.ignoredAge.name] == nil else {
      return plain
    }
    var marked = plain
    marked.written[Self.ignoredAge.name] = Self.ignoredAge.text
    return marked.writtenBytes <= Self.maximumWrittenBytes ? marked : plain
  }

  private mutating func removeIgnoredAge() {
    if written[Self.ignoredAge.name] == Self.ignoredAge.text { written[Self.ignoredAge.name] = nil }
  }

  package var takesDeadLetters: Bool { written[Self.takesDeadLettersName] == "true" }

  package static let segmentTimeName = "segment.ms"

  /// All of Kafka's settings with usual values take 1.3 KiB.
  package static let maximumWrittenBytes = 2048

  /// The encoded size of ``written``.
  package var writtenBytes: Int { written.reduce(0) { $0 + 4 + $1.key.utf8.count + $1.value.utf8.count } }

  /// A time or size that is never reached. Unlike nil it overrides the cluster's setting, and as a plain number it means the same to
  /// every release.
  package static let unlimited = UInt64(Int64.max)
  /// A week, after which Kafka ends a segment.
  package static let defaultMaximumLagMilliseconds: UInt64 = 7 * 86_400_000
  /// A day, as in Kafka.
  package static let defaultTombstoneMilliseconds: UInt64 = 86_400_000

  /// Kafka's `cleanup.policy`: which records a topic may lose.
  package enum Cleanup: UInt64, Sendable, CaseIterable, CustomStringConvertible {
    /// Those that retention no longer keeps.
    case delete = 0
    /// Only those whose key has a newer value, so retention spares the topic.
    case compact = 1
    case both = 2

    package var description: String {
      switch self {
      case .delete: "delete"
      case .compact: "compact"
      case .both: "compact,delete"
      }
    }
  }

  package var needsKeys: Bool { cleanup != .delete }

  /// A member serves a compacted topic for this long after the leader has confirmed that it is up to date. Tombstones stay that much
  /// longer, so it is a small share of their age. It is never long, because the age may have been lowered since.
  package var readLeaseMilliseconds: UInt64 {
    min(
      (tombstoneMilliseconds ?? Self.defaultTombstoneMilliseconds) / Self.leasesInTombstoneAge,
      Self.longestLeaseMilliseconds)
  }

  private static let (leasesInTombstoneAge, longestLeaseMilliseconds): (UInt64, UInt64) = (8, 1000)

  /// The size that each partition can grow to, in bytes; nil: the topic sets no bound.
  package var keptBytes: UInt64? {
    cleanup == .compact || retentionBytes == Self.unlimited || followsQueues ? nil : retentionBytes
  }

  /// Whether the cluster's limit in bytes applies to the topic.
  package var followsCluster: Bool {
    cleanup != .compact && retentionMilliseconds == nil && retentionBytes == nil && !followsQueues
  }

  package init(retentionMilliseconds: UInt64? = nil, retentionBytes: UInt64? = nil, owner: String? = nil) {
    configuredAgeMilliseconds = retentionMilliseconds
    self.retentionBytes = retentionBytes
    self.owner = owner
  }

  /// Its length has one byte.
  package static let maximumOwnerBytes = 255

  /// Each setting by its number in the encoding, which is never given to another one.
  private enum Key: UInt8, CaseIterable {
    case retentionMilliseconds = 1
    case retentionBytes = 2
    case owner = 3
    case cleanup = 4
    case minimumLag = 5
    case maximumLag = 6
    case tombstones = 7
    case written = 8
    case replicationFactor = 9
    case maximumBatchBytes = 10
    case usesAppendTime = 11
    case timestampBefore = 12
    case timestampAfter = 13
  }

  /// For people: "retention_bytes 1000, not the cluster's" for each setting that is another one in `wanted`.
  func differences(from wanted: TopicSettings) -> [String] {
    func text(_ value: UInt64?) -> String { value.map(String.init) ?? "the cluster's" }
    func owner(_ settings: TopicSettings) -> String { settings.owner.map { "\"\($0)\"" } ?? "nobody" }
    func list(_ settings: TopicSettings) -> String {
      "[\(settings.written.map { "\($0)=\($1)" }.sorted().joined(separator: " "))]"
    }
    return Key.allCases.compactMap { key in
      let (name, mine, other) =
        switch key {
        case .retentionMilliseconds:
          ("retention_milliseconds", text(configuredAgeMilliseconds), text(wanted.configuredAgeMilliseconds))
        case .retentionBytes: ("retention_bytes", text(retentionBytes), text(wanted.retentionBytes))
        case .owner: ("owner", owner(self), owner(wanted))
        case .cleanup: ("cleanup.policy", cleanup.description, wanted.cleanup.description)
        case .minimumLag: ("min.compaction.lag.ms", text(minimumLagMilliseconds), text(wanted.minimumLagMilliseconds))
        case .maximumLag: ("max.compaction.lag.ms", text(maximumLagMilliseconds), text(wanted.maximumLagMilliseconds))
        case .tombstones: ("delete.retention.ms", text(tombstoneMilliseconds), text(wanted.tombstoneMilliseconds))
        case .written: ("Kafka's settings", list(self), list(wanted))
        case .replicationFactor: ("replication factor", text(replicationFactor), text(wanted.replicationFactor))
        // They are among the written ones.
        case .maximumBatchBytes, .usesAppendTime, .timestampBefore, .timestampAfter: ("", "", "")
        }
      return mine == other ? nil : "\(name) \(mine), not \(other)"
    }
  }

  // MARK: Encoding

  package static let maximumEncodedBytes = 1 + 11 * (1 + 8) + 1 + 1 + maximumOwnerBytes + 1 + 4 + maximumWrittenBytes

  /// The settings that are numbers, and not nil.
  private var numbers: [(key: Key, value: UInt64)] {
    let all: [(Key, UInt64?)] = [
      (.retentionMilliseconds, configuredAgeMilliseconds), (.retentionBytes, retentionBytes),
      (.cleanup, cleanup == .delete ? nil : cleanup.rawValue), (.minimumLag, minimumLagMilliseconds),
      (.maximumLag, maximumLagMilliseconds), (.tombstones, tombstoneMilliseconds),
      (.replicationFactor, replicationFactor), (.maximumBatchBytes, maximumBatchBytes),
      (.usesAppendTime, usesAppendTime ? 1 : nil), (.timestampBefore, timestampBeforeMilliseconds),
      (.timestampAfter, timestampAfterMilliseconds),
    ]
    return all.compactMap { key, value in value.map { (key, $0) } }
  }

  /// The number of settings that are not nil, then each: its number and its value. That is a u64, for the owner a text behind a byte with
  /// its length, and for the written ones a list of two texts each.
  func encode(into buffer: inout ByteBuffer) {
    let numbers = numbers
    buffer.writeInteger(UInt8(numbers.count + (owner == nil ? 0 : 1) + (written.isEmpty ? 0 : 1)))
    for key in Key.allCases {
      if let value = numbers.first(where: { $0.key == key })?.value {
        buffer.writeMultipleIntegers(key.rawValue, value, endianness: .little)
      } else if key == .owner, let owner {
        let length = owner.utf8.count
        precondition(1...Self.maximumOwnerBytes ~= length, "a topic's owner has \(length) bytes")
        buffer.writeMultipleIntegers(key.rawValue, UInt8(length))
        buffer.writeString(owner)
      } else if key == .written, !written.isEmpty {
        precondition(writtenBytes <= Self.maximumWrittenBytes, "a topic's settings have \(writtenBytes) bytes")
        buffer.writeInteger(key.rawValue)
        buffer.writeList(written.sorted { $0.key < $1.key }) { buffer, setting in
          buffer.writeText(setting.key)
          buffer.writeText(setting.value)
        }
      }
    }
  }

  init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    guard let count = buffer.readInteger(as: UInt8.self) else { throw .incomplete }
    var last: UInt8 = 0
    for _ in 0..<count {
      guard let number = buffer.readInteger(as: UInt8.self) else { throw .incomplete }
      guard let key = Key(rawValue: number) else { throw .unknownSetting(number) }
      guard number > last else { throw .invalid("setting \(number) follows setting \(last)") }
      switch key {
      case .retentionMilliseconds: configuredAgeMilliseconds = try buffer.readNumber() as UInt64
      case .retentionBytes: retentionBytes = try buffer.readNumber() as UInt64
      case .minimumLag: minimumLagMilliseconds = try buffer.readNumber() as UInt64
      case .maximumLag: maximumLagMilliseconds = try buffer.readNumber() as UInt64
      case .tombstones: tombstoneMilliseconds = try buffer.readNumber() as UInt64
      case .replicationFactor: replicationFactor = try buffer.readNumber() as UInt64
      case .maximumBatchBytes: maximumBatchBytes = try buffer.readNumber() as UInt64
      case .timestampBefore: timestampBeforeMilliseconds = try buffer.readNumber() as UInt64
      case .timestampAfter: timestampAfterMilliseconds = try buffer.readNumber() as UInt64
      case .usesAppendTime:
        guard try buffer.readNumber() as UInt64 == 1 else { throw .invalid("the timestamp type of a topic is unknown") }
        usesAppendTime = true
      case .written: try readWritten(from: &buffer)
      case .owner: owner = try Self.readOwner(from: &buffer)
      case .cleanup:
        guard let read = Cleanup(rawValue: try buffer.readNumber()), read != .delete else {
          throw .invalid("the cleanup policy of a topic is unknown")
        }
        cleanup = read
      }
      last = number
    }
  }

  private mutating func readWritten(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    var last: String?
    for _ in try buffer.readCount() {
      let name = try buffer.readText()
      guard last.map({ $0 < name }) ?? true else { throw .invalid("the settings of a topic are not in order") }
      (written[name], last) = (try buffer.readText(), name)
    }
    guard 1...Self.maximumWrittenBytes ~= writtenBytes else {
      throw .invalid("the settings of a topic have \(writtenBytes) bytes")
    }
  }

  private static func readOwner(from buffer: inout ByteBuffer) throws(TopicFormatError) -> String {
    guard let length = buffer.readInteger(as: UInt8.self), let bytes = buffer.readBytes(length: Int(length)) else {
      throw .incomplete
    }
    guard length > 0, let owner = String(validating: bytes, as: UTF8.self) else {
      throw .invalid("the owner of a topic is \(length == 0 ? "empty" : "not UTF-8")")
    }
    return owner
  }
}
