import Basics
import CoreMetrics
import Logging
import NIOCore
import ReplicaInterface

/// Keeps requests whose work grows with a table from holding the event loop. Use it on that loop.
///
/// Two of them run at a time, which bounds the memory of their answers. Callers take turns, and none gets both lanes.
package final class LongWork: Sendable {
  /// Work on this many rows is done at once. A row costs up to 10 µs on a slow processor.
  package static let smallRows = 2000
  /// Work on fewer rows needs a lane too once it has taken this long, a tenth of the 50 ms for which a request may hold the loop.
  static let smallTime = TimeAmount.milliseconds(5)
  /// The number of one caller's waiting requests at which new ones are refused, if they can be. A gRPC message has up
  /// to 4 MiB.
  static let maximumWaiting = 64

  /// Each pool has two threads or more, so producers and consumers keep one in either.
  enum Lane {
    case workers
    case readers
  }

  struct Job {
    let request: LongRequest
    /// Calls `done` once.
    let run: (Lane, _ done: @escaping () -> Void) -> Void
  }

  private final class State {
    var freeLanes = [Lane.readers, .workers]
    /// By caller. One whose job runs has an entry too.
    var waiting: [String: [Job]] = [:]
    /// The callers of `waiting` that have no lane, in the order in which they get one.
    var ready: [String] = []
    var throttle = LogThrottle()
  }

  let environment: any NodeEnvironment
  package let scheduler: any StepScheduler
  private let bound: NIOLoopBound<State>
  private let logger: Logger
  private let refusals = Counter(label: "proglog_long_requests_refused_total")

  init(environment: any NodeEnvironment, scheduler: any StepScheduler, logger: Logger) {
    self.environment = environment
    self.scheduler = scheduler
    self.logger = logger
    bound = NIOLoopBound(State(), eventLoop: environment.eventLoop)
  }

  private var state: State { bound.value }

  /// - Parameters:
  ///   - isWanted: false once the client has left. The request's work then stops, and its completions are not called.
  ///   - refuse: gets the reason if too many of the caller's requests wait. nil: the protocol bounds them, as Kafka's does to one
  ///     for each connection.
  package func request(
    of caller: Caller, isWanted: @escaping () -> Bool = { true }, refuse: ((String) -> Void)? = nil
  ) -> LongRequest {
    LongRequest(work: self, caller: caller, isWanted: isWanted, refuse: refuse)
  }

  func add(_ job: Job) {
    let caller = job.request.caller.laneKey
    if state.waiting[caller] == nil { state.ready.append(caller) }
    if state.waiting[caller, default: []].count.isMultiple(of: Self.maximumWaiting) {
      state.waiting[caller]?.removeAll { !$0.request.isWanted() }
    }
    let count = state.waiting[caller]?.count ?? 0
    if count >= Self.maximumWaiting, !job.request.hasBegun, let refuse = job.request.refuse {
      return refuse(
        reportRefusal(of: job.request.caller, behind: "\(Self.maximumWaiting) large listings of this caller"))
    }
    // A request that has begun holds its results so far, so it ends before the next one begins.
    state.waiting[caller, default: []].insert(job, at: job.request.hasBegun ? 0 : count)
    startJobs()
  }

  private func startJobs() {
    while let lane = state.freeLanes.last, !state.ready.isEmpty {
      let caller = state.ready.removeFirst()
      guard state.waiting[caller]?.isEmpty == false, let job = state.waiting[caller]?.removeFirst() else {
        state.waiting[caller] = nil
        continue
      }
      state.freeLanes.removeLast()
      job.request.hasBegun = true
      scheduler.later(for: job.request.caller) { [self] in
        guard job.request.isWanted() else { return release(lane, of: caller) }
        job.run(lane) { self.release(lane, of: caller) }
      }
    }
  }

  private func release(_ lane: Lane, of caller: String) {
    state.freeLanes.append(lane)
    state.ready.append(caller)
    startJobs()
  }

  /// - Parameter others: the requests that wait already.
  /// - Returns: the reason, for the caller.
  func reportRefusal(of caller: Caller, behind others: String) -> String {
    let reason = "\(others) are waiting: send fewer at a time"
    refusals.increment()
    if let leftOut = state.throttle.admit(at: environment.now) {
      logger.notice(
        "refused a long request",
        metadata: ["caller": "\(caller.laneKey)", "why": "\(reason)", "left_out": "\(leftOut)"])
    }
    return reason
  }
}

extension Caller {
  /// Without logins, each host counts as one caller.
  fileprivate var laneKey: String { user ?? address?.ipAddress ?? "" }
}
