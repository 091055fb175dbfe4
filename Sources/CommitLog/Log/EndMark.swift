import NIOCore

/// The file `end`: how far the log was flushed, kept outside the segments. A last segment that has lost its end looks like one
/// whose last write was torn, and only this tells them apart.
///
/// It is written after each sync of the log and not synced itself, so after a loss of power it may say less than was flushed. It
/// never says more: before the log is cut, it is lowered and synced. A mark that is missing or damaged says nothing.
struct EndMark {
  static let name = "end"
  private static let bytes = 24
  /// "PLE" and the format version.
  private static let magic: UInt32 = 0x01_45_4C_50

  private let file: any File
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
    in directory: Directory, _ incarnation: LogIncarnation, at end: LogEnd, lostThrough: EntryID?
  ) throws(LogError) -> EndMark? {
    let marked = lostThrough ?? end.lastEntry
    let seed = incarnation.checksumSeed
    do throws(LogError) {
      let isThere = directory.has(name)
      let file =
        isThere ? try directory.open(name, .existing) : try directory.create(name, content: [encode(marked, seed)])
      let mark = EndMark(file: file, seed: seed, marked: marked, isAhead: lostThrough != nil)
      // A lower mark may be in the page cache alone, if its sync failed or never came.
      if isThere { try mark.save(marked) }
      return mark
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

  func sync() throws(LogError) { try file.sync() }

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
