package import LogFormat
package import NIOCore
package import ReplicatedState

/// A worker's verdict on records that it holds.
package enum AcknowledgementKind: Hashable, Sendable {
  case accept
  /// The records are delivered again after this time, or after the queue's backoff if it is nil.
  case release(delayMilliseconds: UInt32?)
  /// As `release`, but the delivery does not count.
  case postpone(delayMilliseconds: UInt32?)
  case reject
  /// The lock begins anew.
  case renew

  package var delayMilliseconds: UInt32? {
    switch self {
    case .release(let delay), .postpone(let delay): delay
    case .accept, .reject, .renew: nil
    }
  }
}

extension SharePartition {
  package func isHeld(_ offsets: Range<Offset>, by worker: WorkerID, at now: NIODeadline) -> Bool {
    locks.isHeld(offsets, by: worker, at: now)
  }

  /// Check ``isHeld(_:by:at:)`` first: records that the worker does not hold are ignored.
  package mutating func acknowledge(
    _ offsets: Range<Offset>, _ kind: AcknowledgementKind, by worker: WorkerID, at now: NIODeadline
  ) -> [Transition] {
    switch kind {
    case .accept:
      return locks.remove(offsets, of: worker).map { transition($0.offsets, to: .finished(.accepted), from: .lock($0)) }
    case .release(let delay): return locks.remove(offsets, of: worker).map { release($0, backoffMilliseconds: delay) }
    case .postpone(let delay):
      return locks.remove(offsets, of: worker).map {
        postpone($0, milliseconds: delay ?? settings.backoffMilliseconds(after: $0.deliveries))
      }
    case .reject: return locks.remove(offsets, of: worker).map { retire($0, .rejected) }
    case .renew: return restartLocks(offsets, of: worker, at: now).flatMap(renewing)
    }
  }

  private func renewing(_ lock: RecordLocks.Lock) -> [Transition] {
    // A lock lacks its hash if it was granted before key order was switched on, or before cluster version 6.
    guard !settings.hasKeyOrder else { return storing(lock, from: .renewal) }
    let step = QueueStep(lock.offsets, .renewed(lock.worker, milliseconds: settings.lockMilliseconds))
    return [Transition(step: step, origin: .renewal)]
  }

  /// Keeps a worker's reason if its acknowledgement of one record leads to a dead letter.
  package mutating func explain(_ transition: Transition, by reason: String) {
    guard case .unfinished(let state) = transition.step.outcome, state.retirement != nil else { return }
    reasons.note(reason, for: transition.step.offsets.lowerBound)
  }

  /// Releases the records of a worker that has left. The deliveries count, because the records may be why it has left.
  package mutating func releaseAll(of worker: WorkerID) -> [Transition] {
    let sent = locks[worker].filter { $0.deadline != .distantFuture && !$0.isInterrupted }
    return sent.flatMap { locks.remove($0.offsets, of: worker) }.map { release($0, backoffMilliseconds: nil) }
  }

  /// Takes back a delivery that was never sent, so that it does not count.
  package mutating func withdraw(_ offsets: Range<Offset>, from worker: WorkerID) -> [Transition] {
    locks.remove(offsets, of: worker).map { lock in
      let state = UnfinishedRange.State(deliveries: lock.deliveries - 1)
      return transition(lock.offsets, to: .unfinished(state), from: .waiting(state))
    }
  }

  /// - Returns: the locks as they were before.
  @discardableResult
  mutating func restartLocks(_ offsets: Range<Offset>, of worker: WorkerID, at now: NIODeadline) -> [RecordLocks.Lock] {
    let held = locks.remove(offsets, of: worker)
    for var lock in held {
      lock.deadline = now + settings.lockDuration
      lock.isInterrupted = false
      locks.insert(lock)
    }
    return held
  }

  mutating func release(_ lock: RecordLocks.Lock, backoffMilliseconds: UInt32?) -> Transition {
    guard lock.deliveries < settings.deliveryLimit else { return retire(lock, .deliveryLimit) }
    let backoff = backoffMilliseconds ?? settings.backoffMilliseconds(after: lock.deliveries)
    return transition(
      lock.offsets, to: .unfinished(.init(deliveries: lock.deliveries, backoffMilliseconds: backoff)), from: .lock(lock)
    )
  }

  mutating func postpone(_ lock: RecordLocks.Lock, milliseconds: UInt32) -> Transition {
    let state = UnfinishedRange.State(deliveries: lock.deliveries - 1, backoffMilliseconds: milliseconds)
    return transition(lock.offsets, to: .unfinished(state), from: .lock(lock))
  }

  private mutating func retire(_ lock: RecordLocks.Lock, _ reason: UnfinishedRange.Retirement) -> Transition {
    let waiting = QueueStep.Outcome.unfinished(.init(deliveries: lock.deliveries, retirement: reason))
    return transition(
      lock.offsets, to: settings.deadLetterTopic == nil ? .finished(.dropped) : waiting, from: .lock(lock))
  }
}
