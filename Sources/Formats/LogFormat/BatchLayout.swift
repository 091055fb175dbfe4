package import Compression

/// Byte offsets of batch format version 1; `docs/internals/formats.md` has the tables. All integers are little-endian.
package enum BatchLayout {
  /// "PLB" and the format version.
  static let magic: UInt32 = 0x01_42_4C_50

  // The header, stamped by the leader.
  static let headerChecksum = 4
  static let index = 8
  static let term = 16
  static let baseOffset = 24
  static let appendTime = 32
  static let bodyLength = 40
  static let bodyChecksum = 44
  package static let headerBytes = 48

  // The body's prefix, made by the producer.
  static let attributes = 48
  static let producerEpoch = 50
  static let count = 52
  static let producerID = 56
  static let sequence = 64
  package static let firstTimestamp = 72
  static let maximumTimestamp = 80
  static let prefixBytes = 40

  package static let payload = headerBytes + prefixBytes

  // An entry of version 2 has the same header. Its body begins with these, and attributes where version 1 has them.
  /// "PLB" and version 2.
  static let topicsMagic: UInt32 = 0x02_42_4C_50
  /// The number of batches in the payload; in an entry of kind `clusterVersion`, that version.
  package static let number = 56
  /// "PLB" and version 3: as version 2, with changes behind the batches.
  static let changesMagic: UInt32 = 0x03_42_4C_50
  /// The length of those changes in bytes; 0 in version 2.
  static let changesLength = 60
  static let topicsPrefixBytes = 16
  package static let topicsPayload = headerBytes + topicsPrefixBytes
  /// Before each batch of a partition: a checksum of what the leader writes, and the partition's number.
  package static let stampBytes = 8

  /// 1 GiB: far above any sensible batch, and below what a ByteBuffer's 32-bit indices can hold.
  package static let maximumBodyBytes = 1 << 30

  /// The magic of the entry that begins a cluster version, which has the layout of version 2. Earlier releases skip the kinds of
  /// entries that they do not know, so this entry must stop them, whether it comes from a leader or from an archive. From
  /// version 4 on, it therefore has "PLB" and that version.
  static func magic(beginning version: ClusterVersion) -> UInt32 {
    version < .version4 ? topicsMagic : magic & letters | min(version.rawValue, 0xFF) << 24
  }

  static func isKnown(magic found: UInt32) -> Bool {
    found & letters == magic & letters && (1...ClusterVersion.newest.rawValue).contains(found >> 24)
  }

  /// The bits of a magic that hold "PLB".
  private static let letters: UInt32 = 0xFF_FFFF
}

/// The kind of content in a batch. Other values than those named are kept and passed on, for later versions give them a
/// meaning.
package struct BatchKind: RawRepresentable, Hashable, Sendable {
  package let rawValue: UInt8

  package init(rawValue: UInt8) {
    self.rawValue = rawValue
  }

  package static let records = BatchKind(rawValue: 0)
  /// Nothing: the first entry of a leader's term.
  package static let noOperation = BatchKind(rawValue: 1)
  /// Members of the cluster.
  package static let configuration = BatchKind(rawValue: 2)
  /// Where the log of every replica starts from now on.
  package static let retention = BatchKind(rawValue: 3)
  /// The cluster's version from now on. Its magic depends on that version, so that a program without that version's
  /// features refuses the log.
  package static let clusterVersion = BatchKind(rawValue: 4)
  /// Topics that are created, changed or deleted, and where their partitions start.
  package static let topicChange = BatchKind(rawValue: 5)
  /// Who is in consumer groups, and how far they have read.
  package static let groupChanges = BatchKind(rawValue: 6)
  /// Who holds a transactional ID, and what its open transaction includes.
  package static let transactionChange = BatchKind(rawValue: 7)
  /// A change to the planned merge or to the set of merged files.
  package static let mergeChange = BatchKind(rawValue: 8)
  /// Changes of ACLs, users and quotas.
  package static let accessChanges = BatchKind(rawValue: 9)
  /// Which topics are copies of another cluster's, and how far they are. Only ever behind the batches of an entry.
  package static let mirrorChange = BatchKind(rawValue: 10)
  /// The hold and the state of erasure. Cluster version 4.
  package static let retentionTable = BatchKind(rawValue: 11)
  /// How large the replicated tables may grow.
  package static let limits = BatchKind(rawValue: 12)
  /// Queues, their deliveries and acknowledgements, and the settings of groups. Cluster version 4.
  package static let queueChanges = BatchKind(rawValue: 13)
  /// A change of any further table: the u32 tag of the table's section, then the change. Cluster version 5.
  package static let tagged = BatchKind(rawValue: 14)
}

/// How the payload of a batch is compressed.
package struct BatchCodec: RawRepresentable, Hashable, Sendable {
  package let rawValue: UInt8

  package init(rawValue: UInt8) {
    self.rawValue = rawValue
  }

  package static let none = BatchCodec(rawValue: 0)
  package static let gzip = BatchCodec(rawValue: 1)
  package static let zstd = BatchCodec(rawValue: 2)
}

/// The first two bytes of a body: codec in bits 0–2, ``isCopied`` in bit 3, kind in bits 4–7, the rest reserved and zero.
package struct BatchAttributes: Hashable, Sendable {
  package var codec: BatchCodec
  package var kind: BatchKind
  /// The entry's batches come from another cluster. Cluster version 3.
  package var isCopied: Bool

  private static let copiedBit: UInt16 = 1 << 3

  package init(codec: BatchCodec = .none, kind: BatchKind = .records, isCopied: Bool = false) {
    self.codec = codec
    self.kind = kind
    self.isCopied = isCopied
  }

  init?(rawValue: UInt16) {
    guard rawValue <= UInt8.max else { return nil }
    isCopied = rawValue & Self.copiedBit != 0
    codec = BatchCodec(rawValue: UInt8(rawValue & 0b111))
    kind = BatchKind(rawValue: UInt8(rawValue >> 4))
  }

  package var rawValue: UInt16 {
    UInt16(codec.rawValue & 0b111) | UInt16(kind.rawValue & 0b1111) << 4 | (isCopied ? Self.copiedBit : 0)
  }
}

/// Who made a batch and where in its own sequence, so that a retry is told from a new batch.
package struct Producer: Hashable, Sendable {
  /// 0: the producer does not ask for that.
  package var id: UInt64
  package var epoch: UInt16
  /// The sequence number of the first record in the batch.
  package var sequence: UInt64

  package init(id: UInt64, epoch: UInt16, sequence: UInt64) {
    self.id = id
    self.epoch = epoch
    self.sequence = sequence
  }

  package static let none = Producer(id: 0, epoch: 0, sequence: 0)
}

/// Why bytes are not an entry that this version knows.
package enum BatchError: Error, Equatable, Sendable {
  /// Fewer bytes than the batch needs; `needed` counts from its start.
  case incomplete(needed: Int, available: Int)
  /// The first four bytes are not those of a batch, or of a version that this program does not know.
  case notABatch(magic: UInt32)
  /// In an entry of version 2, at that byte of it.
  case topicBatch(position: Int, TopicBatchError)
  case stampChecksum(position: Int)
  case malformedTopicEntry
  case headerChecksum(expected: UInt32, found: UInt32)
  case bodyChecksum(expected: UInt32, found: UInt32)
  case bodyLength(UInt32)
  case attributes(UInt16)
  /// Only batches of records have a count.
  case countWithoutRecords(kind: BatchKind, count: UInt32)
  /// The records inside do not add up to the count and length of the batch.
  case malformedRecord(number: UInt32)
  case trailingBytes(Int)
  /// Base offset or index so high that the next one does not exist.
  case counterOverflow
  /// The records are compressed by a codec that this program cannot read.
  case unsupportedCodec(BatchCodec)
  case compression(codec: BatchCodec, GzipError)
}

extension BatchError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .incomplete(let needed, let available): "incomplete batch: \(available) of \(needed) bytes"
    case .notABatch(let magic): "not a batch of format version 1 (it starts with 0x\(String(magic, radix: 16)))"
    case .topicBatch(let position, let error): "the batch of a topic at byte \(position) is \(error)"
    case .stampChecksum(let position): "the stamp of a topic's batch at byte \(position) fails its checksum"
    case .malformedTopicEntry: "an entry of topics has invalid values"
    case .headerChecksum(let expected, let found):
      "batch header fails its checksum (stored \(hex(expected)), computed \(hex(found)))"
    case .bodyChecksum(let expected, let found):
      "batch body fails its checksum (stored \(hex(expected)), computed \(hex(found)))"
    case .bodyLength(let length): "batch body length \(length) is invalid"
    case .attributes(let attributes): "reserved batch attributes are set (0x\(String(attributes, radix: 16)))"
    case .countWithoutRecords(let kind, let count): "batch of kind \(kind.rawValue) claims \(count) records"
    case .malformedRecord(let number): "record \(number) of the batch is malformed"
    case .trailingBytes(let count): "\(count) bytes follow the last record of the batch"
    case .counterOverflow: "batch index or offset is too high"
    case .unsupportedCodec(let codec):
      "records are compressed by codec \(codec.rawValue), which this version cannot read"
    case .compression(let codec, let error): "the records, compressed by codec \(codec.rawValue), are \(error)"
    }
  }

  private func hex(_ value: UInt32) -> String {
    "0x" + String(value, radix: 16)
  }
}
