import CommitLog
import NIOCore

/// The frame of pieces and bases. It repeats the object's key, so that a position never rests on a name alone.
enum ArchiveObject {
  /// "PLA" and the format version.
  private static let magic: UInt32 = 0x01_41_4C_50
  private static let headerBytes = 8
  /// Above the largest entry and the largest state.
  private static let maximumBytes: UInt64 = 2 << 30

  static func encoded(_ key: String, _ body: (inout ByteBuffer) -> Void) -> ByteBuffer {
    var buffer = ByteBuffer(repeating: 0, count: headerBytes)
    buffer.writeNullTerminatedString(key)
    body(&buffer)
    let checksum = buffer.withUnsafeReadableBytes {
      CRC32C.checksum(UnsafeRawBufferPointer(rebasing: $0[headerBytes...]))
    }
    buffer.setInteger(magic, at: 0, endianness: .little)
    buffer.setInteger(checksum, at: 4, endianness: .little)
    return buffer
  }

  static func body(of key: String, bytes: UInt64, in store: any ObjectStore) async throws -> ByteBuffer {
    var buffer = 1..<maximumBytes ~= bytes ? try await store.get(key, 0..<bytes) : ByteBuffer()
    guard let (found, checksum) = buffer.readMultipleIntegers(endianness: .little, as: (UInt32, UInt32).self),
      found == magic
    else { throw ArchiveError("\(key) is not in a format that this version knows") }
    guard checksum == CRC32C.checksum(of: buffer) else {
      throw ArchiveError("\(key) is damaged: it fails its checksum")
    }
    guard buffer.readNullTerminatedString() == key else { throw ArchiveError("\(key) was written under another name") }
    return buffer
  }
}

struct BaseContents: Equatable {
  var start: LogEnd
  var files: [MergedFile]
  /// As of `start`.
  var state: DerivedState

  func encode(into buffer: inout ByteBuffer) {
    buffer.writeMultipleIntegers(
      start.nextIndex.rawValue, start.nextOffset.rawValue, start.lastTerm.rawValue, endianness: .little)
    buffer.writeFiles(files)
    buffer.writeImmutableBuffer(state.encodedForReplica())
  }
}

extension BaseContents {
  init(decoding source: ByteBuffer) throws {
    var buffer = source
    start = try LogEnd(
      nextIndex: buffer.readOrdinal(), nextOffset: buffer.readOrdinal(), lastTerm: buffer.readOrdinal())
    files = try buffer.readFiles()
    guard let state = DerivedState(decodingForReplica: buffer) else {
      throw ArchiveError("a base of the archive was written by a newer version: use that one")
    }
    self.state = state
  }

  init(_ base: ArchiveIndex.Base, of index: ArchiveIndex, in store: any ObjectStore) async throws {
    try self.init(decoding: await ArchiveObject.body(of: index.key(base.name), bytes: base.bytes, in: store))
  }
}
