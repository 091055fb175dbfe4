import CommitLog
import CoreMetrics
package import LogFormat
import Logging
import NIOCore
import PlantedFaults
import Raft
import ReplicaInterface
package import ReplicatedState

/// A replica's view of clocks, confined to its event loop.
struct ClockState {
  var members: MemberClocks
  var keeper: Timekeeper
  /// The sum of the clock's recent steps, and the uptime at the last of them.
  var recentStep: (size: Duration, uptime: Duration)?
  /// The fault that the last review found in this node's clock.
  var problem: String?
  /// Whether the last review reported waiting downtime.
  var reportsWait = false
  let offset = Gauge(label: "proglog_clock_offset_seconds")
  let waitingDowntime = Gauge(label: "proglog_waiting_downtime_seconds")
}

/// The three times of a node: its machine's, the corrected one of `environment` that stamps entries, and the quorum's.
extension Replica {
  /// Only a person can tell whether a clock was wrong before a step or after it. Status shows the step for this long.
  private static let stepReportTime = Duration.seconds(3600)

  var uptime: Duration { .nanoseconds(environment.now.uptimeNanoseconds) }

  package var machineTime: Timestamp { clock.machine.time }

  package var quorumTime: QuorumTime? {
    if PlantedNodeFault.ownClockDecides.isPlanted { return QuorumTime(ofOnlyVoter: clock.machine.time) }
    return state.clocks.members.quorumTime(own: clock.machine.time, uptime: uptime)?.aligned(with: environment.time)
  }

  package var ages: Ages? {
    guard let history = state.clocks.keeper.history, let quorumTime else { return nil }
    let now = environment.time
    // A process that was frozen may get here before its next review.
    return Ages(
      history, now: min(now, history.end.believable), quorum: quorumTime,
      firstUndatedEntry: state.clocks.keeper.firstUndatedEntry)
  }

  func changeClocks(_ change: (inout MemberClocks) -> Void) {
    change(&state.clocks.members)
    clock.setPlausibleRange(state.clocks.members.plausibleRange)
  }

  /// Call it once a second, and outside a step of the core.
  func reviewClock() {
    guard !state.shutdown.isClosed else { return }
    let machine = clock.machine.time
    let time = clock.corrected(machine)
    let hold = retentionStatus.note.hold
    let views = state.views
    let hasLeader = state.cluster.role.leader != nil
    let step = state.clocks.keeper.review(
      time: time, uptime: uptime, leading: termAsLeader, hasLeader: hasLeader, hold: hold
    ) {
      views.proposed.state.map {
        Timekeeper.Source(
          stored: ClockHistory(storedIn: $0.queues), origins: $0.termOrigins, version: $0.clusterVersion)
      }
    }
    clock.accept(time)
    if state.clocks.keeper.needsStoring || queuesLackHistory { storeClockHistory() }
    if let step {
      let size = step + (state.clocks.recentStep?.size ?? .zero)
      // A step is explained if it goes to the other voters' time, or undoes the last one.
      let isExplained = time != machine || max(size, .zero - size) <= ClockHistory.tolerance
      state.clocks.recentStep = isExplained ? nil : (size, uptime)
    } else if let since = state.clocks.recentStep?.uptime, uptime - since > Self.stepReportTime {
      state.clocks.recentStep = nil
    }
    reportClock(machine: machine, corrected: time)
    reportWaitingDowntime()
  }

  /// Counts the downtime that had ended by `date`. The result tells whether this node still led when a quorum had stored that.
  func confirm(date: Timestamp) -> EventLoopFuture<Bool> {
    reviewClock()
    state.clocks.keeper.confirm(date: date)
    let isStored = eventLoop.makePromise(of: Bool.self)
    storeClockHistory(then: isStored.succeed)
    reportWaitingDowntime()
    return isStored.futureResult
  }

  /// Only a leader reports it, because a follower that has just started cannot tell an idle cluster from one that was down.
  var reportedDowntime: WaitingDowntime? {
    guard state.clocks.keeper.term != nil, let wait = state.clocks.keeper.history?.waitingDowntime else { return nil }
    return wait.isWorthReporting ? wait : nil
  }

  private func reportWaitingDowntime() {
    let wait = reportedDowntime
    state.clocks.waitingDowntime.record(wait?.total.components.seconds ?? 0)
    guard !exchange(&state.clocks.reportsWait, with: wait != nil), let wait else { return }
    logger.warning("downtime does not count toward ages yet", metadata: ["why": "\(wait.notice)"])
  }

  /// Queues tell by the history's first running time which of their waits an earlier release has written.
  private var queuesLackHistory: Bool {
    guard state.clocks.keeper.term != nil, let queues = state.views.proposed.state?.queues else { return false }
    return !queues.groups.isEmpty && state.clocks.keeper.history?.hasRun == true
      && ClockHistory(storedIn: queues)?.hasRun != true
  }

  private func storeClockHistory(then finish: @escaping (_ isStored: Bool) -> Void = { _ in }) {
    // The reserve of a full disk is for the entries that free space.
    guard decidesRetention, !state.disk.isFull || state.clocks.keeper.tracksWait,
      let history = state.clocks.keeper.history, state.views.proposed.clusterVersion?.has(.clockHistory) == true
    else { return finish(false) }
    var entries = [history.entry]
    if state.clocks.keeper.wentBack {
      // A merge gives the records of one segment ascending times.
      entries.insert(.mergeChange(.endSegment, timestamp: history.end), at: 0)
    }
    state.clocks.keeper.stored(at: uptime)
    propose(entries) { [self, term = termAsLeader] error in
      if error != nil { state.clocks.keeper.storingFailed(in: term) }
      finish(error == nil)
    }
  }

  private func reportClock(machine: Timestamp, corrected: Timestamp) {
    var offset = machine.seconds(after: corrected)
    var problem: String?
    if corrected != machine {
      problem =
        "its clock is \(offset.magnitude) s \(offset > 0 ? "ahead of" : "behind") those of the other voters, so it goes by theirs: correct it"
    } else if let reached = quorumTime?.timestamp, machine > reached.believable {
      offset = machine.seconds(after: reached)
      problem = "its clock is \(offset) s ahead of the time that a quorum has reached: compare the members' clocks"
    } else if let step = state.clocks.recentStep?.size {
      offset = step.components.seconds
      let event = offset > 0 ? "jumped ahead by \(step.roughly)" : "gone back by \((.zero - step).roughly)"
      problem =
        "the time has \(event), which makes nothing expire: correct the clock if it is wrong now. "
        + "Otherwise this notice ends within an hour"
    }
    state.clocks.offset.record(offset)
    let earlier = exchange(&state.clocks.problem, with: problem)
    if let problem, earlier == nil {
      logger.warning("the clocks disagree", metadata: ["why": "\(problem)"])
    } else if problem == nil, earlier != nil {
      logger.notice("the clocks agree again")
    }
  }
}

extension Timestamp {
  func seconds(after other: Timestamp) -> Int64 { (microseconds - other.microseconds) / 1_000_000 }
}
