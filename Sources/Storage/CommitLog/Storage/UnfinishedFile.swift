import LogFormat
package import NIOCore

/// A file while it is made or fetched. It gets its name once it is whole and synced; otherwise it goes with this object.
package final class UnfinishedFile: Sendable {
  /// The log's own syncs wait behind whatever else the disk has to write, so each part goes there at once.
  private static let partBytes = UInt64(BackgroundWindow.operationBytes)
  /// This bounds what piles up while nobody waits for the parts.
  private static let syncBytes: UInt64 = 4 << 20

  let name: String
  private let directory: Directory
  private let file: any File

  init(_ stem: String, in directory: Directory) throws(LogError) {
    name = stem + Directory.temporarySuffix
    self.directory = directory
    file = try directory.open(name, .created)
  }

  deinit { try? directory.remove(name) }

  package func write(_ bytes: ByteBuffer, at position: UInt64) throws(LogError) {
    try file.write([bytes], at: position)
    let end = position + UInt64(bytes.readableBytes)
    let parts = position / Self.partBytes..<end / Self.partBytes
    guard !parts.isEmpty else { return }
    try file.writeBack(at: parts.lowerBound * Self.partBytes, count: parts.count * Int(Self.partBytes))
    if end / Self.syncBytes > position / Self.syncBytes { try file.sync() }
  }

  /// Durable on return.
  func finish(named final: String) throws(LogError) {
    try file.sync()
    try directory.fileSystem.rename(directory.path(of: name), to: directory.path(of: final))
    try directory.sync()
  }
}
