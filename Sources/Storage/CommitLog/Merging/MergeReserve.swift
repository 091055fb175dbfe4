import LogFormat
import Synchronization

/// Disk blocks held for a merge. Segments leave only from the front, so without them a disk that another process has filled could
/// not free what lies behind one record that must stay.
///
/// The file has no content. Every release removes it when it opens the log. The methods block on the disk.
package final class MergeReserve: Sendable {
  static let name = "merge-reserve" + Directory.temporarySuffix

  private let directory: Directory
  private let bytes = Mutex<UInt64>(0)

  package init(in log: Log) { directory = log.directory }

  /// Calls `body` with the size, which does not change meanwhile.
  package func withBytes<Result: Sendable>(_ body: (UInt64) -> Result) -> Result { bytes.withLock { body($0) } }

  /// Stays as it is if the disk has too little space.
  package func resize(to wanted: UInt64) throws(LogError) {
    try bytes.withLock { (bytes) throws(LogError) in
      guard wanted != bytes else { return }
      let file = try directory.open(Self.name, .kept)
      do throws(LogError) {
        // Some file systems free the blocks of a removed file only later, those of a truncated one at once.
        if wanted > bytes { try file.allocate(from: bytes, to: wanted) } else { try file.truncate(to: wanted) }
        bytes = wanted
      } catch {
        guard case .noSpace = error else { throw error }
        try file.truncate(to: bytes)
      }
      if bytes == 0 { try directory.remove(Self.name) }
    }
  }
}
