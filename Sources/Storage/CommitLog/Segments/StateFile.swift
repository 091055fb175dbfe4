import LogFormat
import NIOCore
import ReplicatedState

/// The state before a segment whose checkpoint lacks the large tables, in a file beside its store.
///
/// A new segment holds up producers until its checkpoint is synced, which takes a second for a million producers. So this file is written
/// later, by another thread, and only for some segments. The state before any other follows from an earlier one and the entries between.
/// The log's first segment always has its own: see ``Log/saveState(forStartBefore:)``.
struct StateFile {
  static let suffix = ".state"
  /// "PLT" and the format version.
  private static let magic: UInt32 = 0x01_54_4C_50
  /// The magic, the checksum, an index and a term.
  private static let headerBytes = 4 + 4 + 8 + 8

  private let header: StoreHeader
  private let directory: Directory

  init(of header: StoreHeader, in directory: Directory) { (self.header, self.directory) = (header, directory) }

  var name: String { Store.name(header.base.nextIndex, suffix: Self.suffix) }

  var exists: Bool { directory.has(name) }

  func write(_ state: DerivedState) throws(LogError) {
    var (head, body) = (ByteBuffer(), state.encoded())
    head.writeMultipleIntegers(
      Self.magic, UInt32(0), header.base.nextIndex.rawValue, header.base.lastTerm.rawValue, endianness: .little)
    let seed = Checksummed.checksum(of: head, seed: header.incarnation.checksumSeed)
    let checksum = body.withUnsafeMutableReadableBytes { CRC32C.checksum(UnsafeRawBufferPointer($0), continuing: seed) }
    head.setInteger(checksum, at: Checksummed.position, endianness: .little)
    let file = try UnfinishedFile(name, in: directory)
    try file.write(head, at: 0)
    var position = UInt64(Self.headerBytes)
    while let part = body.readSlice(length: min(body.readableBytes, Self.partBytes)), part.readableBytes > 0 {
      try file.write(part, at: position)
      position += UInt64(part.readableBytes)
    }
    try file.finish(named: name)
  }

  /// Written and synced at a time. The log's own syncs wait behind each.
  private static let partBytes = 1 << 20

  /// The encoded state; nil if the file is missing, damaged, or of entries that were truncated since.
  func read() throws(LogError) -> ByteBuffer? {
    guard exists else { return nil }
    let file = try directory.open(name, .reading)
    var bytes = try file.read(
      at: 0, count: min(Int(try file.size()), Self.headerBytes + DerivedState.maximumEncodedBytes))
    guard
      Checksummed.check(bytes, magic: Self.magic, minimumBytes: Self.headerBytes, seed: header.incarnation.checksumSeed)
        == nil,
      let (_, index, term) = bytes.readMultipleIntegers(endianness: .little, as: (UInt64, UInt64, UInt64).self),
      // Logs that agree in these two agree in all entries before (Raft paper §5.3).
      index == header.base.nextIndex.rawValue, term == header.base.lastTerm.rawValue
    else { return nil }
    return bytes
  }
}

extension Store {
  var stateFile: StateFile { StateFile(of: header, in: directory) }

  /// From the nearest segment that has its state, and the entries since.
  func recoverState() throws(LogError) -> DerivedState {
    var (chain, first) = ([(store: Store, end: FilePosition)](), self)
    while true {
      if var state = try first.savedState() {
        for (store, end) in chain.reversed() { state = try Replay.state(of: store, from: state, at: end) }
        return state
      }
      guard let previous = first.header.previous, directory.has(Store.name(previous.base)) else { break }
      first = try Store.open(in: directory, base: previous.base, incarnation: header.incarnation, .reading)
      chain.append((first, FilePosition(UInt64(previous.bytes))))
    }
    guard directory.has(Store.name(first.header.base.nextIndex)), try first.stateFile.read() == nil else {
      throw .elsewhere(why: "a segment was removed meanwhile")
    }
    throw first.missingState
  }

  /// nil if the state has to come from an earlier segment.
  func savedState() throws(LogError) -> DerivedState? {
    guard header.omitsLargeTables else { return try partialCheckpoint() }
    return try stateFile.read().flatMap { DerivedState(decoding: $0, maximumAppendTime: header.maximumAppendTime) }
  }

  /// A missing file is damage only in the first segment.
  func verifyStateFile() throws(LogError) {
    guard header.omitsLargeTables else { return }
    let isFirst = header.previous.map { !directory.has(Store.name($0.base)) } ?? true
    guard isFirst || stateFile.exists, try stateFile.read() == nil, directory.has(Store.name(header.base.nextIndex))
    else { return }
    throw missingState
  }

  private var missingState: LogError {
    damaged(
      at: Self.checkpointPosition,
      "its state, in \(Store.name(header.base.nextIndex, suffix: StateFile.suffix)), is missing or damaged")
  }
}
