import NIOCore
import Synchronization

/// The few stores whose ``CachedPages`` readers share. Mapped pages count as the process's resident memory, a scrub cannot evict
/// them, and a deleted file keeps its space while it is mapped. So a store is mapped only while it is being read.
final class MappedStores: Sendable {
  /// Small batches are usually sorted before this many segments are full.
  private static let limit = 8
  /// A store that nobody has read for this long is unmapped.
  private static let idleTime = TimeAmount.seconds(1)

  private struct Mapping {
    let file: DiskFile
    let pages: CachedPages
    var lastUse: NIODeadline
  }

  private let mappings = Mutex<[Mapping]>([])

  /// Returns nil if enough others are in use: taking turns would cost more than it saves.
  ///
  /// - Parameter length: the most that the file will have.
  func pages(of store: Store, length: Int) -> CachedPages? {
    guard let file = store.file as? DiskFile else { return nil }
    let now = NIODeadline.now()
    releaseIdle(at: now)
    return mappings.withLock { mappings in
      if let index = mappings.firstIndex(where: { $0.file === file }) {
        mappings[index].lastUse = now
        return mappings[index].pages
      }
      guard mappings.count < Self.limit, let pages = file.cachedPages(length: length) else { return nil }
      mappings.append(Mapping(file: file, pages: pages, lastUse: now))
      return pages
    }
  }

  func releaseIdle(at now: NIODeadline = .now()) { release { now - $0.lastUse >= Self.idleTime } }

  func releaseAll() { release { _ in true } }

  private func release(where isOver: (Mapping) -> Bool) {
    let released = mappings.withLock { mappings in
      defer { mappings.removeAll(where: isOver) }
      return mappings.filter(isOver)
    }
    // Outside the lock: unmapping a whole segment takes a few milliseconds.
    withExtendedLifetime(released) {}
  }
}
