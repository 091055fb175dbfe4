import LogFormat
import NIOCore
import ReplicatedState

/// The file `end`: how far the log was flushed, kept outside the segments. A last segment that has lost its end looks like one
/// whose last write was torn, and only this tells them apart.
///
/// It is written after each sync of the log and not synced itself, so after a loss of power it may say less than was flushed. It
/// never says more: before the log is cut, it is lowered and synced. A mark that is missing or damaged says nothing.
///
/// A ``Session`` follows the mark in the same sector, where it needs no further disk space and earlier releases do not read it.
struct EndMark {
  static let name = "end"
  private static let bytes = 24
  /// "PLE" and the format version.
  private static let magic: UInt32 = 0x01_45_4C_50

  private let file: any File
  private let bootID: UInt64?
  private var isTailUnverified: Bool
  private let seed: UInt32
  private var marked: EntryID
  /// The log was found shorter than the mark, and has not caught up: the mark stays, whatever is cut meanwhile.
  private var isAhead: Bool
  /// One buffer, in the array that a write takes. Kept, because the mark is written after every sync.
  private var scratch = [ByteBuffer()]

  /// Opens or creates the mark of a log that ends at `end`.
  ///
  /// - Returns: nil if it cannot be written, as on a full disk, which must not keep a log from being opened.
  static func open(
    in directory: Directory, _ incarnation: LogIncarnation, at end: LogEnd, lostThrough: EntryID?,
    isTailUnverified: Bool
  ) throws(LogError) -> EndMark? {
    let marked = lostThrough ?? end.lastEntry
    let seed = incarnation.checksumSeed
    let bootID = directory.fileSystem.bootID
    let content = [
      encode(marked, seed), (isTailUnverified ? Session.unverified : .open(in: bootID)).encoded(seed: seed),
    ]
    do throws(LogError) {
      let isThere = directory.has(name)
      let file =
        isThere ? try directory.open(name, .existing) : try directory.create(name, content: content)
      // A lower mark may be in the page cache alone, if its sync failed or never came.
      if isThere {
        try file.write(content, at: 0)
        try file.sync()
      }
      return EndMark(
        file: file, bootID: bootID, isTailUnverified: isTailUnverified, seed: seed, marked: marked,
        isAhead: lostThrough != nil)
    } catch {
      guard case .noSpace = error, lostThrough == nil else { throw error }
      // One that is not kept up could say too much after a cut.
      try directory.remove(name)
      try directory.sync()
      return nil
    }
  }

  static func read(in directory: Directory, _ incarnation: LogIncarnation) throws(LogError) -> EntryID? {
    guard directory.has(name) else { return nil }
    var buffer = try directory.open(name, .reading).read(at: 0, count: bytes)
    guard Checksummed.check(buffer, magic: magic, minimumBytes: bytes, seed: incarnation.checksumSeed) == nil,
      let (_, index, term) = buffer.readMultipleIntegers(endianness: .little, as: (UInt64, UInt64, UInt64).self)
    else { return nil }
    return EntryID(index: LogIndex(index), term: Term(term))
  }

  /// Whether the log may have been synced further than the mark says, and no leader has confirmed its end since.
  static func isTailUnverified(in directory: Directory, _ incarnation: LogIncarnation) throws(LogError) -> Bool {
    guard try read(in: directory, incarnation) != nil else { return true }
    let stored = try directory.open(name, .reading).read(at: UInt64(bytes), count: Session.bytes)
    // An earlier release wrote the file. Its upgrade must not have to wait for members that are down.
    guard stored.readableBytes > 0 else { return false }
    return Session(stored, seed: incarnation.checksumSeed)?.vouchesForTail(in: directory.fileSystem.bootID) != true
  }

  /// Call it before bytes are cut from the log that may have been acknowledged, because they are the only other evidence. Durable
  /// on return, unless the disk is full: then ``open(in:_:at:lostThrough:isTailUnverified:)`` deletes the file, which says the same.
  static func noteUnverifiedTail(in directory: Directory, _ incarnation: LogIncarnation) throws(LogError) {
    guard directory.has(name) else { return }
    do throws(LogError) {
      let file = try directory.open(name, .existing)
      try file.write([Session.unverified.encoded(seed: incarnation.checksumSeed)], at: UInt64(bytes))
      try file.sync()
    } catch {
      guard case .noSpace = error else { throw error }
    }
  }

  /// Needs no sync: if the write is lost, the next start only asks the other members again.
  mutating func noteVerifiedTail() {
    isTailUnverified = false
    write(.open(in: bootID))
  }

  /// The log is synced, and takes no more writes.
  func close() throws(LogError) {
    if !isTailUnverified { write(.closed) }
    try file.sync()
  }

  private func write(_ session: Session) { try? file.write([session.encoded(seed: seed)], at: UInt64(Self.bytes)) }

  /// The log is synced up to there. A write that fails leaves an older mark, which is true as well.
  mutating func advance(to end: LogEnd) {
    let last = end.lastEntry
    guard last >= marked else { return }
    (marked, isAhead) = (last, false)
    Self.encode(marked, seed, into: &scratch[0])
    try? file.write(scratch, at: 0)
  }

  /// The log is about to be cut or replaced, and will end there. Durable on return.
  mutating func lower(to end: LogEnd) throws(LogError) {
    guard !isAhead, end.lastEntry < marked else { return }
    try save(end.lastEntry)
    marked = end.lastEntry
  }

  /// Durable on return, even if the last write has failed.
  func persist() throws(LogError) { try save(marked) }

  private func save(_ last: EntryID) throws(LogError) {
    try file.write([Self.encode(last, seed)], at: 0)
    try file.sync()
  }

  private static func encode(_ last: EntryID, _ seed: UInt32) -> ByteBuffer {
    var buffer = ByteBuffer()
    encode(last, seed, into: &buffer)
    return buffer
  }

  private static func encode(_ last: EntryID, _ seed: UInt32, into buffer: inout ByteBuffer) {
    buffer.clear()
    buffer.writeMultipleIntegers(magic, UInt32(0), last.index.rawValue, last.term.rawValue, endianness: .little)
    buffer.setInteger(Checksummed.checksum(of: buffer, seed: seed), at: Checksummed.position, endianness: .little)
  }
}

extension EndMark {
  /// How the log was last used, which tells a killed process from a loss of power.
  enum Session: Hashable {
    case closed
    /// The mark is current in the page cache, so it holds for as long as the machine keeps running.
    case open(in: UInt64?)
    /// An opening found that the power had been lost, and no leader has confirmed the end of the log since.
    case unverified

    static let bytes = 24
    /// "PLO" and the format version.
    private static let magic: UInt32 = 0x01_4F_4C_50

    func vouchesForTail(in currentBootID: UInt64?) -> Bool {
      switch self {
      case .closed: true
      case .open(let bootID): bootID != nil && bootID == currentBootID
      case .unverified: false
      }
    }

    func encoded(seed: UInt32) -> ByteBuffer {
      let fields: (state: UInt64, bootID: UInt64) =
        switch self {
        case .closed: (1, 0)
        case .open(let bootID): (2, bootID ?? 0)
        case .unverified: (3, 0)
        }
      var buffer = ByteBuffer()
      buffer.writeMultipleIntegers(Self.magic, UInt32(0), fields.state, fields.bootID, endianness: .little)
      buffer.setInteger(Checksummed.checksum(of: buffer, seed: seed), at: Checksummed.position, endianness: .little)
      return buffer
    }

    init?(_ source: ByteBuffer, seed: UInt32) {
      var buffer = source
      guard Checksummed.check(buffer, magic: Self.magic, minimumBytes: Self.bytes, seed: seed) == nil,
        let (_, state, bootID) = buffer.readMultipleIntegers(endianness: .little, as: (UInt64, UInt64, UInt64).self)
      else { return nil }
      switch state {
      case 1: self = .closed
      case 2: self = .open(in: bootID == 0 ? nil : bootID)
      case 3: self = .unverified
      default: return nil
      }
    }
  }
}
