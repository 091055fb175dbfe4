import LogFormat
import NIOCore
import ReplicatedState

/// The first 80 bytes of a store file: where the segment begins, what it follows, and which log it belongs to.
struct StoreHeader: Hashable, Sendable {
  /// The end of the log before this segment.
  let base: LogEnd
  let incarnation: LogIncarnation
  /// The latest append time of all batches before this segment, so that a time is looked up without opening it.
  let maximumAppendTime: Timestamp
  /// The segment before this one, as it was sealed. Opening a log compares names and lengths with these, and reads no
  /// sealed segment.
  var previous: SealedSegment?
  /// The encoded ``DerivedState`` that follows this header.
  let checkpointBytes: UInt32
  let checkpointChecksum: UInt32
  let format: StoreFormat
  /// Where in the checkpoint the rows of partitions begin; 0 for none.
  let partitionRows: UInt32
  /// The checkpoint lacks the large tables: see ``StateFile``. On disk it is the highest bit of ``partitionRows``.
  var omitsLargeTables = false

  struct SealedSegment: Hashable, Sendable {
    let base: LogIndex
    let bytes: UInt32
  }

  static let bytes = 80
  private static let omissionBit: UInt32 = 1 << 31
  /// "PLS"; the fourth byte is the format.
  private static let magic: UInt32 = 0x00_53_4C_50

  /// The header of a store that begins with `state`, and the checkpoint that follows it.
  static func make(
    base: LogEnd, incarnation: LogIncarnation, previous: SealedSegment?, state: DerivedState, format: StoreFormat,
    omitsLargeTables: Bool = false
  ) -> (header: StoreHeader, checkpoint: ByteBuffer) {
    let (checkpoint, partitionRows) = state.encodedWithRows(omitsLargeTables: omitsLargeTables)
    let header = StoreHeader(
      base: base, incarnation: incarnation, maximumAppendTime: state.maximumAppendTime, previous: previous,
      checkpointBytes: UInt32(checkpoint.readableBytes), checkpointChecksum: CRC32C.checksum(of: checkpoint),
      format: format, partitionRows: UInt32(partitionRows), omitsLargeTables: omitsLargeTables)
    return (header, checkpoint)
  }

  /// The bytes that its checkpoint has if that is of `state`.
  func checkpoint(of state: DerivedState) -> ByteBuffer {
    state.encodedWithRows(omitsLargeTables: omitsLargeTables).bytes
  }

  /// Where the batches begin.
  var firstPosition: FilePosition { FilePosition(UInt64(Self.bytes) + UInt64(checkpointBytes)) }

  func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    buffer.writeMultipleIntegers(
      Self.magic | UInt32(format.rawValue) << 24, UInt32(0), base.nextIndex.rawValue, base.nextOffset.rawValue,
      base.lastTerm.rawValue,
      incarnation.high, incarnation.low, maximumAppendTime.microseconds, previous?.base.rawValue ?? 0,
      endianness: .little)
    buffer.writeMultipleIntegers(
      previous?.bytes ?? 0, checkpointBytes, checkpointChecksum,
      partitionRows | (omitsLargeTables ? Self.omissionBit : 0), endianness: .little)
    buffer.setInteger(Checksummed.checksum(of: buffer), at: Checksummed.position, endianness: .little)
    return buffer
  }

  static func decode(_ source: ByteBuffer) -> Result<StoreHeader, DecodingFailure> {
    // A header with an unknown version fails the check of the magic number.
    let version: UInt8 = source.getInteger(at: source.readerIndex + 3) ?? 0
    let format = StoreFormat(rawValue: version) ?? .log
    let magic = magic | UInt32(format.rawValue) << 24
    if let failure = Checksummed.check(source, magic: magic, minimumBytes: bytes) { return .failure(failure) }
    var buffer = source
    buffer.moveReaderIndex(forwardBy: 8)
    guard
      let (index, offset, term, high, low) = buffer.readMultipleIntegers(
        endianness: .little, as: (UInt64, UInt64, UInt64, UInt64, UInt64).self),
      let (time, previousBase, previousBytes) = buffer.readMultipleIntegers(
        endianness: .little, as: (Int64, UInt64, UInt32).self),
      let (checkpointBytes, checkpointChecksum, partitionRows) = buffer.readMultipleIntegers(
        endianness: .little, as: (UInt32, UInt32, UInt32).self)
    else { return .failure(DecodingFailure("too short")) }
    guard index >= 1, previousBase < index, checkpointBytes <= DerivedState.maximumEncodedBytes else {
      return .failure(DecodingFailure("has invalid values"))
    }
    return .success(
      StoreHeader(
        base: LogEnd(nextIndex: LogIndex(index), nextOffset: Offset(offset), lastTerm: Term(term)),
        incarnation: LogIncarnation(high: high, low: low), maximumAppendTime: Timestamp(microseconds: time),
        previous: previousBase == 0 ? nil : SealedSegment(base: LogIndex(previousBase), bytes: previousBytes),
        checkpointBytes: checkpointBytes, checkpointChecksum: checkpointChecksum, format: format,
        partitionRows: partitionRows & ~omissionBit, omitsLargeTables: partitionRows & omissionBit != 0))
  }
}

/// The format of a store, which determines the entries that it may hold. A program that does not know a format refuses
/// the store by its first bytes, before it takes entries that it cannot read for an unfinished write and cuts them off.
enum StoreFormat: UInt8, Comparable, Sendable {
  /// Records of one log.
  case log = 1
  /// Those, and batches of topics.
  case topics = 2
  /// Those, entries of version 3, and a checkpoint in sections.
  case sections = 3
  /// Those, and the entries of version 4. An earlier release would skip them, and so forget queues and holds.
  case queues = 4
  /// Those, and the checkpoint of version 5. An earlier release would take it for damaged.
  case largeManifest = 5
  /// Those, and the merges and queues of version 6. An earlier release would skip their entries.
  case keptCodecs = 6

  init(_ version: ClusterVersion) {
    self =
      switch version {
      case Feature.keptCodecs.version...: .keptCodecs
      case Feature.largeManifest.version...: .largeManifest
      case Feature.queues.version...: .queues
      case Feature.checkpointSections.version...: .sections
      case ClusterVersion.topics...: .topics
      default: .log
      }
  }

  static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

extension RecordBatch {
  /// The oldest format of a store that may hold it.
  var storeFormat: StoreFormat {
    guard hasTopicLayout else { return .log }
    return holdsChanges || attributes.isCopied
      ? .sections : clusterVersion.map { max(StoreFormat($0), .topics) } ?? .topics
  }
}

/// 24 bytes between batches that say: everything before here had been synced when this was written.
///
/// Recovery needs it to tell the two kinds of bad bytes apart. A write that was never synced may come back torn and in any
/// order, so a bad batch before a good one proves nothing; a bad batch before a *mark* was once on disk and is damage. The
/// checksum starts from the log's incarnation, so that no client can put a mark into a record.
struct SyncMark: Hashable, Sendable {
  let position: FilePosition

  static let bytes = 24
  /// "PLY" and the format version.
  static let magic: UInt32 = 0x01_59_4C_50

  func encoded(seed: UInt32) -> ByteBuffer {
    var buffer = ByteBufferAllocator().buffer(capacity: Self.bytes)
    buffer.writeMultipleIntegers(Self.magic, UInt32(0), position.rawValue, UInt64(0), endianness: .little)
    buffer.setInteger(Checksummed.checksum(of: buffer, seed: seed), at: Checksummed.position, endianness: .little)
    return buffer
  }

  /// A mark at the front of `source`, which was read from `position`.
  init?(_ source: ByteBuffer, at position: FilePosition, seed: UInt32) {
    let start = source.readerIndex
    guard
      source.getInteger(at: start, endianness: .little, as: UInt32.self) == Self.magic,
      let buffer = source.getSlice(at: start, length: Self.bytes),
      Checksummed.check(buffer, magic: Self.magic, minimumBytes: Self.bytes, seed: seed) == nil,
      buffer.getInteger(at: buffer.readerIndex + 8, endianness: .little, as: UInt64.self) == position.rawValue
    else { return nil }
    self.init(position: position)
  }

  init(position: FilePosition) {
    self.position = position
  }
}
