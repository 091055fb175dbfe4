import LogFormat
import NIOCore

/// A part of a checkpoint behind the topics. From version 3 on, each has its tag and its length before it.
struct CheckpointSection: Sendable {
  static let headerBytes = 8

  var tag: UInt32
  var maximumBytes: Int
  var feature = Feature.checkpointSections
  /// The approximate size of a section that may be left to a state file; nil for the others.
  var largeBytes: (@Sendable (DerivedState) -> Int)?
  /// Whether an optional section is left out; nil for a section that is always written.
  var isOmitted: (@Sendable (DerivedState) -> Bool)?
  var encode: @Sendable (DerivedState, inout ByteBuffer) -> Void
  var decode: @Sendable (inout DerivedState, inout ByteBuffer) throws -> Void

  /// All sections, in the order of a checkpoint.
  static let all: [Self] = {
    let all =
      [limits, manifest, producers, groups, transactions, storedFiles, termOrigins, files]
      + DerivedState.tables.map { of($0) }
    precondition(Set(all.map(\.tag)).count == all.count, "two sections have one tag: \(all.map(\.tag))")
    return all.sorted { $0.tag < $1.tag }
  }()

  /// Version 2 has these, without tags.
  static let ofVersion2 = [producers, groups, transactions, manifest]

  private static let limits = Self(
    tag: 1, maximumBytes: StateLimits.encodedBytes, encode: { $1.writeImmutableBuffer($0.limits.encoded()) },
    decode: {
      $0.limits = try StateLimits(decoding: $1)
      $1.moveReaderIndex(to: $1.writerIndex)
    })

  private static let manifest = Self(
    tag: 2, maximumBytes: Manifest.maximumEncodedBytes,
    encode: { $0.manifest.encode(into: &$1, omitsFiles: $0.clusterVersion.has(.largeManifest)) },
    decode: { $0.manifest = try Manifest(from: &$1) })

  private static let producers = Self(
    tag: 3, maximumBytes: TopicProducers.maximumEncodedBytes, largeBytes: { $0.topicProducers.estimatedBytes },
    encode: { $0.topicProducers.encode(into: &$1) },
    decode: { $0.topicProducers = try TopicProducers(from: &$1, limit: $0.limits.producerPairs) })

  private static let groups = Self(
    tag: 4, maximumBytes: GroupTable.maximumEncodedBytes, largeBytes: { $0.groups.byteCount },
    encode: { $0.groups.encode(into: &$1) },
    decode: { $0.groups = try GroupTable(from: &$1, limit: $0.limits.groupBytes) })

  private static let transactions = Self(
    tag: 5, maximumBytes: TransactionTable.maximumEncodedBytes, largeBytes: { $0.transactions.byteCount },
    encode: { $0.transactions.encode(into: &$1) },
    decode: { $0.transactions = try TransactionTable(from: &$1, limit: $0.limits.transactionBytes) })

  private static let storedFiles = Self(
    tag: 8, maximumBytes: Manifest.maximumStoredBytes, feature: .tiering,
    isOmitted: { $0.manifest.stored.isEmpty || $0.clusterVersion.has(.largeManifest) },
    encode: { $1.writeStored($0.manifest.stored, of: $0.manifest.files) },
    decode: { $0.manifest.stored = try $1.readStored(of: $0.manifest.files) })

  private static let termOrigins = Self(
    tag: 11, maximumBytes: TermOrigins.maximumEncodedBytes, feature: .termOrigins,
    encode: { $0.termOrigins.encode(into: &$1) }, decode: { $0.termOrigins = try TermOrigins(from: &$1) })

  private static let files = Self(
    tag: 12, maximumBytes: Manifest.encodedFileBytes * Manifest.maximumLargeFiles + Manifest.maximumStoredBytes,
    feature: .largeManifest,
    largeBytes: { $0.clusterVersion.has(.largeManifest) ? Manifest.encodedFileBytes * $0.manifest.files.count : 0 },
    encode: {
      $1.writeFiles($0.manifest.files)
      $1.writeStored($0.manifest.stored, of: $0.manifest.files)
    },
    decode: {
      guard $0.manifest.files.isEmpty else { throw TopicFormatError.invalid("two sections list merged files") }
      $0.manifest.files = try $1.readFiles()
      $0.manifest.stored = try $1.readStored(of: $0.manifest.files)
    })

  private static func of<Table: ReplicatedTable>(_ table: Table.Type) -> Self {
    var section = Self(
      tag: table.sectionTag, maximumBytes: table.maximumEncodedBytes, feature: table.feature,
      encode: { $0[table].encode(into: &$1) },
      decode: { $0[keyPath: table.storage] = try Table(from: &$1, of: $0.topics) })
    if let bytes = table.largeBytes { section.largeBytes = { bytes($0[table]) } }
    return section
  }
}
