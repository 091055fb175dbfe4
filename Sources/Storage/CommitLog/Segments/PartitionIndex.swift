import LogFormat
import NIOCore
import Synchronization

/// Where a segment has the batches of each partition: in memory while the segment grows, then in a file that is mapped.
///
/// Like ``Index`` it only saves time. What it says is compared with the store when it is used, and a file that is missing or wrong
/// is made anew.
final class PartitionIndex: Sendable {
  static let suffix = ".partitions"
  private static let headerBytes = 64
  /// "PLP" and the format version.
  private static let magic: UInt32 = 0x01_50_4C_50

  /// 400 KiB of locations: several for each of a thousand partitions.
  private static let maximumUnsorted = 8192

  private let content: Mutex<Content>
  /// Not in `content` yet. One at a time, each would miss the processor's cache on the way to its partition. Locked first.
  private let unsorted = Mutex<[StoredBatch]>([])

  private enum Content {
    case growing(BatchLocations)
    case sealed(any MemoryMap, runs: Int)
    /// A sealed segment of the first format has no partitions.
    case absent
  }

  private init(_ content: sending Content) {
    self.content = Mutex(content)
  }

  /// Creates the index of a segment that is still growing.
  convenience init(_ locations: BatchLocations = BatchLocations()) {
    self.init(.growing(locations))
  }

  func append(_ batches: [StoredBatch]) {
    unsorted.withLock { $0 += batches }
    sortIn(atLeast: Self.maximumUnsorted)
  }

  private func sortIn(atLeast count: Int = 1) {
    unsorted.withLock { batches in
      guard batches.count >= count else { return }
      change { locations in
        for batch in batches { locations.append(batch) }
      }
      batches = []
    }
  }

  /// - Parameter logEnd: the next offset of topic `log` at that position.
  func truncate(from position: FilePosition, logEnd: Offset) {
    sortIn()
    change { locations in
      locations.truncate(from: position)
      locations.times.truncate(.log, from: logEnd)
    }
  }

  private func change(_ body: (inout BatchLocations) -> Void) {
    content.withLock { content in
      guard case .growing(var locations) = content else { preconditionFailure("a sealed segment gets no more batches") }
      // Held twice, it would be copied.
      content = .growing(BatchLocations())
      body(&locations)
      content = .growing(locations)
    }
  }

  /// The batches of a partition from the last one on that begins at `offset` or before; at most `limit`. All after it when it is
  /// before the first.
  func batches(of partition: PartitionNumber, from offset: Offset, limit: Int) -> [BatchLocation] {
    sortIn()
    return content.withLock { content in
      switch content {
      case .growing(let locations): locations.batches(of: partition, from: offset, limit: limit)
      case .sealed(let memory, let runs):
        SealedLocations(bytes: UnsafeRawBufferPointer(memory.bytes), runs: runs)
          .batches(of: partition, from: offset, limit: limit)
      case .absent: []
      }
    }
  }

  /// The number of batches of each partition.
  var batchCounts: [PartitionNumber: Int] {
    sortIn()
    let runs: [(PartitionNumber, Int)] = content.withLock { content in
      switch content {
      case .growing(let locations): locations.sortedRuns.map { ($0.partition, $0.entries.count) }
      case .sealed(let memory, let runs):
        SealedLocations(bytes: UnsafeRawBufferPointer(memory.bytes), runs: runs).batchCounts
      case .absent: []
      }
    }
    return Dictionary(runs, uniquingKeysWith: +)
  }

  /// nil for a sealed segment, whose ``TimeIndex`` has them.
  func timedRanges(of partition: PartitionNumber) -> [TimedRange]? { withTimes { $0[partition] } }

  func saveTimes(of owner: TimeIndex.Owner, in directory: Directory) {
    guard let times = withTimes({ $0 }) else { return }
    TimeIndex.save(
      TimeIndex.encoded(times.all, of: owner, hasUnknownBounds: times.hasUnknownBounds), of: owner, in: directory)
  }

  private func withTimes<Value: Sendable>(_ body: (SegmentTimeRanges) -> Value) -> Value? {
    sortIn()
    return content.withLock { content -> Value? in
      guard case .growing(let locations) = content else { return nil }
      return body(locations.times)
    }
  }

  /// Writes the file, when there is space for it: without, it is made anew when it is missed. Nothing to sync, for the same reason.
  func seal(in directory: Directory, header: StoreHeader) throws(LogError) {
    sortIn()
    let locations = content.withLock { content -> BatchLocations? in
      guard case .growing(let locations) = content else { return nil }
      return locations
    }
    guard let locations else { return }
    do throws(LogError) {
      try Self.write(locations, in: directory, header)
    } catch {
      guard case .noSpace = error else { throw error }
    }
  }

  private static func write(
    _ locations: BatchLocations, in directory: Directory, _ header: StoreHeader
  ) throws(LogError) {
    let name = Store.name(header.base.nextIndex, suffix: suffix)
    // Removed first: a reader may still have the old one mapped, which must not shrink under it.
    try directory.remove(name)
    do throws(LogError) {
      try directory.open(name, .created).write([encoded(locations, header)], at: 0)
    } catch {
      do throws(LogError) { try directory.remove(name) } catch {}
      throw error
    }
  }

  /// Opens the index of a sealed segment, or makes it from the store.
  static func open(of store: Store, in directory: Directory, rebuilds: IndexRebuilds) throws(LogError) -> PartitionIndex
  {
    guard store.header.format >= .topics else { return PartitionIndex(.absent) }
    if let present = try openFile(of: store, in: directory) { return present }
    rebuilds.add()
    return try make(of: store, in: directory)
  }

  /// nil when the file is missing or not that of this segment.
  private static func openFile(of store: Store, in directory: Directory) throws(LogError) -> PartitionIndex? {
    let name = Store.name(store.header.base.nextIndex, suffix: suffix)
    guard directory.has(name) else { return nil }
    let file = try directory.open(name, .existing)
    let length = try file.size()
    let head = try file.read(at: 0, count: headerBytes)
    guard Checksummed.check(head, magic: magic, minimumBytes: headerBytes) == nil,
      let runs = head.getInteger(at: 48, endianness: .little, as: UInt32.self),
      let entries = head.getInteger(at: 52, endianness: .little, as: UInt32.self),
      head == Self.head(store.header, runs: runs, entries: entries),
      length == UInt64(headerBytes + Int(runs) * SealedLocations.runBytes + Int(entries) * BatchLocations.Entry.bytes)
    else { return nil }
    return PartitionIndex(.sealed(try file.map(length: Int(length)), runs: Int(runs)))
  }

  /// Reads the store, for a segment that gets no more batches.
  static func make(of store: Store, in directory: Directory) throws(LogError) -> PartitionIndex {
    var cursor = store.scan(to: FilePosition(try store.file.size()))
    var locations = BatchLocations()
    while case .batch(let entry, let position) = try cursor.next() { locations.add(entry, at: position) }
    let index = PartitionIndex(locations)
    // The index of a damaged store covers only its front, and must not outlive the damage.
    guard case .end = try cursor.next() else { return index }
    try index.seal(in: directory, header: store.header)
    return index
  }

  /// The bytes of the file.
  static func encoded(_ locations: BatchLocations, _ header: StoreHeader) -> ByteBuffer {
    let runs = locations.sortedRuns
    var buffer = head(header, runs: UInt32(runs.count), entries: UInt32(locations.count))
    buffer.reserveCapacity(
      headerBytes + runs.count * SealedLocations.runBytes + locations.count * BatchLocations.Entry.bytes)
    var first: UInt32 = 0
    for run in runs {
      buffer.writeMultipleIntegers(
        run.partition.rawValue, first, UInt32(run.entries.count), UInt32(0), run.base.rawValue, endianness: .little)
      first += UInt32(run.entries.count)
    }
    for entry in runs.lazy.flatMap(\.entries) {
      buffer.writeMultipleIntegers(entry.offset, entry.position, endianness: .little)
    }
    return buffer
  }

  private static func head(_ header: StoreHeader, runs: UInt32, entries: UInt32) -> ByteBuffer {
    var buffer = ByteBuffer()
    buffer.writeMultipleIntegers(
      magic, UInt32(0), header.base.nextIndex.rawValue, header.base.nextOffset.rawValue, header.incarnation.high,
      header.incarnation.low, UInt64(0), runs, entries, UInt64(0), endianness: .little)
    buffer.setInteger(Checksummed.checksum(of: buffer), at: Checksummed.position, endianness: .little)
    return buffer
  }

  /// The mapped file behind its header: the runs, then the entries of all of them.
  private struct SealedLocations {
    static let runBytes = 24

    let bytes: UnsafeRawBufferPointer
    let runs: Int

    private struct Run {
      var partition: PartitionNumber
      var first: Int
      var count: Int
      var base: Offset
    }

    private func runNumbered(_ number: Int) -> Run {
      let start = PartitionIndex.headerBytes + number * Self.runBytes
      return Run(
        partition: PartitionNumber(integer(at: start)), first: Int(integer(at: start + 4) as UInt32),
        count: Int(integer(at: start + 8) as UInt32), base: Offset(integer(at: start + 16)))
    }

    var batchCounts: [(PartitionNumber, Int)] {
      let available = bytes.count / BatchLocations.Entry.bytes
      return (0..<runs).map(runNumbered).map { ($0.partition, min($0.count, available)) }
    }

    private func integer<T: FixedWidthInteger>(at position: Int) -> T {
      T(littleEndian: bytes.loadUnaligned(fromByteOffset: position, as: T.self))
    }

    func batches(of partition: PartitionNumber, from offset: Offset, limit: Int) -> [BatchLocation] {
      let reached = SortedSearch.lastIndex(below: runs) { number in
        let run = runNumbered(number)
        return (run.partition, run.base) <= (partition, offset)
      }
      if let reached {
        let run = runNumbered(reached)
        if run.partition == partition { return batches(of: run, from: offset, limit: limit) }
      }
      // Before the first one of the partition, if it has any.
      let next = reached.map { $0 + 1 } ?? 0
      guard next < runs else { return [] }
      let run = runNumbered(next)
      return run.partition == partition ? batches(of: run, from: run.base, limit: limit) : []
    }

    private func batches(of run: Run, from offset: Offset, limit: Int) -> [BatchLocation] {
      let start = PartitionIndex.headerBytes + runs * Self.runBytes
      // Pages that were lost in a crash may claim anything.
      let available = (bytes.count - start) / BatchLocations.Entry.bytes
      guard run.first <= available, run.count <= available - run.first, offset >= run.base else { return [] }
      func entry(_ number: Int) -> (offset: UInt32, position: UInt32) {
        let position = start + (run.first + number) * BatchLocations.Entry.bytes
        return (integer(at: position), integer(at: position + 4))
      }
      let distance = offset.rawValue - run.base.rawValue
      let first = SortedSearch.lastIndex(below: run.count) { UInt64(entry($0).offset) <= distance } ?? 0
      return (first..<first + min(run.count - first, limit)).map { number in
        let entry = entry(number)
        return BatchLocation(
          offset: Offset(run.base.rawValue &+ UInt64(entry.offset)), position: FilePosition(UInt64(entry.position)))
      }
    }
  }
}

extension BatchLocations {
  /// The batches of an entry that stands there in a store.
  mutating func add(_ entry: RecordBatch, at position: FilePosition) {
    entry.forEachStoredBatch(at: position) { append($0) }
  }
}
