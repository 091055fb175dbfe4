import LogFormat
import NIOCore
import ReplicatedState

/// The frame of pieces and bases. It repeats the object's key, so that a position never rests on a name alone.
enum ArchiveObject {
  typealias Body = (bytes: ByteBuffer, hasStoredFiles: Bool)

  /// "PLA" and the format version.
  private static let magic: UInt32 = 0x01_41_4C_50
  /// Version 2, of a base that names stored files.
  private static let magicWithStoredFiles: UInt32 = 0x02_41_4C_50
  private static let versionMask: UInt32 = 0xFF_00_00_00
  private static let headerBytes = 8
  /// Above the largest entry and the largest state.
  static let maximumBytes: UInt64 = 2 << 30

  static func encoded(_ key: String, hasStoredFiles: Bool = false, _ body: (inout ByteBuffer) -> Void) -> ByteBuffer {
    var buffer = ByteBuffer(repeating: 0, count: headerBytes)
    buffer.writeNullTerminatedString(key)
    body(&buffer)
    let checksum = buffer.withUnsafeReadableBytes {
      CRC32C.checksum(UnsafeRawBufferPointer(rebasing: $0[headerBytes...]))
    }
    buffer.setInteger(hasStoredFiles ? magicWithStoredFiles : magic, at: 0, endianness: .little)
    buffer.setInteger(checksum, at: 4, endianness: .little)
    return buffer
  }

  /// - Throws: ``ObjectFault`` if the object is missing or damaged.
  static func body(of key: String, bytes: UInt64, in store: any ObjectStore) async throws -> Body {
    guard 1..<maximumBytes ~= bytes else { throw ObjectFault(key: key, damage: "it has \(bytes) bytes") }
    do { return try body(of: key, in: await store.read(key, 0..<bytes, of: bytes)) } catch let fault as ObjectFault {
      // The damage may have happened on the way.
      guard fault.damage != nil else { throw fault }
      return try body(of: key, in: await store.read(key, 0..<bytes, of: bytes))
    }
  }

  private static func body(of key: String, in object: ByteBuffer) throws -> Body {
    var buffer = object
    guard let (found, checksum) = buffer.readMultipleIntegers(endianness: .little, as: (UInt32, UInt32).self),
      found & ~versionMask == magic & ~versionMask
    else { throw ObjectFault(key: key, damage: "it does not begin as an object of an archive does") }
    guard found == magic || found == magicWithStoredFiles else {
      throw ArchiveError("\(key) is not in a format that this version knows")
    }
    guard checksum == CRC32C.checksum(of: buffer) else { throw ObjectFault(key: key, damage: "it fails its checksum") }
    guard buffer.readNullTerminatedString() == key else {
      throw ObjectFault(key: key, damage: "it was written under another name")
    }
    return (buffer, found == magicWithStoredFiles)
  }
}

extension ArchiveIndex.Piece {
  /// - Throws: ``ObjectFault`` if the object is missing or damaged.
  func read(from folder: ArchiveFolder, in store: any ObjectStore) async throws -> [RecordBatch] {
    var body = try await ArchiveObject.body(of: folder.key(name), bytes: bytes, in: store).bytes
    var found: [RecordBatch] = []
    while body.readableBytes > 0 { found.append(try RecordBatch(decoding: &body)) }
    guard entries.lowerBound.advanced(by: found.count) == entries.upperBound,
      found.enumerated().allSatisfy({ $1.index == entries.lowerBound.advanced(by: $0) })
    else { throw ObjectFault(key: folder.key(name), damage: "its entries are not those that its name says") }
    return found
  }
}

struct BaseContents: Equatable {
  var start: LogEnd
  var files: [MergedFile]
  /// As of `start`.
  var state: DerivedState
  /// The folder of each of `files` that is stored in object storage.
  var stored = FileMap<RemoteFolder>()

  /// The files that the base is of no use without. A stored one that is lost cannot be uploaded again.
  var unstoredFiles: [MergedFile] { files.filter { stored[$0] == nil } }

  func encode(into buffer: inout ByteBuffer) {
    buffer.writeMultipleIntegers(
      start.nextIndex.rawValue, start.nextOffset.rawValue, start.lastTerm.rawValue, endianness: .little)
    buffer.writeFiles(files)
    if !stored.isEmpty { buffer.writeStored(stored, of: files) }
    buffer.writeImmutableBuffer(state.encodedForReplica())
  }
}

extension BaseContents {
  init(decoding source: ByteBuffer, hasStoredFiles: Bool = false) throws {
    var buffer = source
    start = try LogEnd(
      nextIndex: buffer.readOrdinal(), nextOffset: buffer.readOrdinal(), lastTerm: buffer.readOrdinal())
    files = try buffer.readFiles()
    if hasStoredFiles { stored = try buffer.readStored(of: files) }
    guard let state = DerivedState(decodingForReplica: buffer) else {
      throw ArchiveError("a base of the archive was written by a newer version: use that one")
    }
    self.state = state
  }

  init(_ base: ArchiveIndex.Base, from folder: ArchiveFolder, in store: any ObjectStore) async throws {
    let body = try await ArchiveObject.body(of: folder.key(base.name), bytes: base.bytes, in: store)
    try self.init(decoding: body.bytes, hasStoredFiles: body.hasStoredFiles)
  }
}
