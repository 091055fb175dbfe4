import Basics
import CoreMetrics
import Logging
package import NIOCore
package import ReplicaInterface
import Synchronization

/// The node had no memory left for a client. Trying again helps, here or on another node.
package struct MemoryShortage: Error, Hashable, Sendable, CustomStringConvertible {
  package init() {}

  package var description: String {
    "this user's requests and unread answers have used up its share of the node's memory; try again, take answers "
      + "sooner, or open fewer calls at a time"
  }
}

/// The one budget of memory for the clients of all protocols: the shell of ``MemoryBudget``. From any thread.
package final class ClientMemory: Sendable {
  package struct Limits: Sendable {
    /// All clients together may hold so many of Kafka's largest requests: 256 MiB unless batches may be very large.
    private static let largestRequests = 16
    /// A user's share is half of the budget at most, and must hold one such request.
    private static let leastRequests = 2

    package var share: MemoryShare
    package var bytes: Int
    /// How many batches may be decompressed at a time. Each may take 64 MiB, so the number does not follow the machine's cores.
    package var decompressions: Int

    /// - Parameter ioThreads: a node that is given them is meant for rates at which two threads could not decompress everything.
    package init(maximumBatchBytes: Int = 0, ioThreads: Int = 0, share: MemoryShare = .full) {
      let request = Self.largestRequest(maximumBatchBytes: maximumBatchBytes)
      self.share = share
      bytes = max(share.of(Self.largestRequests * request), Self.leastRequests * request)
      decompressions = max((share.of(2 * (2 + ioThreads)) + 1) / 2, 1)
    }

    /// In bytes, for Kafka's protocol, whose requests are the largest.
    package static func largestRequest(maximumBatchBytes: Int) -> Int { max(16 << 20, 2 * maximumBatchBytes) }
  }

  /// How often stalled holders are looked for while reads wait.
  private static let tickInterval = TimeAmount.milliseconds(250)

  /// In a tuple, the closure would be allocated again each time that it is stored.
  private struct Party {
    let user: String?
    let end: @Sendable () -> Void
  }

  private enum Shortage: String, CaseIterable { case waited, refused, ended }

  private struct State {
    var budget: MemoryBudget
    var lastNumber = 0
    var parties: [Int: Party] = [:]
    var wakes: [Int: @Sendable (_ isGranted: Bool) -> Void] = [:]
    var isTicking = false
    var throttle = LogThrottle()
  }

  private let state: Mutex<State>
  private let environment: any NodeEnvironment
  private let logger: Logger
  private let shortages = Dictionary(
    uniqueKeysWithValues: Shortage.allCases.map {
      ($0, Counter(label: "proglog_client_memory_shortages_total", dimensions: [("outcome", $0.rawValue)]))
    })
  private let gauge = Gauge(label: "proglog_client_memory_bytes")

  init(bytes: Int, environment: any NodeEnvironment, logger: Logger) {
    state = Mutex(State(budget: MemoryBudget(capacity: bytes)))
    self.environment = environment
    self.logger = logger
    gauge.record(0)
    Gauge(label: "proglog_client_memory_limit_bytes").record(bytes)
  }

  var heldBytes: Int { state.withLock { $0.budget.bytes } }

  /// The bytes by which all users together are below the share of a single one. It is negative beyond that.
  package var spareBytes: Int { state.withLock { $0.budget.capacity / 2 - $0.budget.bytes } }

  /// - Parameter onEnd: has to free the memory. It runs on any thread, perhaps within a call of the hold. It must not keep the hold alive.
  package func makeHold(onEnd: @escaping @Sendable () -> Void) -> MemoryHold { MemoryHold(self, onEnd: onEnd) }

  fileprivate func makeNumber() -> Int {
    state.withLock { state in
      state.lastNumber += 1
      return state.lastNumber
    }
  }

  /// Changes what is counted for a hold.
  ///
  /// - Parameter body: gets the hold's number. If it gives nil, the result is false.
  @discardableResult
  fileprivate func count(
    _ hold: MemoryHold, for user: String?, _ body: (inout MemoryBudget, Int, NIODeadline) -> MemoryBudget.Effects?
  ) -> Bool {
    let number = hold.register()
    return change { state, now in
      state.parties[number] = Party(user: user, end: hold.onEnd)
      return body(&state.budget, number, now)
    }
  }

  fileprivate func wait(_ hold: MemoryHold, _ bytes: Int, for user: String?, wake: @escaping @Sendable (Bool) -> Void) {
    let number = hold.register()
    shortages[.waited]?.increment()
    change { state, now in
      state.parties[number] = Party(user: user, end: hold.onEnd)
      state.wakes[number] = wake
      return state.budget.wait(number, of: user, for: bytes, now: now)
    }
  }

  fileprivate func remove(_ number: Int) {
    // The closure may own other holds, which take the lock when they are freed.
    var wake: (@Sendable (Bool) -> Void)?
    change { state, now in
      state.parties[number] = nil
      wake = state.wakes.removeValue(forKey: number)
      return state.budget.remove(number, now: now)
    }
    withExtendedLifetime(wake) {}
  }

  private func tick() {
    change { state, now in
      state.isTicking = false
      return state.budget.tick(now: now)
    }
  }

  /// Carries out the effects once the lock is free, because their closures come back here.
  ///
  /// - Returns: false if `body` gave nil.
  @discardableResult
  private func change(_ body: (inout State, NIODeadline) -> MemoryBudget.Effects?) -> Bool {
    let now = environment.now
    var actions: [@Sendable () -> Void] = []
    let isDone = state.withLock { state in
      guard let effects = body(&state, now) else { return false }
      gauge.record(state.budget.bytes)
      for number in effects.granted {
        if let wake = state.wakes.removeValue(forKey: number) { actions.append { wake(true) } }
      }
      for number in effects.refused {
        if let wake = state.wakes.removeValue(forKey: number) { actions.append { wake(false) } }
        report(.refused, number, &state, now: now)
      }
      for number in effects.ended {
        if let party = state.parties[number] { actions.append(party.end) }
        report(.ended, number, &state, now: now)
      }
      if state.budget.hasQueue, !state.isTicking {
        state.isTicking = true
        actions.append { self.environment.eventLoop.scheduleTask(in: Self.tickInterval) { self.tick() } }
      }
      return true
    }
    for action in actions { action() }
    return isDone
  }

  private func report(_ outcome: Shortage, _ number: Int, _ state: inout State, now: NIODeadline) {
    shortages[outcome]?.increment()
    guard let party = state.parties[number], let leftOut = state.throttle.admit(at: now) else { return }
    logger.warning(
      "a user has used up its share of the memory for clients",
      metadata: [
        "user": "\(party.user ?? "anonymous")", "outcome": "\(outcome)", "left_out": "\(leftOut)",
        "bytes": "\(state.budget.bytes(of: party.user))", "share": "\(state.budget.share(of: party.user))",
        "what_to_do": "find this user's clients that do not read their answers or finish their requests",
      ])
  }
}

/// The share of ``ClientMemory`` that one reader, request or connection holds. It is released when the object is freed.
///
/// One thread at a time may use it. A hold that stays small never takes the budget's lock.
package final class MemoryHold: Sendable {
  /// Up to so many bytes are not counted.
  package static let freeBytes = MemoryBudget.freeBytes

  private let memory: ClientMemory
  fileprivate let onEnd: @Sendable () -> Void
  /// 0 while the budget does not know the hold.
  private let number = Atomic(0)

  fileprivate init(_ memory: ClientMemory, onEnd: @escaping @Sendable () -> Void) {
    self.memory = memory
    self.onEnd = onEnd
  }

  deinit { release() }

  fileprivate func register() -> Int {
    if number.load(ordering: .relaxed) == 0 { number.store(memory.makeNumber(), ordering: .relaxed) }
    return number.load(ordering: .relaxed)
  }

  /// Counts memory that is in use already, in place of what was counted. Holders may be ended for it, this one too.
  package func note(_ bytes: Int, for user: @autoclosure () -> String?, madeProgress: Bool) {
    guard bytes > MemoryBudget.freeBytes else { return release() }
    let user = user()
    memory.count(self, for: user) { $0.note($1, of: user, holds: bytes, madeProgress: madeProgress, now: $2) }
  }

  /// The same for memory that `giver` has counted until now. That is left with `rest`, and no other thread may use it meanwhile.
  package func note(_ bytes: Int, for user: String?, from giver: MemoryHold, leaving rest: Int = 0) {
    let other = giver.number.load(ordering: .relaxed)
    memory.count(self, for: user) { $0.pass(from: other, leaving: rest, to: $1, of: user, holds: bytes, now: $2) }
  }

  /// Counts memory before it is taken, in place of what was counted. false: the user has no memory left.
  package func reserve(_ bytes: Int, for user: String?) -> Bool {
    guard bytes <= MemoryBudget.freeBytes else {
      return memory.count(self, for: user) { $0.reserve($1, of: user, bytes: bytes, now: $2) }
    }
    release()
    return true
  }

  /// The same for a read that was admitted, and now knows its size. false: it has to drop what it has, and wait for that much.
  func grow(to bytes: Int, for user: String?) -> Bool {
    guard bytes > MemoryBudget.freeBytes else { return reserve(bytes, for: user) }
    return memory.count(self, for: user) { $0.grow($1, of: user, to: bytes, now: $2) }
  }

  /// Reserves the bytes when they fit. Call it on `loop`, and nothing but ``release()`` until `wake` has run.
  ///
  /// - Parameter wake: runs in a later turn of `loop`, with false if the wait took too long.
  package func wait(
    for bytes: Int, of user: String?, on loop: any EventLoop, wake: @escaping (_ isGranted: Bool) -> Void
  ) {
    let bound = NIOLoopBound(wake, eventLoop: loop)
    memory.wait(self, bytes, for: user) { isGranted in loop.execute { bound.value(isGranted) } }
  }

  /// Gives everything back, and ends a wait. A `wake` that is on its way still runs.
  package func release() {
    let known = number.exchange(0, ordering: .relaxed)
    if known != 0 { memory.remove(known) }
  }
}
