import DequeModule
package import LogFormat
package import NIOCore
package import ReplicatedState

/// The chunks of evicted files that are in memory, and which to load next. A value without I/O.
///
/// Memory is reserved before a load starts, and a chunk is loaded once however many readers wait for it. Read-ahead takes at most half
/// of the cache, so it never pushes out what a reader has yet to get.
package struct ChunkCache: Sendable {
  package struct Limits: Hashable, Sendable {
    package var capacityBytes = 256 << 20
    /// A consumer asks for this much of a partition at once.
    package var chunkBytes = 1 << 20
    /// Requests at a time.
    package var width = 32

    package init() {}
  }

  package enum Demand: Equatable, Sendable {
    /// Read again once these have finished; at once if there are none.
    case wait([RemoteChunk])
    /// `isDamage`: a reader has just found its bytes wrong.
    case failed(RemoteChunk, why: String, isDamage: Bool)
    /// Too many loads are waiting already.
    case busy
  }

  private enum Slot {
    case queued
    case loading
    case loaded(ByteBuffer, isRead: Bool)
    /// A reader has found the bytes wrong.
    case damaged(String)
  }

  /// A chunk that has failed is not asked for again sooner, however often its readers retry.
  private static let retryPause = TimeAmount.seconds(1)
  /// A reader that takes no chunk for this long has left, and what was read ahead for it may go.
  private static let readerTimeout = TimeAmount.seconds(30)
  /// Read-ahead is this many times what a reader takes at once: 16 MiB for 1 MiB, which covers 30 ms at 500 MB/s.
  private static let readsAhead = 16

  package let limits: Limits
  private var slots: [RemoteChunk: Slot] = [:]
  /// These four may name chunks that have moved on since.
  private var demanded: Deque<RemoteChunk> = []
  private var ahead: Deque<RemoteChunk> = []
  private var unread: Deque<(chunk: RemoteChunk, since: NIODeadline)> = []
  private var read: Deque<RemoteChunk> = []
  private var failures: [RemoteChunk: String] = [:]
  private var retries: Deque<(chunk: RemoteChunk, time: NIODeadline)> = []
  /// The partitions that were read in this period of ``readerTimeout``, and how many in the one before.
  private var readers: (current: Set<PartitionNumber>, earlier: Int, until: NIODeadline) = ([], 0, .distantPast)
  private var loadCount = 0
  /// The total size of the chunks that are queued, loading or unread.
  private var pendingBytes = 0
  /// The total size of the chunks that are loading or loaded.
  package private(set) var heldBytes = 0

  package init(_ limits: Limits) { self.limits = limits }

  /// A buffer's capacity is a power of two. The least cost bounds the number of chunks.
  private func cost(_ chunk: RemoteChunk) -> Int {
    max(1 << (Int.bitWidth - (chunk.range.count - 1).leadingZeroBitCount), limits.chunkBytes / 64)
  }

  // MARK: Readers

  mutating func take(_ chunk: RemoteChunk) -> ByteBuffer? {
    markRead(chunk)
    return peek(chunk)
  }

  func peek(_ chunk: RemoteChunk) -> ByteBuffer? { if case .loaded(let bytes, _) = slots[chunk] { bytes } else { nil } }

  mutating func reject(_ chunk: RemoteChunk, why: String) {
    guard drop(chunk) else { return }
    slots[chunk] = .damaged(why)
  }

  /// A reader cannot go on without these.
  package mutating func demand(_ chunks: [RemoteChunk], at now: NIODeadline) -> Demand {
    expire(at: now)
    var isDamage = false
    for chunk in chunks {
      guard case .damaged(let why) = slots[chunk] else { continue }
      fail(chunk, why, at: now)
      isDamage = true
    }
    for chunk in chunks { if let why = failures[chunk] { return .failed(chunk, why: why, isDamage: isDamage) } }
    let missing = chunks.filter { peek($0) == nil }
    if pendingBytes >= limits.capacityBytes / 4 * 3, missing.contains(where: { slots[$0] == nil }) {
      // Chunks that nobody has read yet give way first.
      while pendingBytes >= limits.capacityBytes / 4 * 3, let oldest = unread.popFirst() { markRead(oldest.chunk) }
      guard pendingBytes < limits.capacityBytes / 4 * 3 else { return .busy }
    }
    for chunk in missing {
      if slots[chunk] == nil { enqueue(chunk) }
      if case .queued = slots[chunk], !demanded.contains(chunk) { demanded.append(chunk) }
    }
    return .wait(missing)
  }

  /// How far to read ahead of a reader that takes `readBytes` at once. All partitions that are being read get the same share.
  package mutating func window(for partition: PartitionNumber, readBytes: Int, at now: NIODeadline) -> Int {
    if readers.until <= now {
      let isRecent = now < readers.until + Self.readerTimeout
      readers = ([], isRecent ? readers.current.count : 0, now + Self.readerTimeout)
    }
    readers.current.insert(partition)
    let share = limits.capacityBytes / 2 / max(readers.current.count, readers.earlier)
    return min(min(readBytes, limits.chunkBytes) * Self.readsAhead, share)
  }

  /// Queues as many of these as fit.
  package mutating func readAhead(_ chunks: [RemoteChunk], at now: NIODeadline) {
    expire(at: now)
    for chunk in chunks where slots[chunk] == nil && failures[chunk] == nil {
      guard pendingBytes + cost(chunk) <= limits.capacityBytes / 2 else { return }
      enqueue(chunk)
      ahead.append(chunk)
    }
  }

  // MARK: Loads

  /// The chunks to request now. ``finish(_:with:at:)`` must follow for each.
  package mutating func nextLoads() -> [RemoteChunk] {
    var chunks: [RemoteChunk] = []
    while let chunk = nextLoad() { chunks.append(chunk) }
    return chunks
  }

  private mutating func nextLoad() -> RemoteChunk? {
    while loadCount < limits.width {
      // A quarter of the requests stays free for readers that wait.
      let mayReadAhead = loadCount < limits.width - limits.width / 4
      guard let chunk = demanded.popFirst() ?? (mayReadAhead ? ahead.popFirst() : nil) else { return nil }
      guard case .queued = slots[chunk] else { continue }
      let bound = limits.capacityBytes - cost(chunk)
      while heldBytes > bound, let oldest = read.popFirst() ?? unread.popFirst()?.chunk { drop(oldest) }
      (slots[chunk], loadCount, heldBytes) = (.loading, loadCount + 1, heldBytes + cost(chunk))
      return chunk
    }
    return nil
  }

  package mutating func finish(_ chunk: RemoteChunk, with result: Result<ByteBuffer, any Error>, at now: NIODeadline) {
    loadCount -= 1
    switch result {
    case .success(let bytes):
      slots[chunk] = .loaded(bytes, isRead: false)
      unread.append((chunk, now))
    case .failure(let error):
      (heldBytes, pendingBytes) = (heldBytes - cost(chunk), pendingBytes - cost(chunk))
      fail(chunk, "\(error)", at: now)
    }
  }

  private mutating func enqueue(_ chunk: RemoteChunk) {
    slots[chunk] = .queued
    pendingBytes += cost(chunk)
  }

  private mutating func markRead(_ chunk: RemoteChunk) {
    guard case .loaded(let bytes, isRead: false) = slots[chunk] else { return }
    slots[chunk] = .loaded(bytes, isRead: true)
    pendingBytes -= cost(chunk)
    read.append(chunk)
  }

  @discardableResult
  private mutating func drop(_ chunk: RemoteChunk) -> Bool {
    guard case .loaded(_, let isRead) = slots[chunk] else { return false }
    slots[chunk] = nil
    heldBytes -= cost(chunk)
    if !isRead { pendingBytes -= cost(chunk) }
    return true
  }

  private mutating func fail(_ chunk: RemoteChunk, _ why: String, at now: NIODeadline) {
    (slots[chunk], failures[chunk]) = (nil, why)
    retries.append((chunk, now + Self.retryPause))
  }

  private mutating func expire(at now: NIODeadline) {
    while let first = retries.first, first.time <= now { failures[retries.removeFirst().chunk] = nil }
    while let first = unread.first, first.since + Self.readerTimeout <= now { markRead(unread.removeFirst().chunk) }
    // A damaged chunk leaves its name behind each time it is read.
    if read.count > 2 * slots.count + limits.width {
      var seen = Set<RemoteChunk>()
      read = Deque(read.filter { peek($0) != nil && seen.insert($0).inserted })
    }
  }
}
