import LogFormat
import NIOCore

/// A second copy of a store's header and checkpoint, for a node that no other member can repair.
///
/// Once the earlier segments are merged, nothing else says what the merged files hold.
enum HeadCopy {
  static let suffix = ".head"

  static func save(of store: Store) throws(LogError) {
    let name = Store.name(store.header.base.nextIndex, suffix: suffix)
    let checkpoint = try store.file.read(
      at: Store.checkpointPosition.rawValue, count: Int(store.header.checkpointBytes),
      checksum: store.header.checkpointChecksum)
    _ = try store.directory.create(name, content: [store.header.encoded(), checkpoint])
  }

  /// Writes a sound copy over a damaged head, and returns whether it did.
  static func restore(_ base: LogIndex, in directory: Directory, incarnation: LogIncarnation) throws(LogError) -> Bool {
    let name = Store.name(base, suffix: suffix)
    guard directory.has(name) else { return false }
    do throws(LogError) {
      try Store.open(in: directory, base: base, incarnation: incarnation).verifyCheckpoint()
      return false
    } catch {
      guard !error.isOfSystem else { throw error }
    }
    guard let (header, checkpoint) = try read(name, in: directory),
      header.base.nextIndex == base, header.incarnation == incarnation
    else { return false }
    let file = try directory.open(Store.name(base), .existing)
    try file.write([header.encoded(), checkpoint], at: 0)
    try file.sync()
    return true
  }

  /// Whether there is a copy that could not restore the head.
  static func isDamaged(_ base: LogIndex, in directory: Directory, incarnation: LogIncarnation) throws(LogError) -> Bool
  {
    let name = Store.name(base, suffix: suffix)
    guard directory.has(name) else { return false }
    // A running server may have removed it meanwhile.
    guard let (header, _) = try read(name, in: directory) else { return directory.has(name) }
    return header.base.nextIndex != base || header.incarnation != incarnation
  }

  /// Returns nil if the copy is damaged, or on a bad sector.
  private static func read(
    _ name: String, in directory: Directory
  ) throws(LogError) -> (header: StoreHeader, checkpoint: ByteBuffer)? {
    do throws(LogError) { return try head(of: directory.open(name, .reading)) } catch {
      guard error.damagedFile != nil else { throw error }
      return nil
    }
  }

  /// The header and checkpoint at the start of a store or a copy; nil unless both are sound.
  static func head(of file: any File) throws(LogError) -> (header: StoreHeader, checkpoint: ByteBuffer)? {
    guard case .success(let header) = StoreHeader.decode(try file.read(at: 0, count: StoreHeader.bytes)) else {
      return nil
    }
    let checkpoint = try file.read(at: Store.checkpointPosition.rawValue, count: Int(header.checkpointBytes))
    guard checkpoint.readableBytes == header.checkpointBytes,
      CRC32C.checksum(of: checkpoint) == header.checkpointChecksum
    else { return nil }
    return (header, checkpoint)
  }
}
