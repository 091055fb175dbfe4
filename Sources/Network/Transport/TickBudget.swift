import NIOCore

/// Decides which work runs in each tick of an event loop. It is a value, and ``FairScheduler`` carries its decisions out.
///
/// Reads and answers run at once while the tick has time and none of them waits. Long work always runs in steps from the queue.
struct TickBudget<Party: Hashable, Step> {
  enum Work {
    /// A read or an answer for which there was no time. The loop is overloaded while one of these waits.
    case delayed(Party)
    case longRequest(Party)
    /// Long work that no client is charged for, such as loading the groups after an election.
    case node
  }

  /// All work shares this time in each tick. It is a tenth of the default heartbeat interval.
  private static var slice: TimeAmount { .milliseconds(10) }
  /// Long work gets only this part of the slice unless the loop is overloaded, because new requests wait for the tick to end.
  private static var longWorkLimit: TimeAmount { .milliseconds(5) }
  /// The node's work goes first for this long in each tick. As one party among hundreds, a new leader would load its groups late.
  private static var nodeShare: TimeAmount { .milliseconds(4) }
  private static var quantum: TimeAmount { DeficitQueue<Party, Step>.quantum }
  /// The wait for the next tick needs a delay, because a task without one would keep this tick from ending.
  private static var pause: TimeAmount { .microseconds(100) }

  /// A connection or a request has only a few steps here at a time, so their limits bound this queue.
  private var clientSteps = DeficitQueue<Party, (work: Work, step: Step)>()
  private var nodeSteps = CircularBuffer<Step>()
  private var delayedCount = 0
  private var running: (work: Work, start: NIODeadline)?
  /// The slice begins with the first work of a tick, and this is nil until then.
  private var sliceEnd: NIODeadline?
  /// The time that steps have taken in this tick.
  private var stepTime = TimeAmount.zero
  /// Whether steps were left when the last tick ended.
  private var hasBacklog = false

  private var isEmpty: Bool { clientSteps.isEmpty && nodeSteps.isEmpty }

  mutating func tickEnded() {
    sliceEnd = nil
    stepTime = .zero
    hasBacklog = !isEmpty
  }

  /// Returns whether work may run at once or, during a step, whether that step may go on.
  mutating func hasTime(at now: NIODeadline) -> Bool {
    if let running { return now < running.start + Self.quantum }
    return delayedCount == 0 && isWithinSlice(now)
  }

  mutating func append(_ step: Step, as work: Work) {
    if case .delayed = work { delayedCount += 1 }
    switch work {
    case .delayed(let party), .longRequest(let party): clientSteps.append((work, step), of: party)
    case .node: nodeSteps.append(step)
    }
  }

  /// Returns the time after which to call ``nextStep(at:)``, or nil if no step waits.
  mutating func delayOfSteps(at now: NIODeadline) -> TimeAmount? {
    guard !isEmpty else { return nil }
    return admitsStep(at: now) ? .zero : Self.pause
  }

  /// Charges the previous step for its time, and returns the next one for this tick. Call it until it returns nil.
  mutating func nextStep(at now: NIODeadline) -> Step? {
    endStep(at: now)
    guard admitsStep(at: now) else { return nil }
    if stepTime < Self.nodeShare || clientSteps.isEmpty, let step = nodeSteps.popFirst() {
      running = (.node, now)
      return step
    }
    guard let next = clientSteps.removeFirst()?.element else { return nil }
    if case .delayed = next.work { delayedCount -= 1 }
    running = (next.work, now)
    return next.step
  }

  private mutating func endStep(at now: NIODeadline) {
    guard let (work, start) = running.take() else { return }
    stepTime += now - start
    switch work {
    case .delayed(let party), .longRequest(let party): clientSteps.charge(now - start, to: party)
    case .node: break
    }
  }

  private mutating func admitsStep(at now: NIODeadline) -> Bool {
    if isWithinSlice(now) { return delayedCount > 0 || stepTime < Self.longWorkLimit }
    // Reads come first in a tick, so one slow read in each tick would otherwise starve all long work.
    return hasBacklog && stepTime < Self.quantum
  }

  private mutating func isWithinSlice(_ now: NIODeadline) -> Bool {
    let end = sliceEnd ?? now + Self.slice
    sliceEnd = end
    return now < end
  }
}
