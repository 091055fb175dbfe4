import LogFormat
import NIOCore
import ReplicatedState

/// The records of a partition that workers hold.
struct RecordLocks: Sendable {
  struct Lock: Hashable, Sendable {
    var worker: WorkerID
    var offsets: Range<Offset>
    var deliveries: UInt16
    /// It is in the distant future until the delivery is committed.
    var deadline: NIODeadline
    /// Whether the server has lost touch with the worker since the lock began, as by a change of leader. The worker may never have got
    /// the records, or be unable to acknowledge them. So the delivery does not count if the lock runs out.
    var isInterrupted = false

    fileprivate func with(_ offsets: Range<Offset>) -> Lock {
      var part = self
      part.offsets = offsets
      return part
    }
  }

  /// Each worker's locks are in the order of their offsets.
  private var byWorker: [WorkerID: [Lock]] = [:]
  private(set) var recordCount = 0
  /// No lock expires before it. It is only made exact when it has passed, because most locks end by an acknowledgement.
  private(set) var earliestDeadline = NIODeadline.distantFuture

  subscript(worker: WorkerID) -> [Lock] { byWorker[worker] ?? [] }

  /// All locks, in the order of their offsets.
  var sorted: [Lock] { byWorker.values.joined().sorted { $0.offsets.lowerBound < $1.offsets.lowerBound } }

  mutating func insert(_ lock: Lock) {
    guard !lock.offsets.isEmpty else { return }
    let index = self[lock.worker].sortedIndex { $0.offsets.lowerBound < lock.offsets.lowerBound }
    byWorker[lock.worker, default: []].insert(lock, at: index)
    recordCount += lock.offsets.length
    earliestDeadline = min(earliestDeadline, lock.deadline)
  }

  /// Whether the worker was sent all of these records, and their locks have not expired.
  func isHeld(_ offsets: Range<Offset>, by worker: WorkerID, at now: NIODeadline) -> Bool {
    let locks = self[worker]
    var next = offsets.lowerBound
    for lock in locks[Self.indices(overlapping: offsets, in: locks)] {
      guard lock.offsets.contains(next), lock.deadline > now, lock.deadline != .distantFuture else { return false }
      next = lock.offsets.upperBound
    }
    return next >= offsets.upperBound
  }

  /// - Returns: the parts that the worker held.
  mutating func remove(_ offsets: Range<Offset>, of worker: WorkerID) -> [Lock] {
    guard var locks = byWorker.removeValue(forKey: worker) else { return [] }
    defer { if !locks.isEmpty { byWorker[worker] = locks } }
    let indices = Self.indices(overlapping: offsets, in: locks)
    guard let first = locks[indices].first, let last = locks[indices].last else { return [] }
    let removed = locks[indices].map { $0.with($0.offsets.clamped(to: offsets)) }
    locks.removeSubrange(indices)
    if last.offsets.upperBound > offsets.upperBound {
      locks.insert(last.with(offsets.upperBound..<last.offsets.upperBound), at: indices.lowerBound)
    }
    if first.offsets.lowerBound < offsets.lowerBound {
      locks.insert(first.with(first.offsets.lowerBound..<offsets.lowerBound), at: indices.lowerBound)
    }
    recordCount -= removed.reduce(0) { $0 + $1.offsets.length }
    return removed
  }

  /// - Returns: the locks in the order of their offsets.
  mutating func removeExpired(at now: NIODeadline) -> [Lock] {
    guard earliestDeadline <= now else { return [] }
    var expired: [Lock] = []
    earliestDeadline = .distantFuture
    for lock in byWorker.values.joined() {
      if lock.deadline <= now { expired.append(lock) } else { earliestDeadline = min(earliestDeadline, lock.deadline) }
    }
    return expired.sorted { $0.offsets.lowerBound < $1.offsets.lowerBound }.flatMap {
      remove($0.offsets, of: $0.worker)
    }
  }

  private static func indices(overlapping offsets: Range<Offset>, in locks: [Lock]) -> Range<Int> {
    let first = locks.sortedIndex { $0.offsets.upperBound <= offsets.lowerBound }
    return first..<locks[first...].sortedIndex { $0.offsets.lowerBound < offsets.upperBound }
  }
}
