import NIOCore

/// What a topic has of its own. What is nil is the cluster's setting.
package struct TopicSettings: Hashable, Sendable {
  /// How long records are kept.
  package var retentionMilliseconds: UInt64?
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

  /// What each partition can grow to, in bytes; nil: the topic sets no bound.
  package var keptBytes: UInt64? { cleanup == .compact || retentionBytes == Self.unlimited ? nil : retentionBytes }

  /// Whether the cluster's limit in bytes applies to the topic.
  package var followsCluster: Bool { cleanup != .compact && retentionMilliseconds == nil && retentionBytes == nil }

  package init(retentionMilliseconds: UInt64? = nil, retentionBytes: UInt64? = nil, owner: String? = nil) {
    self.retentionMilliseconds = retentionMilliseconds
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
  }

  /// For people: "retention_bytes 1000, not the cluster's" for each setting that is another one in `wanted`.
  func differences(from wanted: TopicSettings) -> [String] {
    func text(_ value: UInt64?) -> String { value.map(String.init) ?? "the cluster's" }
    func owner(_ settings: TopicSettings) -> String { settings.owner.map { "\"\($0)\"" } ?? "nobody" }
    return Key.allCases.compactMap { key in
      let (name, mine, other) =
        switch key {
        case .retentionMilliseconds:
          ("retention_milliseconds", text(retentionMilliseconds), text(wanted.retentionMilliseconds))
        case .retentionBytes: ("retention_bytes", text(retentionBytes), text(wanted.retentionBytes))
        case .owner: ("owner", owner(self), owner(wanted))
        case .cleanup: ("cleanup.policy", cleanup.description, wanted.cleanup.description)
        case .minimumLag: ("min.compaction.lag.ms", text(minimumLagMilliseconds), text(wanted.minimumLagMilliseconds))
        case .maximumLag: ("max.compaction.lag.ms", text(maximumLagMilliseconds), text(wanted.maximumLagMilliseconds))
        case .tombstones: ("delete.retention.ms", text(tombstoneMilliseconds), text(wanted.tombstoneMilliseconds))
        }
      return mine == other ? nil : "\(name) \(mine), not \(other)"
    }
  }

  // MARK: Encoding

  static let maximumEncodedBytes = 1 + 6 * (1 + 8) + 1 + 1 + maximumOwnerBytes

  /// The number of settings that are not nil, then each: its number and its value. That is a u64, and for the owner a text behind a byte with
  /// its length.
  func encode(into buffer: inout ByteBuffer) {
    let numbers: [(Key, UInt64?)] = [
      (.retentionMilliseconds, retentionMilliseconds), (.retentionBytes, retentionBytes),
      (.cleanup, cleanup == .delete ? nil : cleanup.rawValue), (.minimumLag, minimumLagMilliseconds),
      (.maximumLag, maximumLagMilliseconds), (.tombstones, tombstoneMilliseconds),
    ]
    let present = numbers.compactMap { key, value in value.map { (key.rawValue, $0) } }
    buffer.writeInteger(UInt8(present.count + (owner == nil ? 0 : 1)))
    for (key, value) in present where key < Key.owner.rawValue {
      buffer.writeMultipleIntegers(key, value, endianness: .little)
    }
    if let owner {
      let length = owner.utf8.count
      precondition(1...Self.maximumOwnerBytes ~= length, "a topic's owner has \(length) bytes")
      buffer.writeMultipleIntegers(Key.owner.rawValue, UInt8(length))
      buffer.writeString(owner)
    }
    for (key, value) in present where key > Key.owner.rawValue {
      buffer.writeMultipleIntegers(key, value, endianness: .little)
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
      case .retentionMilliseconds: retentionMilliseconds = try buffer.readNumber() as UInt64
      case .retentionBytes: retentionBytes = try buffer.readNumber() as UInt64
      case .minimumLag: minimumLagMilliseconds = try buffer.readNumber() as UInt64
      case .maximumLag: maximumLagMilliseconds = try buffer.readNumber() as UInt64
      case .tombstones: tombstoneMilliseconds = try buffer.readNumber() as UInt64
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
