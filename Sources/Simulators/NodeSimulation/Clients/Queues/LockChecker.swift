import GroupProtocols
import LogFormat
import NIOCore
import ReplicatedState

/// Checks locks, key order, counts and pauses in a ``QueueHistory``.
///
/// A lock ends with its time, its worker's verdict or its share session, and for no other reason.
/// A receipt is also refused for as long as its topic is deleted.
struct LockChecker {
  private static let neverEarly = "no record is delivered early"
  private static let counted = "every delivery is counted once"

  let history: QueueHistory
  private var plan: QueuePlan { history.plan }
  private var reporter: CheckReporter { history.context.reporter }
  private var world: any ClientWorld { history.context.world }

  func check() {
    let partitions = history.context.records.partitions.map { partition in
      history.deliveries(in: partition).sorted { $0.key < $1.key }.map(\.value)
    }
    // A lost acknowledgement also upsets counts and locks, so it is looked for first.
    for deliveries in partitions.joined() { checkFinality(of: deliveries) }
    for records in partitions {
      for deliveries in records { checkBeliefs(of: deliveries) }
      guard plan.hasKeyOrder else { continue }
      let byKey = Dictionary(grouping: records.joined(), by: \.record.key)
      for key in byKey.keys.compactMap(\.self).sorted() { checkBeliefs(of: byKey[key] ?? []) }
    }
    for delivery in history.deliveries {
      checkAlone(delivery)
      for verdict in delivery.verdicts { check(verdict) }
    }
    for records in partitions {
      for deliveries in records {
        for (earlier, later) in zip(deliveries, deliveries.dropFirst()) { check(later, follows: earlier) }
      }
      if plan.hasKeyOrder { checkKeyOrder(in: records) }
      checkLockLimit(in: records.flatMap { $0 })
    }
  }

  // MARK: The ends of a lock

  /// The earliest time at which the lock ends without a verdict, by the renewals that were sent before `time`.
  private func earliestLapse(of delivery: SeenDelivery, at time: NIODeadline = .distantFuture) -> NIODeadline {
    let renewal = delivery.verdicts.last { $0.kind == .renew && $0.outcome == .done && $0.span.sentAt < time }
    return min(
      (renewal?.span ?? delivery.span).sentAt + plan.lockDuration, delivery.session?.knownUntil ?? .distantFuture)
  }

  private func earliestEnd(of delivery: SeenDelivery, at time: NIODeadline = .distantFuture) -> NIODeadline {
    let verdict = delivery.verdicts.first { $0.kind != .renew && $0.mayBeDone }
    return min(earliestLapse(of: delivery, at: time), verdict?.span.sentAt ?? .distantFuture)
  }

  /// Whether the lock had certainly ended when the verdict was sent.
  private func isLate(_ verdict: SentVerdict) -> Bool {
    let (delivery, earlier) = (verdict.delivery, verdict.delivery.verdicts.prefix { $0 !== verdict })

    if earlier.contains(where: { $0.kind != .renew && $0.outcome == .done }) { return true }
    // A new leader adds time to the locks that it inherits.
    if !verdict.span.sharesTerm(with: delivery.span) { return false }
    let starts = [delivery.span] + earlier.filter { $0.kind == .renew && $0.mayBeDone }.map(\.span)
    return starts.allSatisfy {
      $0.answeredAt < verdict.span.sentAt && $0.answeredAt + plan.lockDuration < verdict.span.sentAt
    }
  }

  // MARK: Checks

  private func checkFinality(of deliveries: [SeenDelivery]) {
    for verdict in deliveries.flatMap(\.verdicts) where verdict.isFinal && verdict.outcome == .done && !isLate(verdict)
    {
      for other in deliveries where other !== verdict.delivery {
        reporter.require(
          other.count <= verdict.delivery.count && other.span.sentAt < verdict.span.answeredAt, .acknowledgementsLast,
          "\(other) follows the \(verdict.kind) of \(verdict.delivery)")
      }
    }
  }

  /// No two workers have reason to believe that they hold the same record, or the same key, at the same time.
  private func checkBeliefs(of deliveries: [SeenDelivery]) {
    for held in deliveries {
      let end = earliestEnd(of: held)
      for other in deliveries
      where other !== held && (held.outlastsLeader || held.span.sharesTerm(with: other.span)) {
        // An answer that was sent before the lock began can arrive late.
        let time = other.span.answeredAt
        let isBelieved =
          other.span.sentAt > held.span.answeredAt || time < earliestEnd(of: other) && other.outlastsLeader
        reporter.require(
          !(isBelieved && held.span.answeredAt <= time && time < end), .oneWorker,
          "\(other) came during the lock of \(held)")
      }
    }
  }

  private func checkAlone(_ delivery: SeenDelivery) {
    reporter.require(1...plan.deliveryLimit ~= delivery.count, Self.counted, "\(delivery) is past the limit")
    guard plan.delay > world.clockSkew else { return }
    let age = delivery.span.answeredAt - delivery.record.sentAt
    reporter.require(
      age + world.clockSkew >= plan.delay, Self.neverEarly, "\(delivery) came \(age.milliseconds) ms after its record")
    world.cover("queue: a delay is checked")
  }

  private func check(_ verdict: SentVerdict) {
    let delivery = verdict.delivery
    switch verdict.outcome {
    case .done:
      reporter.require(!isLate(verdict), .resultsNeedLocks, "\(verdict.kind) of \(delivery) succeeded without a lock")
      if let term = verdict.span.term, delivery.span.term ?? term != term {
        world.cover("queue: a lock outlasts a leader")
      }
      if verdict.span.sentAt > delivery.span.answeredAt + plan.lockDuration {
        world.cover("queue: a renewal keeps a lock")
      }
    case .lockEnded:
      let deletion = history.deletions[delivery.record.partition.topic]
      if delivery.session == nil, deletion?.overlaps(verdict.span.sentAt...verdict.span.answeredAt) == true {
        return world.cover("queue: a receipt is refused while its topic is deleted")
      }
      let isSameTerm = verdict.span.sharesTerm(with: delivery.span)
      // A later renewal proves nothing: the next leader inherits an expired lock if the log does not have its end.
      let time = verdict.span.answeredAt
      reporter.require(
        !isSameTerm && !delivery.outlastsLeader || time >= earliestEnd(of: delivery, at: time), .oneWorker,
        "the lock of \(delivery) ended before its time, its session and its term")
      world.cover(isSameTerm ? "queue: a late verdict is refused" : "queue: a verdict of another term is refused")
    case .unknown: world.cover("queue: a verdict has an unknown outcome")
    case .refused: world.cover("queue: verdicts are refused together")
    }
  }

  private func check(_ later: SeenDelivery, follows earlier: SeenDelivery) {
    let (time, isSameTerm) = (later.span.answeredAt, later.span.sharesTerm(with: earlier.span))
    let mayBePostponed = (earlier.verdicts + later.verdicts).contains {
      if case .postpone = $0.kind { $0.mayBeDone } else { false }
    }
    // Counts do not order such deliveries, which leaves them to the check of beliefs.
    if later.count == earlier.count, mayBePostponed || !isSameTerm {
      return world.cover(
        isSameTerm ? "queue: a postponed delivery does not count" : "queue: an interrupted delivery does not count")
    }
    reporter.require(
      later.count > earlier.count && time > earlier.span.sentAt, Self.counted, "\(later) does not follow \(earlier)")
    let wasHeld = earlier.verdicts.contains { $0.outcome == .done && $0.span.sentAt > time }
    reporter.require(
      !wasHeld && (!isSameTerm || time >= earliestEnd(of: earlier)), .oneWorker,
      "\(later) came during the lock of \(earlier)")
    world.cover(isSameTerm ? "queue: redelivery within a term" : "queue: redelivery after a change of leader")
    if (later.session == nil) != (earlier.session == nil) {
      world.cover("queue: redelivery to the other kind of worker")
    }

    if mayBePostponed { return }
    // A new leader measures the rest of a pause by its own clock.
    let backoff = plan.backoff(after: earlier.count)
    var due = isSameTerm ? earliestLapse(of: earlier) + backoff : .distantPast
    for verdict in earlier.verdicts where verdict.mayBeDone {
      guard case .release(let delay) = verdict.kind else { continue }
      let pause = (delay.map { TimeAmount.milliseconds(Int64($0)) } ?? backoff) - (isSameTerm ? .zero : world.clockSkew)
      let end = verdict.span.sentAt + max(.zero, pause)
      guard verdict.outcome == .done else {
        due = min(due, end)
        continue
      }
      due = end
      if pause > .zero {
        world.cover(isSameTerm ? "queue: a backoff is checked" : "queue: a backoff outlasts a leader")
      }
      break
    }
    reporter.require(
      time >= due, Self.neverEarly, "\(later) came \((due - time).milliseconds) ms before its backoff ended")
  }

  /// - Parameter records: the deliveries of each record, in the order of the offsets.
  private func checkKeyOrder(in records: [[SeenDelivery]]) {
    var unfinished: [UInt8: (until: NIODeadline, offset: Int64)] = [:]
    for deliveries in records {
      guard let first = deliveries.first, let key = first.record.key else { continue }
      if let earlier = unfinished[key] {
        reporter.require(
          deliveries.allSatisfy { $0.span.answeredAt > earlier.until }, .oneWorker,
          "\(first) or a later one came while offset \(earlier.offset) of its key was unfinished")
        if first.record.sentAt < earlier.until { world.cover("queue: a record waits behind its key") }
      }
      let spans = deliveries.map(\.span) + deliveries.flatMap(\.verdicts).filter { $0.outcome == .done }.map(\.span)
      for span in spans where span.sentAt > unfinished[key]?.until ?? .distantPast {
        unfinished[key] = (span.sentAt, first.offset)
      }
    }
  }

  private func checkLockLimit(in deliveries: [SeenDelivery]) {
    guard deliveries.count > plan.maximumLocks else { return }
    let locks = deliveries.map { (span: $0.span, end: earliestEnd(of: $0)) }
    for delivery in deliveries {
      let time = delivery.span.answeredAt
      let held = locks.count { $0.span.answeredAt <= time && time < $0.end && $0.span.sharesTerm(with: delivery.span) }
      reporter.require(held <= plan.maximumLocks, "locks stay within their limit", "\(held) are held at \(delivery)")
      if held == plan.maximumLocks { world.cover("queue: the limit of locks is reached") }
    }
  }
}
