import LogFormat
import ReplicatedState

/// Watches one node's clock for steps, and continues the ``ClockHistory`` while the node leads. It does no I/O.
struct Timekeeper {
  /// A process that stands still for longer was frozen, and the cluster was down. A shorter stall counts as running,
  /// which takes little from the week that groups have by default.
  private static let longestStall = Duration.seconds(13 * 3600)

  /// The parts of the log that a history follows from.
  struct Source {
    var stored: ClockHistory?
    var origins: TermOrigins
    var version: ClusterVersion
  }

  /// It is nil until the first review. A follower derives it from its log at each review.
  private(set) var history: ClockHistory?
  /// The term in which this node continues the history as the leader.
  private(set) var term: Term?
  /// Whether the leader has to store the history.
  private(set) var needsStoring = false
  /// Whether downtime waits in this history or the stored one. Its wait must go on even if the disk is full.
  var tracksWait: Bool { history?.waitingDowntime != nil || storedWait != nil }
  /// Whether the clock has gone back since the history was stored.
  private(set) var wentBack = false
  /// See ``Ages/firstUndatedEntry``. A follower hears of its leader's steps only at the next review.
  private(set) var firstUndatedEntry = LogIndex(0)

  /// The latest time in the log when this process opened it.
  private let foundTime: Timestamp?
  private var tail: LogTail
  private var nextIndex: LogIndex
  /// The tail before the first entry of the last term.
  private var earlierTail: LogTail
  /// The uptimes at which this process received the last entries of the two tails, if it did.
  private var received: (tail: Duration?, earlierTail: Duration?)
  private var lastReview: (time: Timestamp, uptime: Duration)
  /// The time to which this node last saw its clock jump ahead. The time before that is no downtime.
  private var lastJump = Timestamp.distantPast
  private var storedAt = Duration.zero
  private var leadingSince = Duration.zero
  /// The downtime that waits in the stored history.
  private var storedWait: Duration?
  /// The times for which this node has had a leader since the last entries of the two tails. They are no downtime.
  private var followed = (tail: Duration.zero, earlierTail: Duration.zero)

  init(tail: LogTail, before nextIndex: LogIndex, time: Timestamp, uptime: Duration) {
    foundTime = tail.latest
    self.tail = tail
    self.nextIndex = nextIndex
    earlierTail = tail
    lastReview = (time, uptime)
  }

  /// The log now ends with this entry.
  mutating func appended(_ index: LogIndex, in term: Term, at time: Timestamp) {
    nextIndex = index.advanced(by: 1)
    firstUndatedEntry = term == self.term ? nextIndex : min(firstUndatedEntry, index)
    if term != tail.term {
      earlierTail = tail
      received.earlierTail = received.tail
      followed.earlierTail = followed.tail
    }
    followed.tail = .zero
    received.tail = lastReview.uptime
    tail = LogTail(term: term, newest: time, latest: max(time, tail.latest ?? time))
  }

  /// A snapshot has replaced the log.
  mutating func reset(to tail: LogTail, before nextIndex: LogIndex) {
    self.tail = tail
    self.nextIndex = nextIndex
    followed.tail = .zero
    firstUndatedEntry = LogIndex(0)
  }

  /// Call it once a second, and before a new leader appends anything but its first entry.
  ///
  /// - Parameters:
  ///   - leading: The term in which this node leads, if it does.
  ///   - hasLeader: Whether this node leads or follows a leader.
  ///   - source: Returns nil while the log's state is not known.
  /// - Returns: The step of the clock since the last review. For a new leader, a step back since the log's last entry.
  mutating func review(
    time: Timestamp, uptime: Duration, leading: Term?, hasLeader: Bool, hold: RetentionHold?,
    source: () -> Source?
  ) -> Duration? {
    let passed = uptime - lastReview.uptime
    let expected = lastReview.time.advanced(by: passed)
    let step = Self.step(from: expected, to: time)
    lastReview = (time, uptime)
    firstUndatedEntry = nextIndex
    if hasLeader, passed <= ClockHistory.tolerance { followed.tail += passed }
    if let step { lastJump = step > .zero ? time : .distantPast }
    guard let leading, leading == term else {
      return derive(from: source(), at: time, uptime: uptime, leading: leading, hold: hold) ?? step
    }
    if passed > Self.longestStall { history?.resume(at: expected, hold: hold) }
    history?.run(until: step == nil ? time : expected)
    if let step {
      history?.step(to: time, hold: hold)
      wentBack = wentBack || step < .zero
    }
    let wait = history?.waitingDowntime?.total
    // A restart loses the running time since the last entry. If that were all of it, the wait would never end.
    let interval = wait == nil ? ClockHistory.storeInterval : max(ClockHistory.tolerance, storedAt - leadingSince)
    let isDue = uptime - storedAt >= min(interval, ClockHistory.storeInterval)
    needsStoring = needsStoring || step != nil || wait != storedWait || isDue
    return step
  }

  /// Counts the downtime that had ended by `date`, if this node leads.
  mutating func confirm(date: Timestamp) { if term != nil { history?.confirm(date: date) } }

  /// The history was proposed.
  mutating func stored(at uptime: Duration) {
    storedAt = uptime
    storedWait = history?.waitingDowntime?.total
    needsStoring = false
    wentBack = false
  }

  /// The proposal was refused, or may be lost.
  mutating func storingFailed(in term: Term?) { if term == self.term { needsStoring = true } }

  private mutating func derive(
    from source: Source?, at time: Timestamp, uptime: Duration, leading: Term?, hold: RetentionHold?
  ) -> Duration? {
    stored(at: uptime)
    term = nil
    history = nil
    guard let source else { return nil }
    var derived = source.stored ?? ClockHistory()
    storedWait = derived.waitingDowntime?.total
    // In a log this old, the entry of a leader that has not raised the version would hide the downtime before it.
    if source.stored == nil, !source.version.has(.termOrigins), let foundTime {
      derived.resume(at: foundTime, hold: nil)
    }
    derived.catchUp(
      with: tail.term == leading ? earlierTail : tail, origins: source.origins, before: leading ?? Term(.max),
      hold: hold, version: source.version)
    let stepBack = Self.step(from: derived.end, to: min(time, derived.end))
    // Whatever the last leader's clock said, only the time since its last entry arrived here can be downtime.
    let arrival = (tail.term == leading ? received.earlierTail : received.tail).map { time.advanced(by: $0 - uptime) }
    let downSince = max(lastJump, arrival ?? lastJump)
    let hasJumped = downSince > derived.end.believable
    let isUnusual = stepBack != nil || hasJumped || derived.isSetBack
    if hasJumped { derived.step(to: downSince, hold: hold) }
    let idle = tail.term == leading ? followed.earlierTail : followed.tail
    derived.run(until: min(time, derived.end.advanced(by: idle)))
    derived.resume(at: time, hold: hold)
    history = derived
    guard let leading else { return nil }
    term = leading
    leadingSince = uptime
    // The next leader could not tell the last one's running time from downtime.
    let unstored = derived.runningTime - (source.stored?.runningTime ?? .zero)
    needsStoring = isUnusual || derived.waitingDowntime != nil || unstored > ClockHistory.tolerance
    wentBack = stepBack != nil
    return stepBack
  }

  private static func step(from expected: Timestamp, to time: Timestamp) -> Duration? {
    let step = Duration.microseconds(time.microseconds) - .microseconds(expected.microseconds)
    return max(step, .zero - step) > ClockHistory.tolerance ? step : nil
  }
}
