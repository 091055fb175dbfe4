import LogFormat
import NIOCore
import ReplicatedState

/// A file that stands while a change of several files is under way, so that an opening after a crash finishes it.
protocol DurableNote {
  static var name: String { get }
  static var maximumBytes: Int { get }
  /// The name of the change in progress, for error messages.
  static var change: String { get }

  var incarnation: LogIncarnation { get }

  func encoded() -> ByteBuffer
  static func decode(_ source: ByteBuffer) -> Result<Self, DecodingFailure>
}

extension DurableNote {
  /// The note in a directory, or nil. A crash leaves it whole or not at all, for it gets its name when it is synced: one that
  /// cannot be read is damage, and what it said cannot be told from the rest of the log.
  static func readNote(in directory: Directory, incarnation: LogIncarnation) throws(LogError) -> Self? {
    guard directory.has(name) else { return nil }
    let file = try directory.open(name, .reading)
    // One byte more, to see that the file is longer.
    switch decode(try file.read(at: 0, count: maximumBytes + 1)) {
    case .failure(let failure):
      throw .damaged(
        file: file.path, position: FilePosition(0), what: "the note of an unfinished \(change) " + failure.what)
    case .success(let note):
      guard note.incarnation == incarnation else {
        throw .damaged(
          file: file.path, position: FilePosition(8),
          what: "it belongs to another log (\(note.incarnation), this one is \(incarnation))")
      }
      return note
    }
  }

  /// On an error without a note the log is as it was.
  func create(in directory: Directory) throws(LogError) {
    _ = try directory.create(Self.name, content: [encoded()])
  }

  /// The change is durable. A note that came back would undo what is appended from now on, so that its removal is, too.
  static func remove(in directory: Directory) throws(LogError) {
    try directory.remove(name)
    try directory.sync()
  }
}

extension LogState {
  /// Notes on the disk what is about to be done. When that is refused, as by a full disk, the log is as it was and goes on.
  mutating func announce(_ note: some DurableNote) throws(LogError) {
    do throws(LogError) {
      try note.create(in: directory)
    } catch {
      // With a note that may or may not be durable, nothing may be appended to what it changes.
      if case .syncFailed = error { failure = error } else if directory.has(type(of: note).name) { failure = error }
      throw error
    }
  }
}

/// Up to where a log is known to be committed: the first bytes of its reserve.
///
/// A node that starts hears that only from a leader that has committed something new, and on full disks there may be none.
struct CommitNote: Hashable, Sendable {
  let index: LogIndex

  static let bytes = 16
  /// "PLN" and the format version.
  private static let magic: UInt32 = 0x02_4E_4C_50
  /// Release 0.5.0 wrote the same note on full disks only, and must not find a reader's: until the next commit, it would
  /// serve records that retention has deleted.
  private static let formerMagic: UInt32 = 0x01_4E_4C_50

  func encoded(seed: UInt32) -> ByteBuffer {
    var buffer = ByteBuffer()
    buffer.writeMultipleIntegers(Self.magic, UInt32(0), index.rawValue, endianness: .little)
    buffer.setInteger(Checksummed.checksum(of: buffer, seed: seed), at: Checksummed.position, endianness: .little)
    return buffer
  }

  init(index: LogIndex) {
    self.index = index
  }

  /// nil when there is none, or one that a crash tore: then nothing is known.
  init?(_ source: ByteBuffer, seed: UInt32) {
    guard source.readableBytes == Self.bytes,
      [Self.magic, Self.formerMagic].contains(where: {
        Checksummed.check(source, magic: $0, minimumBytes: Self.bytes, seed: seed) == nil
      }),
      let index = source.getInteger(at: source.readerIndex + 8, endianness: .little, as: UInt64.self)
    else { return nil }
    self.init(index: LogIndex(index))
  }
}

/// The file `cut`: where a cut from the back that is under way leaves the end of the log.
///
/// Cutting a file zeroes the rest of its last block in the page cache (`ext4_block_truncate_page`, `xfs_truncate_page`), and
/// these zeros may be durable while the new length is not. Then zeros stand before the sync marks of what was to be cut, which
/// is what damage looks like. So the cut is noted first, and an opening that finds the note does it again.
struct CutIntent: DurableNote, Hashable, Sendable {
  let incarnation: LogIncarnation
  /// First index of the segment that is the last one afterwards.
  let base: LogIndex
  /// Where its batches end then. They were synced up to here before the note was made.
  let position: FilePosition

  static let name = "cut"
  static let change = "cut"
  static let bytes = 40
  static let maximumBytes = bytes
  /// "PLC" and the format version.
  private static let magic: UInt32 = 0x01_43_4C_50

  func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    buffer.writeMultipleIntegers(
      Self.magic, UInt32(0), incarnation.high, incarnation.low, base.rawValue, position.rawValue, endianness: .little)
    buffer.setInteger(Checksummed.checksum(of: buffer), at: Checksummed.position, endianness: .little)
    return buffer
  }

  static func decode(_ source: ByteBuffer) -> Result<CutIntent, DecodingFailure> {
    guard source.readableBytes == bytes else {
      return .failure(DecodingFailure("has \(source.readableBytes) bytes instead of \(bytes)"))
    }
    if let failure = Checksummed.check(source, magic: magic, minimumBytes: bytes) { return .failure(failure) }
    var buffer = source
    buffer.moveReaderIndex(forwardBy: 8)
    guard
      let (high, low, base, position) = buffer.readMultipleIntegers(
        endianness: .little, as: (UInt64, UInt64, UInt64, UInt64).self)
    else { return .failure(DecodingFailure("too short")) }
    guard base >= 1, position >= UInt64(StoreHeader.bytes), position <= UInt64(UInt32.max) else {
      return .failure(DecodingFailure("has invalid values"))
    }
    return .success(
      CutIntent(
        incarnation: LogIncarnation(high: high, low: low), base: LogIndex(base), position: FilePosition(position)))
  }

  /// The note in a directory, or nil.
  static func read(in directory: Directory, incarnation: LogIncarnation) throws(LogError) -> CutIntent? {
    guard let intent = try readNote(in: directory, incarnation: incarnation) else { return nil }
    guard directory.has(Store.name(intent.base)) else {
      throw .damaged(
        file: directory.path(of: name), position: FilePosition(24),
        what: "it truncates the log in \(Store.name(intent.base)), which is missing")
    }
    return intent
  }

  /// Does the cut, or what is missing of it, once more from its beginning; then removes the note. Stopped anywhere, it can be
  /// done again: what stays is not written to.
  func redo(in directory: Directory) throws(LogError) {
    let store = try Store.open(in: directory, base: base, incarnation: incarnation)
    if let damage = try damage(of: store) { throw damage }
    // Who made the note may have been killed before it synced the directory.
    try directory.sync()
    for later in try LogState.storeBases(directory).reversed() where later > base {
      try Store.removeFiles(base: later, in: directory)
    }
    try store.cut(at: position)
    try Self.remove(in: directory)
  }

  /// Why what is to stay is not what was there when the note was made.
  func damage(of store: Store) throws(LogError) -> LogError? {
    let size = try store.file.size()
    guard size >= position.rawValue else {
      return store.damaged(
        at: FilePosition(size), "it has \(size) bytes, but had at least \(position) when the log was truncated there")
    }
    var cursor = store.scan(to: position)
    var end = store.firstPosition
    walk: while true {
      switch try cursor.next() {
      case .batch: end = cursor.position
      case .end: break walk
      case .invalid(let what): return store.damaged(at: cursor.position, what)
      }
    }
    // The cut is behind a batch, before the mark that may follow it.
    guard end == position else {
      return .damaged(
        file: store.file.path, position: end,
        what: "the log was truncated at byte \(position), which is not the end of a batch")
    }
    return nil
  }
}

/// The file `reset`: the log is being replaced by an empty one that starts elsewhere (Raft paper §7: a snapshot that the log
/// contradicts).
///
/// It holds all that the new log begins with, so that a crash in the middle leaves the old log or, after the next opening, the
/// new one.
struct ResetIntent: DurableNote {
  let incarnation: LogIncarnation
  let start: LogEnd
  let state: DerivedState

  static let name = "reset"
  static let change = "reset"
  /// "PLR" and the format version.
  private static let magic: UInt32 = 0x01_52_4C_50
  private static let headerBytes = 56
  static let maximumBytes = headerBytes + DerivedState.maximumEncodedBytes

  func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    buffer.writeMultipleIntegers(
      Self.magic, UInt32(0), incarnation.high, incarnation.low, start.nextIndex.rawValue, start.nextOffset.rawValue,
      start.lastTerm.rawValue, state.maximumAppendTime.microseconds, endianness: .little)
    buffer.writeImmutableBuffer(state.encoded())
    buffer.setInteger(Checksummed.checksum(of: buffer), at: Checksummed.position, endianness: .little)
    return buffer
  }

  static func decode(_ source: ByteBuffer) -> Result<ResetIntent, DecodingFailure> {
    if let failure = Checksummed.check(source, magic: magic, minimumBytes: headerBytes) { return .failure(failure) }
    var buffer = source
    buffer.moveReaderIndex(forwardBy: 8)
    guard
      let (high, low, index, offset, term, time) = buffer.readMultipleIntegers(
        endianness: .little, as: (UInt64, UInt64, UInt64, UInt64, UInt64, Int64).self)
    else { return .failure(DecodingFailure("too short")) }
    guard index >= 1, let state = DerivedState(decoding: buffer, maximumAppendTime: Timestamp(microseconds: time))
    else {
      return .failure(DecodingFailure("has invalid values"))
    }
    return .success(
      ResetIntent(
        incarnation: LogIncarnation(high: high, low: low),
        start: LogEnd(nextIndex: LogIndex(index), nextOffset: Offset(offset), lastTerm: Term(term)), state: state))
  }

  /// Replaces the log, or what is left of it, and removes the note. Stopped anywhere, it can be done again: nothing is appended
  /// to the new log before the note is gone.
  func perform(in directory: Directory, _ configuration: Log.Configuration) throws(LogError) -> OpenSegment {
    // Who made the note may have been killed before it synced the directory.
    try directory.sync()
    for base in try LogState.storeBases(directory).reversed() {
      try Store.removeFiles(base: base, in: directory)
    }
    let files = try LogState.createSegment(
      in: directory, configuration, incarnation, base: start, previous: nil, state: state)
    try Self.remove(in: directory)
    return files
  }
}
