package import LogFormat

/// The times that the leaders' clocks have shown, and how much time is known to have passed meanwhile.
///
/// A timestamp alone tells no age: the clock may have been wrong then, or may be wrong now. So an age is the time that
/// has passed since the clock *last* showed that timestamp. Every doubt makes it smaller.
///
/// Only the clock tells how long the cluster was down, and it may be ahead. So downtime *waits*: it counts once the
/// cluster has run for ``downtimeWait`` after it, or an administrator confirms the date.
package struct ClockHistory: Hashable, Sendable {
  /// A stretch in which the clock did not step. Durations are in microseconds.
  struct Span: Hashable {
    var first: Int64
    var last: Int64
    /// The time that counts toward ages. If it is less than the span's length, the end of the span does not count.
    /// It can also be more, by the time of later spans that were dropped or joined.
    var elapsed: Int64
    /// The part of `elapsed` for which the cluster is known to have run.
    var running: Int64
    /// Downtime that is not part of `elapsed` yet.
    var waiting: Int64 = 0
  }

  /// A clock that moves by less has not stepped. Maintained clocks stay far within it.
  package static let tolerance = Duration.seconds(60)
  /// A leader stores the history this often, so an idle cluster knows to the hour when it last ran.
  package static let storeInterval = Duration.seconds(3600)
  /// Time for a time service or an administrator to correct a clock. No records arrive during downtime, so the wait
  /// costs little space.
  package static let downtimeWait = Duration.seconds(86_400)
  /// This many spans take under 2 KiB in an entry. Beyond it, the shortest for their age are joined.
  static let maximumSpans = 32
  private static let toleranceMicroseconds = Int64(tolerance / .microseconds(1))
  private static let skewMicroseconds = Int64(QuorumTime.tolerance / .microseconds(1))
  private static let intervalMicroseconds = Int64(storeInterval / .microseconds(1))
  private static let waitMicroseconds = Int64(downtimeWait / .microseconds(1))

  /// The oldest span comes first, and there is always one.
  var spans = [Span(first: 0, last: 0, elapsed: 0, running: 0)]
  /// How far the clock has gone back without coming forward again. Meanwhile, what looks like downtime may be the
  /// clock's correction.
  var deficit: Int64 = 0
  /// The last term that the history covers.
  var term = Term(0)
  /// The ``RetentionHold/until`` of the hold at the last step, and the sum of the steps since that hold was set.
  var holdEnd: Int64 = 0
  var holdShift: Int64 = 0
  /// The part of `holdShift` that is waiting downtime.
  var holdWaiting: Int64 = 0

  package init() {}

  /// The time that the clock showed last.
  package var end: Timestamp { Timestamp(microseconds: last) }

  /// Whether the clock has gone back, so that downtime does not count.
  package var isSetBack: Bool { deficit > 0 }

  /// The time for which the cluster is known to have run.
  package var runningTime: Duration { .microseconds(spans.reduce(0) { $0 + $1.running }) }

  package var hasRun: Bool { runningTime > .zero }

  /// The downtime that does not count yet, or nil if there is none.
  package var waitingDowntime: WaitingDowntime? {
    guard let newest = spans.lastIndex(where: { $0.waiting > 0 }) else { return nil }
    let running = spans[(newest + 1)...].reduce(0) { $0 + $1.running }
    return WaitingDowntime(
      total: .microseconds(waiting), longest: .microseconds(spans.map(\.waiting).max() ?? 0),
      rest: .microseconds(max(0, Self.waitMicroseconds - running)))
  }

  private var last: Int64 { spans[spans.count - 1].last }
  private var waiting: Int64 { spans.reduce(0) { $0 + $1.waiting } }

  // MARK: Events

  /// The cluster has run until the clock showed `time`.
  package mutating func run(until time: Timestamp) {
    let length = time.bounded - last
    guard length > 0 else { return }
    append(Span(first: last, last: time.bounded, elapsed: length, running: length))
    var running: Int64 = 0
    for index in spans.indices.reversed() {
      if running >= Self.waitMicroseconds { return countDowntime(through: index) }
      running += spans[index].running
    }
  }

  /// An administrator has seen the clock show `date`, and says that it was right.
  package mutating func confirm(date: Timestamp) {
    let later = spans.firstIndex { $0.waiting > 0 && $0.last > date.bounded }
    countDowntime(through: (later ?? spans.count) - 1)
  }

  private mutating func countDowntime(through end: Int) {
    let before = waiting
    for index in spans.indices.prefix(end + 1) { spans[index].elapsed += exchange(&spans[index].waiting, with: 0) }
    // The hold has waited for the newest downtime, and the oldest counts first.
    let ofHold = min(before - waiting, max(0, holdWaiting - waiting))
    holdWaiting -= ofHold
    holdShift -= ofHold
  }

  /// The clock was set to `time`, or the machine has slept until then.
  package mutating func step(to time: Timestamp, hold: RetentionHold?) {
    let step = time.bounded - last
    if let hold { shift(hold, by: step, to: time) }
    // The clock may have been ahead, and what it showed as downtime never passed.
    if step < 0 { takeBack(-step, includingRunning: false) }
    changeDeficit(by: -step)
    append(Span(first: time.bounded, last: time.bounded, elapsed: 0, running: 0))
  }

  /// The cluster was down or had no leader, and the clock now shows `time`.
  package mutating func resume(at time: Timestamp, hold: RetentionHold?) {
    let gap = time.bounded - last
    if gap < -Self.toleranceMicroseconds || (isSetBack && gap > Self.toleranceMicroseconds) {
      step(to: time, hold: hold)
    } else if gap > 0 {
      addDowntime(until: time, hold: hold)
    }
  }

  private mutating func addDowntime(until time: Timestamp, hold: RetentionHold?) {
    let gap = time.bounded - last
    // A restart or an election takes no longer than a step that goes unnoticed. Before the first start, nothing ages.
    guard gap > Self.toleranceMicroseconds, last > 0 else {
      return append(Span(first: last, last: time.bounded, elapsed: gap, running: 0))
    }
    if let hold {
      // A restored node sets its hold when it starts, which is after the downtime.
      let set = hold.state == .restored ? hold.end.advanced(by: .seconds(-RetentionHold.defaultSeconds)).bounded : last
      if case let held = time.bounded - max(last, set), held > Self.toleranceMicroseconds {
        shift(hold, by: held, to: time)
        holdWaiting += held
      }
    }
    append(Span(first: last, last: time.bounded, elapsed: 0, running: 0, waiting: gap))
  }

  /// Adds what the log tells of the time since the history was stored. Earlier releases stored none.
  ///
  /// - Parameters:
  ///   - newTerm: The term that follows `tail`.
  ///   - version: Before ``Feature/watchedClocks``, most of the log's time may be missing from the history.
  package mutating func catchUp(
    with tail: LogTail, origins: TermOrigins, before newTerm: Term, hold: RetentionHold?, version: ClusterVersion
  ) {
    for time in origins.times(after: term, before: newTerm) { infer(time, hold: hold) }
    // The last leader would have stored a step.
    if tail.term == term || version.has(.watchedClocks), let newest = tail.newest,
      newest.bounded - last <= 2 * Self.intervalMicroseconds
    {
      run(until: newest)
    }
    if let latest = tail.latest, spans.allSatisfy({ $0.last < latest.bounded }) {
      infer(latest, hold: hold)
    }
    if let newest = tail.newest { infer(newest, hold: hold) }
    term = newTerm
  }

  /// An entry has this timestamp, and nothing is known of the clock's way there.
  private mutating func infer(_ time: Timestamp, hold: RetentionHold?) {
    let gap = time.bounded - last
    if gap < -Self.toleranceMicroseconds {
      // The clock may have gone back further, and stamped entries with times that an earlier span has.
      takeBack(-gap, includingRunning: true)
      changeDeficit(by: -gap)
      append(Span(first: time.bounded, last: time.bounded, elapsed: 0, running: 0))
    } else if gap > 0, !isSetBack {
      addDowntime(until: time, hold: hold)
    } else if gap > 0 {
      append(Span(first: last, last: time.bounded, elapsed: 0, running: 0))
      changeDeficit(by: -gap)
    }
  }

  private mutating func changeDeficit(by change: Int64) {
    deficit = min(deficit + change, Timestamp.latestMicroseconds)
    if deficit <= Self.toleranceMicroseconds { deficit = 0 }
  }

  private mutating func takeBack(_ time: Int64, includingRunning: Bool) {
    var rest = time
    for index in spans.indices.reversed() {
      let waiting = min(rest, spans[index].waiting)
      spans[index].waiting -= waiting
      holdWaiting = max(0, holdWaiting - waiting)
      rest -= waiting
      let taken = min(rest, spans[index].elapsed - (includingRunning ? 0 : spans[index].running))
      spans[index].elapsed -= taken
      spans[index].running = min(spans[index].running, spans[index].elapsed)
      rest -= taken
    }
  }

  private mutating func append(_ span: Span) {
    spans.append(span)
    if spans[spans.count - 2].continues(with: span) { return join(at: spans.count - 2) }
    guard spans.count > Self.maximumSpans else { return }
    // A machine that boots with the same wrong date each time must not have that joined with the right ones.
    if let index = spans.indices.dropFirst().first(where: isShownAgain) {
      return credit(spans.remove(at: index), before: index)
    }
    var age: Int64 = 1
    var best = (index: 0, share: Double.infinity)
    for index in spans.indices.dropLast(2).reversed() {
      age += spans[index + 2].elapsed
      let share = Double(spans[index...index + 1].reduce(0) { $0 + $1.elapsed + $1.waiting }) / Double(age)
      if share < best.share { best = (index, share) }
    }
    join(at: best.index)
  }

  /// No age grows by joining two spans.
  private mutating func join(at index: Int) {
    var earlier = spans.remove(at: index)
    let lead = max(0, spans[index].first - earlier.first)
    spans[index].elapsed += min(lead, earlier.elapsed)
    spans[index].running += min(lead, earlier.running)
    spans[index].waiting += min(max(0, lead - earlier.elapsed), earlier.waiting)
    earlier.elapsed -= min(lead, earlier.elapsed)
    earlier.running -= min(lead, earlier.running)
    credit(earlier, before: index)
    spans[index].first = min(spans[index].first, earlier.first)
    spans[index].last = max(spans[index].last, earlier.last)
  }

  /// Keeps a span's time in the ages of all that came before it.
  private mutating func credit(_ span: Span, before index: Int) {
    guard index > 0 else { return }
    spans[index - 1].elapsed += span.elapsed
    spans[index - 1].running += span.running
  }

  private func isShownAgain(_ index: Int) -> Bool {
    spans.indices.dropFirst(index + 1).map(times).contains { $0 ~= spans[index].first && $0 ~= spans[index].last }
  }

  /// Clocks differ a little after a step, and a cluster runs on for a while after its last entry.
  private func times(ofSpan index: Int) -> ClosedRange<Int64> {
    let span = spans[index]
    let followsStep = index > 0 && spans[index - 1].last != span.first
    return span.first - (followsStep ? Self.toleranceMicroseconds : 0)...span.last + Self.intervalMicroseconds
  }

  // MARK: Ages

  /// Returns the microseconds that have passed since the clock last showed one of these times.
  func time(since times: ClosedRange<Timestamp>) -> (elapsed: Int64, running: Int64) {
    time(since: times.upperBound, inSpan: lastSpan(showing: times))
  }

  /// Returns the microseconds since the clock was nearest to `time`. A span that has only come close to it, and so is the
  /// last that may have shown it, yields to an earlier one that has.
  func time(sinceNearest time: Timestamp) -> (elapsed: Int64, running: Int64) {
    func distance(_ index: Int) -> Int64 {
      max(Self.skewMicroseconds, spans[index].first - time.bounded, time.bounded - spans[index].last)
    }
    let nearest = (0...lastSpan(showing: time...time)).reversed().min { distance($0) < distance($1) }
    return self.time(since: time, inSpan: nearest ?? 0)
  }

  private func time(since time: Timestamp, inSpan index: Int) -> (elapsed: Int64, running: Int64) {
    let position = max(0, time.bounded - spans[index].first)
    var elapsed = max(0, spans[index].elapsed - position)
    var running = max(0, spans[index].running - position)
    for span in spans[(index + 1)...] {
      elapsed += span.elapsed
      running += span.running
    }
    return (elapsed, running)
  }

  /// Whether the clock has gone back since it last showed `time`.
  func wentBack(after time: Timestamp) -> Bool {
    spans.indices.dropFirst(lastSpan(showing: time...time) + 1).contains { spans[$0].first < spans[$0 - 1].last }
  }

  func lastSpan(showing times: ClosedRange<Timestamp>) -> Int {
    let lower = times.lowerBound.bounded
    let upper = times.upperBound.bounded
    // A time that no span has belongs to the nearest one below it.
    var nearest: Int?
    for index in spans.indices.reversed() {
      let shown = self.times(ofSpan: index)
      guard shown.lowerBound <= upper else { continue }
      if lower <= shown.upperBound { return index }
      if nearest.map({ spans[$0].last < spans[index].last }) ?? true { nearest = index }
    }
    return nearest ?? 0
  }

  // MARK: Holds

  /// Returns the hold with the end that is in effect. A step of the clock or waiting downtime may lengthen a hold, but
  /// never shortens it.
  package func adjusting(_ hold: RetentionHold) -> RetentionHold {
    guard !hold.wasEnded else { return hold }
    var hold = hold
    hold.until = max(hold.until, shiftedEnd(of: hold))
    return hold
  }

  /// Returns the hold's ``RetentionHold/until`` plus all steps since it was set, which is its end by the present clock.
  func shiftedEnd(of hold: RetentionHold) -> Int64 {
    hold.until == holdEnd && abs(holdShift) > Self.toleranceMicroseconds
      ? hold.until + holdShift / 1_000_000 : hold.until
  }

  private mutating func shift(_ hold: RetentionHold, by step: Int64, to time: Timestamp) {
    if hold.until != holdEnd {
      holdShift = 0
      holdWaiting = 0
    }
    holdEnd = hold.until
    // A restored node sets its hold before it leads, and so by the clock that has gone back.
    let isByNewClock =
      hold.state == .restored && hold.end <= time.advanced(by: .seconds(RetentionHold.defaultSeconds)).believable
    // Even then, the step takes back what earlier steps have added.
    let leastShift = isByNewClock ? min(holdShift, 0) : -Timestamp.latestMicroseconds
    holdShift = min(max(holdShift + step, leastShift), Timestamp.latestMicroseconds)
  }
}

extension ClockHistory.Span {
  /// Whether one span can stand for both without changing an age.
  fileprivate func continues(with next: Self) -> Bool {
    last == next.first && elapsed == last - first && next.elapsed == next.last - next.first && waiting == 0
      && ((running == elapsed && next.running == next.elapsed) || running + next.running == 0)
  }
}

/// The append times at the end of a log.
package struct LogTail: Hashable, Sendable {
  /// The term of the last entry.
  package var term: Term
  /// The append time of the last entry, if it is known.
  package var newest: Timestamp?
  /// The latest append time of any entry that was ever in the log.
  package var latest: Timestamp?

  package init(term: Term, newest: Timestamp?, latest: Timestamp?) {
    self.term = term
    self.newest = newest
    self.latest = latest
  }
}

extension Timestamp {
  /// This is in the year 6536, beyond what Linux can set a clock to. The sum of all spans cannot overflow below it.
  static let latestMicroseconds: Int64 = 1 << 57

  var bounded: Int64 { min(max(microseconds, 0), Self.latestMicroseconds) }
}
