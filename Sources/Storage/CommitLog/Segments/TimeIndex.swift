import LogFormat
import NIOCore
import ReplicatedState

/// The ``TimedRange``s of one segment or merged file, in a file beside it. `docs/internals/formats.md` has the layout.
///
/// It is derived from the records, so it is never synced: every part has a checksum, and a lookup rebuilds what is missing or damaged.
struct TimeIndex {
  static let suffix = ".times"

  /// "PLX" and the format version.
  private static let magic: UInt32 = 0x01_58_4C_50
  private static let (headerBytes, rowBytes, rangeBytes) = (16, 44, 20)

  /// The file that an index describes.
  enum Owner: Hashable, Sendable {
    /// The seed stands for the segment's entries. A truncation gives the same name to other entries, also in a release that leaves
    /// the index behind.
    case segment(LogIndex, seed: UInt32)
    case merged(MergedFile)

    init(segment: StoreHeader, before next: StoreHeader) {
      var identity = ByteBuffer()
      identity.writeMultipleIntegers(
        segment.incarnation.high, segment.incarnation.low, segment.base.nextIndex.rawValue,
        next.base.nextIndex.rawValue, next.base.lastTerm.rawValue, next.maximumAppendTime.microseconds,
        endianness: .little)
      self = .segment(segment.base.nextIndex, seed: CRC32C.checksum(of: identity))
    }

    /// The name of the index.
    var name: String {
      switch self {
      case .segment(let base, _): Store.name(base, suffix: TimeIndex.suffix)
      case .merged(let file): file.name + TimeIndex.suffix
      }
    }

    fileprivate var seed: UInt32 {
      switch self {
      case .segment(_, let seed): seed
      case .merged(let file): file.checksum
      }
    }
  }

  /// Ranges of one partition that follow each other without a gap.
  struct Row {
    var partition: PartitionNumber
    var summary: TimedRange
    fileprivate var first: UInt32
    fileprivate var count: UInt32
    fileprivate var checksum: UInt32
  }

  /// See ``SegmentTimeRanges/hasUnknownBounds``.
  let hasUnknownBounds: Bool
  private let file: any File
  private let seed: UInt32
  private let rowCount: Int

  // MARK: Writing

  /// - Parameter ranges: each partition's, in the order of their offsets.
  static func encoded(
    _ ranges: [PartitionNumber: [TimedRange]], of owner: Owner, hasUnknownBounds: Bool = false
  ) -> ByteBuffer {
    var (rows, body) = (ByteBuffer(), ByteBuffer())
    for (partition, all) in ranges.sorted(by: { $0.key < $1.key }) {
      for row in all.chunks(where: { $0.offsets.upperBound == $1.offsets.lowerBound }) {
        let (summary, rowStart, bodyStart) = (TimedRange(covering: row), rows.writerIndex, body.writerIndex)
        for range in row {
          body.writeMultipleIntegers(
            range.offsets.upperBound.rawValue, range.latest.microseconds, UInt32(clamping: range.bytes),
            endianness: .little)
        }
        rows.writeMultipleIntegers(
          partition.rawValue, summary.offsets.lowerBound.rawValue, summary.offsets.upperBound.rawValue,
          summary.latest.microseconds, UInt32(bodyStart / rangeBytes), UInt32(row.count),
          checksum(of: body, in: bodyStart..<body.writerIndex, seed: 0), endianness: .little)
        rows.writeInteger(checksum(of: rows, in: rowStart..<rows.writerIndex, seed: owner.seed), endianness: .little)
      }
    }
    var buffer = ByteBuffer()
    buffer.writeMultipleIntegers(
      magic, UInt32(0), UInt32(rows.readableBytes / rowBytes), UInt32(hasUnknownBounds ? 1 : 0), endianness: .little)
    buffer.setInteger(Checksummed.checksum(of: buffer, seed: owner.seed), at: Checksummed.position, endianness: .little)
    buffer.writeImmutableBuffer(rows)
    buffer.writeImmutableBuffer(body)
    return buffer
  }

  private static func checksum(of buffer: ByteBuffer, in range: Range<Int>, seed: UInt32) -> UInt32 {
    buffer.withUnsafeReadableBytes { CRC32C.checksum(UnsafeRawBufferPointer(rebasing: $0[range]), continuing: seed) }
  }

  /// Replaces the file in one step, because readers may have it open. No append or merge fails for lack of an index.
  ///
  /// - Returns: whether it was written.
  @discardableResult
  static func save(_ encoded: ByteBuffer, of owner: Owner, in directory: Directory) -> Bool {
    let temporary = owner.name + Directory.temporarySuffix
    do throws(LogError) {
      try directory.open(temporary, .created).write([encoded], at: 0)
      try directory.fileSystem.rename(directory.path(of: temporary), to: directory.path(of: owner.name))
      return true
    } catch {
      try? directory.remove(temporary)
      return false
    }
  }

  // MARK: Reading

  init(_ file: any File, of owner: Owner) throws(LogError) {
    let header = try file.read(at: 0, count: Self.headerBytes)
    guard Checksummed.check(header, magic: Self.magic, minimumBytes: Self.headerBytes, seed: owner.seed) == nil,
      var fields = header.getSlice(at: header.readerIndex + 8, length: 8),
      let (rows, flags) = fields.readMultipleIntegers(endianness: .little, as: (UInt32, UInt32).self)
    else { throw file.damaged(at: 0, "its header is not valid, or is that of other records") }
    (self.file, seed, rowCount, hasUnknownBounds) = (file, owner.seed, Int(rows), flags != 0)
  }

  /// The partition's last row that begins at `offset` or before.
  func row(of partition: PartitionNumber, at offset: Offset) throws(LogError) -> Row? {
    var (rest, found) = (0..<rowCount, Row?.none)
    while !rest.isEmpty {
      let middle = (rest.lowerBound + rest.upperBound) / 2
      let row = try row(numbered: middle)
      if (row.partition, row.summary.offsets.lowerBound) <= (partition, offset) {
        (rest, found) = (middle + 1..<rest.upperBound, row)
      } else {
        rest = rest.lowerBound..<middle
      }
    }
    return found?.partition == partition ? found : nil
  }

  private func row(numbered number: Int) throws(LogError) -> Row {
    let position = UInt64(Self.headerBytes + number * Self.rowBytes)
    let bytes = try file.read(at: position, count: Self.rowBytes)
    var fields = bytes
    guard
      let (partition, start, end, latest, first, count, checksum, own) = fields.readMultipleIntegers(
        endianness: .little, as: (UInt32, UInt64, UInt64, Int64, UInt32, UInt32, UInt32, UInt32).self),
      own == Self.checksum(of: bytes, in: 0..<Self.rowBytes - MemoryLayout<UInt32>.size, seed: seed), start < end
    else { throw file.damaged(at: position, "a row is not valid") }
    return Row(
      partition: PartitionNumber(partition),
      summary: TimedRange(offsets: Offset(start)..<Offset(end), latest: Timestamp(microseconds: latest)), first: first,
      count: count, checksum: checksum)
  }

  func ranges(of row: Row) throws(LogError) -> [TimedRange] {
    let position = UInt64(Self.headerBytes + rowCount * Self.rowBytes + Int(row.first) * Self.rangeBytes)
    var bytes = try file.read(at: position, count: Int(row.count) * Self.rangeBytes, checksum: row.checksum)
    var (ranges, start) = ([TimedRange](), row.summary.offsets.lowerBound)
    while let (end, latest, size) = bytes.readMultipleIntegers(endianness: .little, as: (UInt64, Int64, UInt32).self) {
      guard start < Offset(end) else { throw file.damaged(at: position, "a range ends before it begins") }
      ranges.append(TimedRange(offsets: start..<Offset(end), latest: Timestamp(microseconds: latest), bytes: Int(size)))
      start = Offset(end)
    }
    return ranges
  }

  /// Reads and checks all of it.
  func allRanges() throws(LogError) -> [PartitionNumber: [TimedRange]] {
    let size = try file.size()
    guard size >= Self.headerBytes + rowCount * Self.rowBytes else { throw file.damaged(at: size, "rows are missing") }
    let copy = MemoryFile(file.path, try file.read(at: 0, count: Int(size)))
    let index = TimeIndex(hasUnknownBounds: hasUnknownBounds, file: copy, seed: seed, rowCount: rowCount)
    var all: [PartitionNumber: [TimedRange]] = [:]
    for number in 0..<rowCount {
      let row = try index.row(numbered: number)
      all[row.partition, default: []] += try index.ranges(of: row)
    }
    return all
  }

  private init(hasUnknownBounds: Bool, file: any File, seed: UInt32, rowCount: Int) {
    (self.hasUnknownBounds, self.file, self.seed, self.rowCount) = (hasUnknownBounds, file, seed, rowCount)
  }
}

extension Array {
  /// Splits it between all neighbours that do not belong together.
  func chunks(where belongTogether: (Element, Element) -> Bool) -> [ArraySlice<Element>] {
    var (chunks, start) = ([ArraySlice<Element>](), 0)
    for end in indices where end + 1 == count || !belongTogether(self[end], self[end + 1]) {
      chunks.append(self[start...end])
      start = end + 1
    }
    return chunks
  }
}
