import LogFormat
import NIOCore
import ReplicatedState

/// The directories of some stored files in one local file, sorted by partition and offset. Only a summary stays in memory.
///
/// It is derived: another member or the objects themselves give it back. `docs/internals/formats.md` has the layout.
final class RunIndex: Sendable {
  static let suffix = ".runs"
  /// An index is written again when one of its files goes. These keep that to 10 MiB, and a span to 20 KiB.
  static let (maximumFiles, maximumRuns) = (256, 128 << 10)
  /// One file may have more runs than ``maximumRuns``, but not this many bytes of them.
  static let maximumBytes = 256 << 20

  /// "PLR" and the format version.
  private static let magic: UInt32 = 0x01_52_4C_50
  /// A run and the number of its file.
  private static let entryBytes = StoredRun.encodedBytes + 4
  /// The length and the checksum of the summary, and the magic number.
  private static let trailerBytes = 12
  private static let runsInSpan = 256

  /// The sums over a set of runs.
  struct Totals: Equatable, Sendable {
    var count: UInt64 = 0
    var bytes: UInt64 = 0
    var storedOffsets: UInt64 = 0

    mutating func add(_ run: Run) {
      (count, bytes, storedOffsets) = (count + 1, bytes + run.bytes, storedOffsets + run.storedOffsets)
    }

    static func - (left: Self, right: Self) -> Self {
      Totals(
        count: left.count - right.count, bytes: left.bytes - right.bytes,
        storedOffsets: left.storedOffsets - right.storedOffsets)
    }
  }

  struct Member: Sendable {
    var file: MergedFile
    var totals = Totals()
    /// When its newest batch was appended.
    var latest = Timestamp(microseconds: .min)
  }

  /// Runs of one partition that follow each other without a gap, and are read together.
  struct Span: Sendable {
    var partition: PartitionNumber
    var checksum: UInt32
    var entries: Range<UInt32>
    var offsets: Range<Offset>
    var times: ClosedRange<Timestamp>
    var bytes: UInt64

    /// As one run.
    var run: Run {
      Run(partition: partition, offsets: offsets, times: times, bytes: bytes, cleanedThrough: offsets.lowerBound)
    }
  }

  struct Entry {
    /// In ``members``.
    var member: Int
    var stored: StoredRun
  }

  /// An index replaces all earlier ones with which it shares a file.
  let number: UInt64
  let members: [Member]
  /// In the order of partitions and offsets.
  let spans: [Span]

  var name: String { Self.name(number) }
  var runCount: Int { Int(spans.last?.entries.upperBound ?? 0) }

  static func name(_ number: UInt64) -> String { Store.name(LogIndex(number), suffix: suffix) }

  /// nil for the name of any other file.
  static func number(inName name: String) -> UInt64? {
    name.hasSuffix(suffix) ? UInt64(name.dropLast(suffix.count)) : nil
  }

  // MARK: Writing

  static func encoded(_ directories: [FileDirectory]) -> ByteBuffer {
    var members = directories.map { Member(file: $0.file) }
    let entries = directories.enumerated().flatMap { member, directory in
      directory.runs.map { Entry(member: member, stored: $0) }
    }
    let order = entries.indices.sorted {
      let (left, right) = (entries[$0].stored.run, entries[$1].stored.run)
      return (left.partition, left.offsets.lowerBound) < (right.partition, right.offsets.lowerBound)
    }
    var (buffer, spans) = (ByteBuffer(), [Span]())
    buffer.reserveCapacity(entries.count * entryBytes)
    for (number, entry) in zip(UInt32(0)..., order.lazy.map { entries[$0] }) {
      let run = entry.stored.run
      members[entry.member].totals.add(run)
      members[entry.member].latest = max(members[entry.member].latest, run.times.upperBound)
      entry.stored.encode(into: &buffer)
      buffer.writeInteger(UInt32(entry.member), endianness: .little)
      var span = Span(
        partition: run.partition, checksum: 0, entries: number..<number + 1, offsets: run.offsets, times: run.times,
        bytes: run.bytes)
      if let last = spans.last, last.partition == run.partition, last.offsets.upperBound == run.offsets.lowerBound,
        last.entries.count < runsInSpan
      {
        spans.removeLast()
        (span.entries, span.bytes) = (last.entries.lowerBound..<number + 1, last.bytes + run.bytes)
        span.offsets = last.offsets.lowerBound..<run.offsets.upperBound
        span.times = min(last.times.lowerBound, run.times.lowerBound)...max(last.times.upperBound, run.times.upperBound)
      }
      spans.append(span)
    }
    var summary = ByteBuffer()
    summary.writeFiles(members.map(\.file))
    for member in members {
      summary.writeMultipleIntegers(
        member.totals.count, member.totals.bytes, member.totals.storedOffsets, member.latest.microseconds,
        endianness: .little)
    }
    summary.writeList(spans) { summary, span in
      let bytes = buffer.getSlice(
        at: Int(span.entries.lowerBound) * entryBytes, length: span.entries.count * entryBytes)
      summary.writeMultipleIntegers(
        span.partition.rawValue, CRC32C.checksum(of: bytes ?? ByteBuffer()), UInt32(span.entries.count),
        span.offsets.lowerBound.rawValue, span.offsets.upperBound.rawValue, span.times.lowerBound.microseconds,
        span.times.upperBound.microseconds, span.bytes, endianness: .little)
    }
    buffer.writeImmutableBuffer(summary)
    buffer.writeMultipleIntegers(
      UInt32(summary.readableBytes), CRC32C.checksum(of: summary), magic, endianness: .little)
    return buffer
  }

  // MARK: Reading

  /// Reads the summary only.
  init(_ number: UInt64, from file: any File) throws(LogError) {
    let size = try file.size()
    guard (Self.trailerBytes...Self.maximumBytes).contains(Int(clamping: size)) else {
      throw file.damaged(at: 0, "it has \(size) bytes")
    }
    let end = size - UInt64(Self.trailerBytes)
    var trailer = try file.read(at: end, count: Self.trailerBytes)
    guard
      let (length, checksum, magic) = trailer.readMultipleIntegers(
        endianness: .little, as: (UInt32, UInt32, UInt32).self), magic == Self.magic, length <= end
    else { throw file.damaged(at: end, "its trailer is not valid") }
    let start = end - UInt64(length)
    var summary = try file.read(at: start, count: Int(length), checksum: checksum)
    guard let found = try? Self.summary(from: &summary, entryCount: UInt32(start / UInt64(Self.entryBytes))) else {
      throw file.damaged(at: start, "its summary is not valid")
    }
    (self.number, members, spans) = (number, found.members, found.spans)
  }

  private static func summary(
    from buffer: inout ByteBuffer, entryCount: UInt32
  ) throws(TopicFormatError) -> (members: [Member], spans: [Span]) {
    var (members, spans, next) = ([Member](), [Span](), UInt32(0))
    for file in try buffer.readFiles() {
      let totals = try Totals(
        count: buffer.readNumber(), bytes: buffer.readNumber(), storedOffsets: buffer.readNumber())
      members.append(Member(file: file, totals: totals, latest: try buffer.readTime()))
    }
    let all = try buffer.readCount()
    spans.reserveCapacity(min(all.count, Int(entryCount)))
    for _ in all {
      let partition = PartitionNumber(try buffer.readNumber())
      let (checksum, count): (UInt32, UInt32) = try (buffer.readNumber(), buffer.readNumber())
      let (start, end): (Offset, Offset) = try (buffer.readOrdinal(), buffer.readOrdinal())
      let (first, last) = try (buffer.readTime(), buffer.readTime())
      guard start < end, first <= last, count <= entryCount - next else { throw .invalid("a span is malformed") }
      spans.append(
        Span(
          partition: partition, checksum: checksum, entries: next..<next + count, offsets: start..<end,
          times: first...last, bytes: try buffer.readNumber()))
      next += count
    }
    return (members, spans)
  }

  /// Those that end behind `offset`.
  func spans(of partition: PartitionNumber, from offset: Offset) -> ArraySlice<Span> {
    let first = spans.sortedIndex { ($0.partition, $0.offsets.upperBound) <= (partition, offset) }
    return spans[first...].prefix { $0.partition == partition }
  }

  func entries(of span: Span, in file: any File) throws(LogError) -> [Entry] {
    let position = UInt64(span.entries.lowerBound) * UInt64(Self.entryBytes)
    var bytes = try file.read(at: position, count: span.entries.count * Self.entryBytes, checksum: span.checksum)
    var entries: [Entry] = []
    entries.reserveCapacity(span.entries.count)
    for _ in span.entries {
      guard let stored = try? StoredRun(from: &bytes), let member = try? bytes.readNumber() as UInt32,
        member < members.count
      else { throw file.damaged(at: position, "a run is not valid") }
      entries.append(Entry(member: Int(member), stored: stored))
    }
    return entries
  }

  /// Reads all of it, and checks each directory against the checksum in its file's name.
  func directories(
    in file: any File, where isWanted: (MergedFile) -> Bool = { _ in true }
  ) throws(LogError) -> [FileDirectory] {
    let wanted = members.map { isWanted($0.file) }
    var runs = members.map { _ in [StoredRun]() }
    for span in spans {
      for entry in try entries(of: span, in: file) where wanted[entry.member] {
        runs[entry.member].append(entry.stored)
      }
    }
    var directories: [FileDirectory] = []
    for (number, member) in members.enumerated() where wanted[number] {
      guard let directory = FileDirectory(member.file, checking: runs[number]) else {
        throw file.damaged(at: 0, "it has other runs than \(member.file.name)")
      }
      directories.append(directory)
    }
    return directories
  }
}
