import GroupProtocols
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Reads one partition for one queue, and keeps the last windows. It runs on the log's event loop.
final class QueueReader {
  /// New records, retries, keys and dead letters may each be read at another offset.
  private static let maximumWindows = 4
  /// A backlog is read in large steps, and retries, which may be far apart, in small ones.
  private static let (backlogBytes, retryBytes) = (1 << 20, 128 << 10)
  /// A window must outlast a slow job, or partitions in memory would always be served before those on the disk.
  private static let lifetime = TimeAmount.minutes(10)
  /// A value must not be delivered long after compaction has removed it.
  private static let compactedLifetime = TimeAmount.seconds(2)
  private static let retryInterval = TimeAmount.milliseconds(500)
  /// A delayed record is late by at most a twentieth of the delay, within these bounds in milliseconds: each search reads the disk.
  private static let (searchesPerDelay, searchIntervals): (Int64, ClosedRange<Int64>) = (20, 50...5000)

  let partition: Partition
  private let reads: QueueReads
  private let decompressions: Decompressions
  private let user: String?
  private let timeHeader: String?
  /// Asks for another look at the partition, at that time or in this turn. It is nil once the reader is closed.
  var wake: ((NIODeadline?) -> Void)?

  /// The one that was used last is last.
  private var slots: [QueueReads.Slot] = []
  private var (isReading, isSearching) = (false, false)
  private var (nextRead, nextSearch) = (NIODeadline.distantPast, NIODeadline.distantPast)
  /// The records before this offset have waited for the delay, as the search at that reading of the clocks has found.
  private var matured: (end: Offset, clock: QueueClock)?
  /// One wrong append time stops a search, and would hold up all later records.
  private var seenEnds = SeenEnds(delayMilliseconds: 0)
  /// Whether the read in flight may bring records that compaction had removed before the last search.
  private var isReadOutdated = false
  /// The error of the last read or search, if it failed.
  private(set) var failure: BrokerError?

  init(_ partition: Partition, reads: QueueReads, decompressions: Decompressions, user: String?, timeHeader: String?) {
    self.timeHeader = timeHeader
    (self.partition, self.reads, self.decompressions, self.user) = (partition, reads, decompressions, user)
  }

  var isBusy: Bool { isReading || isSearching }
  private var isCompacted: Bool { partition.log.topics?.topic(of: partition.number)?.settings.needsKeys == true }
  private var environment: any NodeEnvironment { partition.log.environment }

  /// Returns a window with the offset, or begins to read one and returns nil.
  func window(at offset: Offset, isOpen: Bool, isRetry: Bool) -> QueueWindow? {
    let now = environment.now
    let index = slots.lastIndex { slot in
      slot.expiry > now && slot.window.map { $0.layout.offsets.contains(offset) && ($0.isOpen || !isOpen) } == true
    }
    if let index {
      slots.append(slots.remove(at: index))
      return slots.last?.window
    }
    let bytes = isRetry ? Self.retryBytes : Self.backlogBytes
    if !isOpen, let cached = partition.readCached(from: offset, maximumBytes: bytes),
      let window = QueueWindow(cached, from: offset)
    {
      keep(window)
      return window
    }
    if now < nextRead { wake?(nextRead) } else if !isReading { read(from: offset, bytes: bytes, opens: isOpen) }
    return nil
  }

  private func read(from offset: Offset, bytes: Int, opens: Bool) {
    (isReading, isReadOutdated) = (true, false)
    reads.whenFree(isStored: partition.isStored(offset)) { [self] done in
      let loop = environment.eventLoop
      let cached = partition.readCached(from: offset, maximumBytes: bytes).map { loop.makeSucceededFuture($0) }
      (cached ?? partition.read(from: offset, maximumBytes: bytes)).flatMap {
        [decompressions, user, timeHeader] stored in
        if !opens, let window = QueueWindow(stored, from: offset) { return loop.makeSucceededFuture(window) }
        return decompressions.runOpeningWindows(for: user, holding: stored.reduce(0) { $0 + $1.byteCount }) {
          try QueueWindow(opening: stored, from: offset, timeHeader: timeHeader, with: decompressions)
        }
      }.assumeIsolated().whenComplete { [self] result in
        loop.assumeIsolated().execute(done)
        isReading = false
        guard let wake else { return }
        switch result {
        case .success where isReadOutdated: break
        case .success(let window) where !window.layout.offsets.isEmpty: keep(window)
        case .success: fail(partition.extent?.contains(offset) == true ? .unreadable(offset, nil) : nil)
        case .failure(let error): fail(BrokerError(reading: offset, error))
        }
        wake(nil)
      }
    }
  }

  private func fail(_ error: BrokerError?) { (failure, nextRead) = (error, environment.now + Self.retryInterval) }

  private func keep(_ window: QueueWindow) {
    failure = nil
    if slots.count == Self.maximumWindows { reads.drop(slots.removeFirst()) }
    slots.append(reads.keep(window, until: environment.now + (isCompacted ? Self.compactedLifetime : Self.lifetime)))
  }

  /// Drops the windows that have expired or end before the offset.
  func dropWindows(before offset: Offset) {
    let now = environment.now
    for slot in slots where slot.expiry <= now || slot.window?.layout.offsets.upperBound ?? offset <= offset {
      reads.drop(slot)
    }
    slots.removeAll { $0.window == nil }
  }

  func close() {
    wake = nil
    dropWindows(before: Offset(.max))
  }

  // MARK: Delay

  /// Call it before ``end(afterDelay:next:end:)``, and also while no worker waits.
  func note(end: Offset, delay: Int64, at clock: QueueClock) {
    let isNewDelay = seenEnds.delayMilliseconds != delay
    if isNewDelay { seenEnds = SeenEnds(delayMilliseconds: delay) }
    guard delay > 0 else { return }
    seenEnds.note(end: end, at: clock.now)
    if isNewDelay || matured.map({ clock.hasStepped(since: $0.clock) }) == true {
      matured = nil
      nextSearch = .distantPast
    }
  }

  /// Returns the end of the records that were appended at least `delay` milliseconds ago, as far as it is known. Once `next` has
  /// reached that, it searches again.
  func end(afterDelay delay: Int64, next: Offset, end: Offset) -> Offset {
    guard delay > 0 else { return end }
    if next >= maturedEnd, next < end, !isSearching {
      if environment.now < nextSearch { wake?(nextSearch) } else { search(delay: delay, from: next) }
    }
    return min(maturedEnd, end)
  }

  private var maturedEnd: Offset { matured?.end ?? Offset(0) }

  private func search(delay: Int64, from offset: Offset) {
    let clock = partition.log.queueClock
    guard let now = clock.time else {
      nextSearch = environment.now + .milliseconds(Self.searchIntervals.lowerBound)
      wake?(nextSearch)
      return
    }
    isSearching = true
    reads.whenFree(isStored: partition.isStored(offset)) { [self] done in
      let time = now.advanced(by: .milliseconds(-delay))
      partition.end(appendedBefore: time).assumeIsolated().whenComplete { [self] result in
        environment.eventLoop.assumeIsolated().execute(done)
        isSearching = false
        let bounds = Self.searchIntervals
        let interval = min(max(delay / Self.searchesPerDelay, bounds.lowerBound), bounds.upperBound)
        nextSearch = environment.now + .milliseconds(interval)
        switch result {
        case .success where delay != seenEnds.delayMilliseconds: nextSearch = .distantPast
        case .success(let end):
          // The search passes over records that compaction has removed, however young they are. An earlier read may still have them.
          if end > maturedEnd, isCompacted {
            dropWindows(before: Offset(.max))
            isReadOutdated = true
          }
          matured = (max(end, seenEnds.dueEnd), clock)
          failure = nil
        case .failure(let error): failure = .timeNotFound(error)
        }
        wake?(nil)
      }
    }
  }
}
