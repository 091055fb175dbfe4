import LogFormat
import NIOCore
import ReplicatedState

/// Consecutive offsets of one partition in one file, merged or not. Compaction may have left any of them without a record.
struct Run: Hashable, Sendable {
  var partition: PartitionNumber
  var offsets: Range<Offset>
  /// When its batches were appended.
  var times: ClosedRange<Timestamp>
  var bytes: UInt64 = 0
  /// None of its records has a successor with the same key before this offset. Its own start, or else its end or later.
  var cleanedThrough: Offset
  /// The lowest offset of the tombstones and transaction markers that compaction has seen and kept.
  var firstTombstone: Offset?

  var isClean: Bool { cleanedThrough >= offsets.upperBound }

  /// How many offsets it covers, if it has any records.
  var storedOffsets: UInt64 { bytes == 0 ? 0 : offsets.upperBound.rawValue - offsets.lowerBound.rawValue }

  /// The part of the run from `start` on, with its share of the bytes; nil if that is empty.
  func suffix(from start: Offset) -> Run? {
    guard start < offsets.upperBound else { return nil }
    guard start > offsets.lowerBound else { return self }
    let end = offsets.upperBound.rawValue
    var run = self
    run.bytes = UInt64(
      (Double(bytes) * Double(end - start.rawValue) / Double(end - offsets.lowerBound.rawValue)).rounded(.up))
    run.offsets = start..<offsets.upperBound
    run.cleanedThrough = max(cleanedThrough, start)
    return run
  }
}

/// A row of a merged file's directory. The run's blocks begin at `position`, and the table of them follows.
struct StoredRun: Hashable, Sendable {
  static let encodedBytes = 76

  var run: Run
  var position: UInt64
  var blockCount: UInt32
  var tableChecksum: UInt32

  var tableBytes: Int { Int(blockCount) * Block.encodedBytes }
  /// Behind its table.
  var end: UInt64 { position + run.bytes + UInt64(tableBytes) }

  func encode(into buffer: inout ByteBuffer) {
    buffer.writeMultipleIntegers(
      run.partition.rawValue, run.offsets.lowerBound.rawValue, run.offsets.upperBound.rawValue,
      run.times.lowerBound.microseconds, run.times.upperBound.microseconds, run.bytes, run.cleanedThrough.rawValue,
      run.firstTombstone?.rawValue ?? .max, position, blockCount, tableChecksum, endianness: .little)
  }
}

extension StoredRun {
  init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    let partition = PartitionNumber(try buffer.readNumber())
    let (start, end): (Offset, Offset) = try (buffer.readOrdinal(), buffer.readOrdinal())
    let (first, last) = try (buffer.readTime(), buffer.readTime())
    guard start < end, first <= last else { throw .invalid("a run ends before it begins") }
    run = try Run(
      partition: partition, offsets: start..<end, times: first...last, bytes: buffer.readNumber(),
      cleanedThrough: buffer.readOrdinal(), firstTombstone: buffer.readOrdinal() as Offset)
    if run.firstTombstone == Offset(.max) { run.firstTombstone = nil }
    (position, blockCount, tableChecksum) = try (buffer.readNumber(), buffer.readNumber(), buffer.readNumber())
  }
}

/// Batches of a run that are read and checked together, each behind its append time.
struct Block {
  static let encodedBytes = 16

  var position: UInt64
  var nextOffset: Offset
  var bytes: UInt32
  var checksum: UInt32
}

/// A batch as merged files have it.
struct MergedBatch {
  enum Contents {
    case topic(TopicBatch)
    case log(RecordBatch)
  }

  var contents: Contents
  var appendTime: Timestamp

  var buffer: ByteBuffer {
    switch contents {
    case .topic(let batch): batch.buffer
    case .log(let batch): batch.buffer
    }
  }

  var offsets: Range<Offset> {
    switch contents {
    case .topic(let batch): batch.baseOffset..<batch.nextOffset
    case .log(let batch): batch.baseOffset..<batch.nextOffset
    }
  }

  /// Takes the batches of a topic out of blocks whose checksums are verified. ``MergedFileWriter`` has verified their own.
  static func join(_ blocks: inout ByteBuffer) throws(TopicBatchError) -> JoinedBatches? {
    try JoinedBatches(
      joining: exchange(&blocks, with: ByteBuffer()), prefixBytes: MemoryLayout<Int64>.size, isVerified: true)
  }

  static func decode(block: ByteBuffer, of partition: PartitionNumber, isVerified: Bool) throws -> [MergedBatch] {
    var bytes = block
    var batches: [MergedBatch] = []
    while bytes.readableBytes > 0 {
      let time = try bytes.readTime()
      let contents: Contents =
        try partition == .log
        ? .log(RecordBatch(decoding: &bytes))
        : .topic(TopicBatch(decoding: &bytes, mayHaveHoles: true, isVerified: isVerified))
      batches.append(MergedBatch(contents: contents, appendTime: time))
    }
    return batches
  }
}

/// An open merged file: runs, their directory, and a trailer. `docs/internals/formats.md` has the tables.
struct MergedFileReader {
  /// "PLG" and the format version.
  static let magic: UInt32 = 0x01_47_4C_50
  /// The number of runs, the shard, and the magic number.
  static let trailerBytes = 12
  /// Blocks are read together up to this size, which the processor's cache still holds when they are verified.
  private static let largestReadBytes = 1 << 20

  let file: any File

  init(_ file: any File) { self.file = file }

  init(_ name: String, in directory: Directory) throws(LogError) { file = try directory.open(name, .reading) }

  func runs(of expected: MergedFile) throws(LogError) -> [StoredRun] {
    let size = try file.size()
    guard size == expected.bytes, size >= Self.trailerBytes else {
      throw file.damaged(at: min(size, expected.bytes), "it has \(size) bytes instead of \(expected.bytes)")
    }
    let end = size - UInt64(Self.trailerBytes)
    var trailer = try file.read(at: end, count: Self.trailerBytes)
    guard
      let (count, shard, magic) = trailer.readMultipleIntegers(endianness: .little, as: (UInt32, UInt32, UInt32).self),
      magic == Self.magic, shard == 0, Int(count) * StoredRun.encodedBytes <= min(end, UInt64(Int32.max))
    else { throw file.damaged(at: end, "its trailer is not valid") }
    let start = end - UInt64(count) * UInt64(StoredRun.encodedBytes)
    var rows = try file.read(at: start, count: Int(size - start), checksum: expected.checksum)
    var runs: [StoredRun] = []
    var position: UInt64 = 0
    for _ in 0..<count {
      guard let stored = try? StoredRun(from: &rows), stored.position == position, position <= start,
        stored.run.bytes <= start
      else { throw file.damaged(at: start, "its directory is not valid") }
      position += stored.run.bytes + UInt64(stored.tableBytes)
      runs.append(stored)
    }
    guard position == start else { throw file.damaged(at: start, "its directory does not cover it") }
    return runs
  }

  /// Calls `body` with the batches that end behind `offset`, until it returns false.
  ///
  /// - Returns: whether the end of the run was reached.
  @discardableResult
  func forEachBatch(of stored: StoredRun, from offset: Offset, _ body: (MergedBatch) -> Bool) throws(LogError) -> Bool {
    for block in try blocks(of: stored) where block.nextOffset > offset {
      load(Int(block.bytes), from: block, of: stored)
      for batch in try batches(in: block, of: stored.run.partition, trustsBlock: true)
      where batch.offsets.upperBound > offset {
        guard body(batch) else { return false }
      }
    }
    return true
  }

  /// Reads and verifies the first of the blocks, and with it those that fit in `maximumBytes`. It removes them from `blocks`, and
  /// ends before one that is damaged.
  func read(
    from blocks: inout ArraySlice<Block>, of stored: StoredRun, maximumBytes: Int
  ) throws(LogError) -> ByteBuffer {
    let first = blocks.removeFirst()
    let limit = first.position + UInt64(max(0, min(maximumBytes, Self.largestReadBytes)))
    let others = blocks.prefix { $0.position + UInt64($0.bytes) <= limit }
    let count = others.reduce(Int(first.bytes)) { $0 + Int($1.bytes) }
    load(count, from: first, of: stored)
    if !others.isEmpty, var bytes = try? file.read(at: first.position, count: count) {
      let sound = ([first] + others).prefix { block in
        bytes.getSlice(at: bytes.readerIndex + Int(block.position - first.position), length: Int(block.bytes))
          .map(CRC32C.checksum) == block.checksum
      }
      if let last = sound.last {
        blocks.removeFirst(sound.count - 1)
        bytes.moveWriterIndex(to: bytes.readerIndex + Int(last.position - first.position) + Int(last.bytes))
        return bytes
      }
    }
    return try file.read(at: first.position, count: Int(first.bytes), checksum: first.checksum)
  }

  private func load(_ count: Int, from block: Block, of stored: StoredRun) {
    // A reader at the start of a run usually comes from the run before.
    FileRange(file: file, position: block.position, count: count)
      .load(readingAheadTo: stored.end, isSequential: block.position == stored.position)
  }

  /// The first batch of the run that was appended at `time` or later, found with few reads.
  func firstOffset(of stored: StoredRun, where isLate: (Timestamp) -> Bool) throws(LogError) -> Offset? {
    var (rest, found) = (try blocks(of: stored)[...], Offset?.none)
    while !rest.isEmpty {
      let middle = (rest.startIndex + rest.endIndex) / 2
      let late = try batches(in: rest[middle], of: stored.run.partition).first { isLate($0.appendTime) }
      found = late?.offsets.lowerBound ?? found
      rest = late == nil ? rest[(middle + 1)...] : rest[..<middle]
    }
    return found
  }

  func range(of stored: StoredRun) -> FileRange {
    FileRange(file: file, position: stored.position, count: Int(stored.run.bytes) + stored.tableBytes)
  }

  func blocks(of stored: StoredRun) throws(LogError) -> [Block] {
    let end = stored.position + stored.run.bytes
    // The kernel would read ahead into the next partition's run.
    FileRange(file: file, position: end, count: stored.tableBytes).load(readingAheadTo: stored.end)
    var table = try file.read(at: end, count: stored.tableBytes, checksum: stored.tableChecksum)
    var (blocks, position) = ([Block](), stored.position)
    while let (next, bytes, checksum) = table.readMultipleIntegers(
      endianness: .little, as: (UInt64, UInt32, UInt32).self)
    {
      blocks.append(Block(position: position, nextOffset: Offset(next), bytes: bytes, checksum: checksum))
      position += UInt64(bytes)
    }
    guard position == end else { throw file.damaged(at: end, "the blocks of a run do not add up") }
    return blocks
  }

  /// - Parameter trustsBlock: whether the block's checksum is enough. ``MergedFileWriter`` has verified those of the
  ///   batches after it, so only code that copies or compares them repeats that.
  func batches(
    in block: Block, of partition: PartitionNumber, trustsBlock: Bool = false
  ) throws(LogError) -> [MergedBatch] {
    let bytes = try file.read(at: block.position, count: Int(block.bytes), checksum: block.checksum)
    do { return try MergedBatch.decode(block: bytes, of: partition, isVerified: trustsBlock) } catch {
      throw file.damaged(at: block.position, "\(error)")
    }
  }

  /// Checks every byte.
  func verify(as expected: MergedFile) throws(LogError) -> [StoredRun] {
    let runs = try runs(of: expected)
    for run in runs { try verify(blocks(of: run)) }
    return runs
  }

  func verify(_ blocks: [Block]) throws(LogError) {
    for block in blocks { _ = try file.read(at: block.position, count: Int(block.bytes), checksum: block.checksum) }
  }
}
