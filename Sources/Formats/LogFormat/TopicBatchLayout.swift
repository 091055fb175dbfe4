/// Byte offsets of a Kafka record batch of format 2. All integers are big-endian.
package enum TopicBatchLayout {
  static let baseOffset = 0
  /// The length field, which counts the bytes after itself.
  package static let length = 8
  package static let leaderEpoch = 12
  /// At the same position in all of Kafka's formats.
  static let magic = 16
  /// CRC32C of everything after it.
  static let checksum = 17
  static let attributes = 21
  static let lastOffsetDelta = 23
  package static let firstTimestamp = 27
  static let maximumTimestamp = 35
  static let producerID = 43
  static let producerEpoch = 51
  static let sequence = 53
  static let count = 57
  package static let payload = 61

  static let format: UInt8 = 2
  /// The size of a batch up to and including its length field.
  static let bytesBeforeLength = 12
  /// The epoch that Kafka's own producers write before a leader has stamped the batch.
  static let noLeaderEpoch: Int32 = -1
  static let noProducer: Int64 = -1
  /// The sequence number of a control batch.
  static let noSequence: Int32 = -1
}

/// The attributes of a topic batch. The other bits have no meaning yet.
struct TopicBatchAttributes: OptionSet, Sendable {
  let rawValue: UInt16

  /// Not one bit but the number of a ``TopicCodec``.
  static let codec = TopicBatchAttributes(rawValue: 0b111)
  /// All records have the maximum timestamp, which a leader set.
  static let appendTime = TopicBatchAttributes(rawValue: 1 << 3)
  static let transactional = TopicBatchAttributes(rawValue: 1 << 4)
  static let control = TopicBatchAttributes(rawValue: 1 << 5)
  /// The first timestamp is the time at which Kafka's cleaner may remove the batch's tombstones. Never stored here.
  static let deleteHorizon = TopicBatchAttributes(rawValue: 1 << 6)

  static let known: TopicBatchAttributes = [.codec, .appendTime, .transactional, .control]
}

/// How the records of a topic batch are compressed, by Kafka's numbers: those of ``BatchCodec`` are others.
package enum TopicCodec: UInt8, Sendable, CustomStringConvertible {
  case none = 0
  case gzip = 1
  case snappy = 2
  case lz4 = 3
  case zstd = 4

  package var description: String {
    switch self {
    case .none: "none"
    case .gzip: "gzip"
    case .snappy: "snappy"
    case .lz4: "lz4"
    case .zstd: "zstd"
    }
  }
}
