import Glibc
import LogFormat
import NIOCore
import ReplicatedState
import Synchronization

/// A file of batches, back to back after its header and checkpoint, with sync marks between some of them and zeros after
/// the last.
final class Store: Sendable {
  let file: any File
  let directory: Directory
  let header: StoreHeader
  /// Whether the checkpoint has passed its checksum: parts of it may be read by themselves then.
  private let isCheckpointSound = Atomic(false)

  static let suffix = ".store"
  var firstPosition: FilePosition { header.firstPosition }

  private init(file: any File, header: StoreHeader, directory: Directory) {
    self.directory = directory
    self.file = file
    self.header = header
  }

  /// The name of a segment's file: its first *index*, for two segments can share a base offset when the first holds no
  /// records, but never an index.
  static func name(_ base: LogIndex, suffix: String = Store.suffix) -> String {
    let digits = String(base.rawValue)
    // UInt64.max has 20 digits. Each read of a merged file comes here, and repeating a `Character` is slow.
    return String(decoding: repeatElement(UInt8(ascii: "0"), count: 20 - digits.utf8.count), as: UTF8.self) + digits
      + suffix
  }

  /// The index in a name made by ``name(_:suffix:)``.
  static func baseIndex(ofName name: String, suffix: String = Store.suffix) -> LogIndex? {
    guard name.hasSuffix(suffix), let index = UInt64(name.dropLast(suffix.count)).map(LogIndex.init),
      Store.name(index, suffix: suffix) == name
    else { return nil }
    return index
  }

  /// Makes a store that begins with this state, and nothing else yet.
  static func create(
    in directory: Directory, base: LogEnd, incarnation: LogIncarnation, previous: StoreHeader.SealedSegment?,
    state: DerivedState, format: StoreFormat, omitsLargeTables: Bool = false
  ) throws(LogError) -> Store {
    let (header, checkpoint) = StoreHeader.make(
      base: base, incarnation: incarnation, previous: previous, state: state, format: format,
      omitsLargeTables: omitsLargeTables)
    let file = try directory.create(
      name(base.nextIndex), content: [header.encoded(), checkpoint], allocating: header.firstPosition.rawValue)
    return Store(file: file, header: header, directory: directory)
  }

  static func open(
    in directory: Directory, base: LogIndex, incarnation: LogIncarnation, _ mode: FileMode = .existing
  ) throws(LogError) -> Store {
    let file = try directory.open(name(base), mode)
    let header: StoreHeader
    switch StoreHeader.decode(try file.read(at: 0, count: StoreHeader.bytes)) {
    case .failure(let failure):
      throw .damaged(file: file.path, position: FilePosition(0), what: "header " + failure.what)
    case .success(let decoded): header = decoded
    }
    guard header.base.nextIndex == base else {
      throw .damaged(
        file: file.path, position: FilePosition(8),
        what: "its header says it begins with index \(header.base.nextIndex)")
    }
    guard header.incarnation == incarnation else {
      throw .damaged(
        file: file.path, position: FilePosition(32),
        what: "it belongs to another log (\(header.incarnation), this one is \(incarnation))")
    }
    return Store(file: file, header: header, directory: directory)
  }

  /// Removes a segment's files, the store durably before anything else happens: were two removals reordered by a crash, there
  /// would be a gap.
  static func removeFiles(base: LogIndex, in directory: Directory) throws(LogError) {
    try directory.remove(name(base))
    try directory.sync()
    try removeIndexes(base: base, in: directory)
    try directory.remove(name(base, suffix: StateFile.suffix))
    if case let copy = name(base, suffix: HeadCopy.suffix), directory.has(copy) { try directory.remove(copy) }
  }

  static func removeIndexes(base: LogIndex, in directory: Directory) throws(LogError) {
    try directory.remove(name(base, suffix: Index.suffix))
    try directory.remove(name(base, suffix: PartitionIndex.suffix))
    try directory.remove(name(base, suffix: TimeIndex.suffix))
  }

  /// Ends the file here, durably. A file that is shorter in the page cache already may be longer on the disk.
  func cut(at position: FilePosition) throws(LogError) {
    try file.truncate(to: position.rawValue)
    try file.sync()
  }

  /// The state of the log before this segment.
  func checkpoint() throws(LogError) -> DerivedState {
    let state = try partialCheckpoint()
    return header.omitsLargeTables ? try recoverState() : state
  }

  /// The same, but producers, groups and transactions may be left out.
  func partialCheckpoint() throws(LogError) -> DerivedState {
    guard
      let state = DerivedState(
        decoding: try checkpointBytes(), maximumAppendTime: header.maximumAppendTime,
        omitsLargeTables: header.omitsLargeTables)
    else {
      throw damaged(at: Self.checkpointPosition, "the checkpoint passes its checksum but is not valid")
    }
    return state
  }

  static let checkpointPosition = FilePosition(UInt64(StoreHeader.bytes))

  /// Reads the checkpoint again, even if it was sound before.
  func verifyCheckpoint() throws(LogError) { _ = try checkpointBytes() }

  func verifyLength(_ sealed: FilePosition) throws(LogError) {
    let size = FilePosition(try file.size())
    guard size != sealed else { return }
    throw damaged(at: min(size, sealed), "it has \(size) bytes, but had \(sealed) when it was sealed")
  }

  /// Reads all batches before `limit`.
  /// - Returns: the end of the log there.
  @discardableResult
  func verifyEntries(to limit: FilePosition) throws(LogError) -> LogEnd {
    var cursor = scan(to: limit)
    while true {
      switch try cursor.next() {
      case .batch: continue
      case .end: return cursor.expected ?? header.base
      case .invalid(let what): throw damaged(at: cursor.position, what)
      }
    }
  }

  /// The same store, read no faster than `pace` allows.
  func paced(by pace: @escaping ReadPace) -> Store {
    Store(file: PacedFile(file, pace), header: header, directory: directory)
  }

  private func checkpointBytes() throws(LogError) -> ByteBuffer {
    let bytes = try file.read(at: Self.checkpointPosition.rawValue, count: Int(header.checkpointBytes))
    guard bytes.readableBytes == header.checkpointBytes, CRC32C.checksum(of: bytes) == header.checkpointChecksum else {
      throw damaged(
        at: Self.checkpointPosition, "the checkpoint of \(header.checkpointBytes) bytes fails its checksum")
    }
    isCheckpointSound.store(true, ordering: .relaxed)
    return bytes
  }

  /// The next offset of a partition as it was before this segment, read from its row of the checkpoint alone; nil when there was no such
  /// partition.
  func nextOffset(of partition: PartitionNumber) throws(LogError) -> Offset? {
    guard header.partitionRows > 0 else { return nil }
    if !isCheckpointSound.load(ordering: .relaxed) { _ = try checkpointBytes() }
    let start = UInt64(StoreHeader.bytes) + UInt64(header.partitionRows)
    var low = 0
    var high = Int(try file.read(at: start, count: 4).getInteger(at: 0, endianness: .little, as: UInt32.self) ?? 0)
    // Numbers ascend from 1, with gaps only where topics were deleted. So this is mostly the row.
    var middle = min(high, Int(partition.rawValue)) - 1
    while (low..<high).contains(middle) {
      let location = start + UInt64(TopicTable.headerBytes + middle * TopicPartition.encodedBytes)
      var bytes = try file.read(at: location, count: TopicPartition.encodedBytes)
      let row: TopicPartition
      do throws(TopicFormatError) { row = try TopicPartition(from: &bytes) } catch {
        throw damaged(at: FilePosition(location), "the row of a partition is not valid: \(error)")
      }
      if row.number == partition { return row.nextOffset }
      let distance = abs(Int(partition.rawValue) - Int(row.number.rawValue))
      if row.number < partition {
        low = middle + 1
        high = min(high, low + distance)
      } else {
        high = middle
        low = max(low, high - distance)
      }
      middle = (low + high) / 2
    }
    return nil
  }

  /// Whether the partition's number had been given before this segment.
  func follows(creationOf partition: PartitionNumber) throws(LogError) -> Bool {
    guard header.partitionRows > 0 else { return false }
    var table = try file.read(
      at: UInt64(StoreHeader.bytes) + UInt64(header.partitionRows), count: TopicTable.headerBytes)
    guard let (_, _, nextNumber) = table.readMultipleIntegers(endianness: .little, as: (UInt32, UInt32, UInt32).self)
    else { return false }
    return partition.rawValue < nextNumber
  }

  func damaged(at position: FilePosition, _ what: String) -> LogError {
    .damaged(file: file.path, position: position, what: what)
  }

  /// A walk over the whole store.
  func scan(to limit: FilePosition) -> StoreCursor {
    StoreCursor(
      self, from: firstPosition, to: limit, expecting: header.base, windowBytes: StoreCursor.scanWindow)
  }

  /// A mark that everything before `position` is synced.
  func mark(at position: FilePosition) -> ByteBuffer {
    SyncMark(position: position).encoded(seed: header.incarnation.checksumSeed)
  }

  /// The classification of invalid bytes after the last good batch of a log.
  enum Tail {
    /// Zeros: space not yet used.
    case unused
    /// A crash has interrupted a write, or the last write was damaged and its mark lost.
    case torn(bytes: UInt64)
    /// They were synced once, for a sync mark follows.
    case damaged(String)
  }

  func judge(_ what: String, at position: FilePosition, size: FilePosition) throws(LogError) -> Tail {
    guard let end = try endOfData(from: position, to: size) else { return .unused }
    if let mark = try firstMark(from: position, to: size) {
      return .damaged("\(what); it was synced before byte \(mark) was written")
    }
    return .torn(bytes: end.rawValue - position.rawValue)
  }

  /// Writes what can be read in a range once more to the same place.
  func rewrite(from start: FilePosition, to end: FilePosition) throws(LogError) {
    var position = start.rawValue
    while position < end.rawValue {
      let window = try file.read(at: position, count: min(StoreCursor.scanWindow, Int(end.rawValue - position)))
      try file.write([window], at: position)
      position += UInt64(window.readableBytes)
    }
  }

  /// The position after the last byte that is not zero in a range, or nil when all are.
  func endOfData(from start: FilePosition, to end: FilePosition) throws(LogError) -> FilePosition? {
    var last: FilePosition?
    try forEachWindow(from: start, to: end) { bytes, position in
      if let index = Self.lastNonzeroIndex(in: bytes) { last = FilePosition(position).advanced(by: index + 1) }
      return true
    }
    return last
  }

  /// After a crash, megabytes of preallocated zeros follow the data. Byte by byte, they take an unoptimised build seconds.
  private static func lastNonzeroIndex(in bytes: UnsafeRawBufferPointer) -> Int? {
    guard let base = bytes.baseAddress else { return nil }
    let zeroSector = [UInt8](repeating: 0, count: 512)
    var end = bytes.count
    while end >= zeroSector.count, memcmp(base + (end - zeroSector.count), zeroSector, zeroSector.count) == 0 {
      end -= zeroSector.count
    }
    return bytes[..<end].lastIndex { $0 != 0 }
  }

  /// The first sync mark in a range, looked for at every byte.
  func firstMark(from start: FilePosition, to end: FilePosition) throws(LogError) -> FilePosition? {
    let seed = header.incarnation.checksumSeed
    var found: FilePosition?
    try forEachWindow(from: start, to: end) { bytes, position in
      var candidate = 0
      while candidate + SyncMark.bytes <= bytes.count {
        if bytes.loadUnaligned(fromByteOffset: candidate, as: UInt32.self).littleEndian == SyncMark.magic {
          let location = FilePosition(position).advanced(by: candidate)
          let slice = ByteBuffer(bytes: bytes[candidate..<candidate + SyncMark.bytes])
          if SyncMark(slice, at: location, seed: seed) != nil {
            found = location
            return false
          }
        }
        candidate += 1
      }
      return true
    }
    return found
  }

  /// Calls `body` with windows that overlap by less than a mark, until it returns false.
  private func forEachWindow(
    from start: FilePosition, to end: FilePosition, _ body: (UnsafeRawBufferPointer, UInt64) -> Bool
  ) throws(LogError) {
    var position = start.rawValue
    while position < end.rawValue {
      let count = min(StoreCursor.scanWindow, Int(end.rawValue - position))
      let window = try file.read(at: position, count: count)
      guard window.readableBytes > 0, window.withUnsafeReadableBytes({ body($0, position) }) else { return }
      guard position + UInt64(window.readableBytes) < end.rawValue else { return }
      position += UInt64(max(1, window.readableBytes - (SyncMark.bytes - 1)))
    }
  }
}
