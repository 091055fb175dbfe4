package import LogFormat
import NIOCore
import PlantedFaults
package import ReplicatedState

/// The locks that an earlier leader has granted, and others whose workers the server has cut off.
extension SharePartition {
  /// A worker could neither renew nor acknowledge while there was no leader, so it gets this much longer. That also covers the
  /// difference between two clocks.
  private static let inheritedLockGrace = TimeAmount.seconds(10)

  mutating func inherit(_ range: UnfinishedRange, from worker: WorkerID) {
    let tag = KeyTag(of: range.state, settings: settings)
    var state = range.state
    if case .short? = tag { state.backoffMilliseconds = settings.lockMilliseconds }
    let whole = max(settings.lockDuration, .milliseconds(Int64(state.backoffMilliseconds)))
    let deadline = clock.now + min(whole, clock.rest(of: state) + Self.inheritedLockGrace)
    if clock.ages == nil { undatedLocks.append((UnfinishedRange(range.offsets, state), deadline)) }
    locks.insert(
      .init(
        worker: worker, offsets: range.offsets, deliveries: range.state.deliveries, deadline: deadline,
        isInterrupted: true))
    guard settings.hasKeyOrder, !PlantedQueueFault.lockedKeysForgotten.isPlanted else { return }
    unknownKeys.insert(range, tag: tag)
  }

  /// Shortens the locks that were inherited before the clocks were known, unless they have been renewed since.
  mutating func dateInheritedLocks() {
    for (range, deadline) in exchange(&undatedLocks, with: []) {
      guard let worker = range.state.holder else { continue }
      let dated = min(deadline, clock.now + clock.rest(of: range.state) + Self.inheritedLockGrace)
      for var lock in locks.remove(range.offsets, of: worker) {
        if lock.isInterrupted, lock.deadline == deadline { lock.deadline = dated }
        locks.insert(lock)
      }
    }
  }

  /// The first running job for which all other keys wait, because its own cannot be told apart from them.
  package var jobHoldingUpAllKeys: Offset? {
    unknownKeys.unread.isEmpty ? unknownKeys.untagged.first?.offsets.lowerBound : nil
  }

  /// Returns the durations and the hashes with which the locks of these records are stored for the next leader.
  func storedLocks(of offsets: Range<Offset>) -> [(offsets: Range<Offset>, milliseconds: UInt32, keyHash: UInt64)] {
    guard settings.hasKeyOrder else { return [(offsets, settings.lockMilliseconds, 0)] }
    return (0..<offsets.length).map { distance in
      let offset = offsets.lowerBound.advanced(by: distance)
      guard unknownKeys.untagged.first(from: offset)?.offsets.lowerBound != offset else {
        return (Range(only: offset), settings.lockMilliseconds, 0)
      }
      let tag = unknownKeys.tags[offset] ?? KeyTag(order.key(at: offset), isFull: true)
      return (Range(only: offset), tag.storedMilliseconds(settings), tag.storedHash)
    }
  }

  /// Returns the transitions that put a lock into the table.
  func storing(_ lock: RecordLocks.Lock, from origin: Transition.Origin) -> [Transition] {
    storedLocks(of: lock.offsets).map { offsets, milliseconds, keyHash in
      var state = UnfinishedRange.State(deliveries: lock.deliveries, backoffMilliseconds: milliseconds)
      state.holder = lock.worker
      state.keyHash = keyHash
      return Transition(step: QueueStep(offsets, .unfinished(state)), origin: origin)
    }
  }

  /// Call it when the keys of these records have been read, or their locks have ended.
  mutating func stopWaiting(forKeysOf offsets: Range<Offset>) {
    for range in unknownKeys.removeLocks(offsets) { restore(range) }
  }

  /// Makes inherited records the first of their keys, even before requeued ones with lower offsets.
  mutating func examineInherited(_ offsets: Range<Offset>, hasRecords: Bool, keyAt: (Offset) -> KeyHash?) {
    unknownKeys.unread.remove(offsets)
    for distance in 0..<(hasRecords ? offsets.length : 0) {
      let offset = offsets.lowerBound.advanced(by: distance)
      if let key = keyAt(offset) {
        // Two records of one key were locked before key order was switched on.
        if order.contains(key) { continue }
        _ = order.append(offset, .init(), key: key)
      }
      stopWaiting(forKeysOf: Range(only: offset))
    }
  }

  /// The server has ended the worker's session. The worker may still be busy, so its locks go on.
  package mutating func interrupt(_ worker: WorkerID) {
    for held in locks[worker] {
      for var lock in locks.remove(held.offsets, of: worker) {
        lock.isInterrupted = true
        locks.insert(lock)
      }
    }
  }

  /// A share consumer cannot acknowledge the records of an earlier session. When it asks for more, it is done with them.
  package mutating func withdrawInterrupted(from worker: WorkerID) -> [Transition] {
    locks[worker].filter(\.isInterrupted).flatMap { locks.remove($0.offsets, of: worker) }.map {
      postpone($0, milliseconds: 0)
    }
  }
}
