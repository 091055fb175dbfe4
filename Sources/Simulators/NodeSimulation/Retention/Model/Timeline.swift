extension Duration {
  static func minutes(_ count: Int) -> Duration { .seconds(count * 60) }
  static func hours(_ count: Int) -> Duration { .minutes(count * 60) }
  static func days(_ count: Int) -> Duration { .hours(count * 24) }

  var wholeMilliseconds: Int64 { Int64((self / .milliseconds(1)).rounded()) }
  var magnitude: Duration { max(self, .zero - self) }

  /// The duration as `3d 4h 5m 6s`, without the parts that are zero.
  var text: String {
    let seconds = magnitude.components.seconds
    let parts = zip([seconds / 86_400, seconds / 3600 % 24, seconds / 60 % 60, seconds % 60], "dhms")
    let words = parts.filter { $0.0 > 0 }.map { "\($0)\($1)" }
    return (self < .zero ? "-" : "") + (words.isEmpty ? "0s" : words.joined(separator: " "))
  }
}

/// The true time of a run, and what was done to the clocks of a quorum.
struct Timeline {
  /// A point in a run. Each property is a total since the run began.
  struct Point {
    var trueTime = Duration.zero
    /// The time in which the cluster was neither stopped nor asleep.
    var runningTime = Duration.zero
    /// See ``RetentionException/clocksMovedWhileDown``.
    var falseDowntime = Duration.zero
    /// How far the clocks of a quorum are ahead.
    var clockError = Duration.zero
    var clockChanges = 0
    var leaderChanges = 0

    func precedes(_ other: Point) -> Bool { trueTime <= other.trueTime && clockChanges <= other.clockChanges }
  }

  /// A time in which the cluster was down.
  private struct Stop {
    var start: Point
    var end: Point
    /// The true and the false downtime that must not count during the wait.
    var downtime: Duration
    var falseDowntime: Duration
    /// The false downtime that was corrected during the wait, and must never count.
    var corrected = Duration.zero
    var isConfirmed = false
  }

  /// Downtime counts once the cluster has run for this long afterwards.
  private static let downtimeWait = Duration.days(1)
  /// The model hears of an operation a moment after the server, which ignores clock steps of up to a minute.
  static let tolerance = Duration.minutes(1)
  /// The clocks of members may differ by this much.
  private static let skew = Duration.seconds(2)
  /// A new leader may lose this much of an age.
  private static let lossPerLeader = Duration.hours(1)

  /// A smaller jump ahead can hide in the time that a new leader loses.
  private static let leastEvidentJump = Duration.hours(8)

  private(set) var now = Point()
  /// When the cluster last started.
  private(set) var startedAt = Point()
  private var stops: [Stop] = []
  private(set) var hasGoneBack = false
  /// When the leader first changed after the clocks had gone back.
  private(set) var electionAfterStepBack: Point?
  private var clockSteps: [Duration] = []
  /// The errors that the clocks have had, each with the points just before and after it began. A sleep is no error.
  private var errors: [(error: Duration, before: Point, after: Point)] = []
  /// The clocks were wrong in a way of which the log may have no record.
  private var hasHiddenError = false
  /// How far the clocks are behind the time that they had shown before, so that the cluster can know it.
  private var evidentLag = Duration.zero

  var clockError: Duration { now.clockError }

  mutating func run(for duration: Duration) {
    now.trueTime += duration
    now.runningTime += duration
  }

  mutating func noteNewLeader() {
    now.leaderChanges += 1
    if hasGoneBack, electionAfterStepBack == nil { electionAfterStepBack = now }
  }

  mutating func sleep(for duration: Duration) {
    now.trueTime += duration
    noteJump(of: duration, step: duration)
  }

  mutating func setClocks(error: Duration) {
    let before = now
    let step = changeError(to: error)
    noteJump(of: step, step: step)
    takeBack(.zero - step)
    noteError(since: before)
  }

  /// The cluster was down, and starts with this error of its clocks.
  mutating func stop(for duration: Duration, error: Duration) {
    let before = now
    let step = changeError(to: error)
    now.trueTime += duration
    now.falseDowntime += max(.zero, step - evidentLag)
    noteJump(of: duration + step, step: step)
    noteError(since: before)
    noteStart(after: before, falseDowntime: now.falseDowntime - before.falseDowntime)
    takeBack(.zero - step)
  }

  private mutating func noteStart(after start: Point, falseDowntime: Duration) {
    let downtime = now.trueTime - start.trueTime
    stops.append(Stop(start: start, end: now, downtime: downtime, falseDowntime: falseDowntime))
    startedAt = now
  }

  /// An administrator confirms the date.
  mutating func confirmDate() { for index in stops.indices { stops[index].isConfirmed = true } }

  private func mustWait(_ stop: Stop) -> Bool {
    !stop.isConfirmed && now.runningTime - stop.end.runningTime + Self.tolerance < Self.downtimeWait
  }

  /// The clocks go back. The cluster cannot tell which downtime was false, and may keep an earlier one in place of a true one.
  private mutating func takeBack(_ step: Duration) {
    var rest = max(.zero, step)
    for index in stops.indices.reversed() where mustWait(stops[index]) {
      let corrected = min(rest, stops[index].falseDowntime)
      stops[index].falseDowntime -= corrected
      stops[index].corrected += corrected
      rest -= corrected
      for later in stops.indices[(index + 1)...] { stops[later].downtime -= min(corrected, stops[later].downtime) }
    }
  }

  /// The cluster goes on from a backup, for which all the time since was downtime.
  mutating func resume(from backup: Timeline) {
    now.runningTime = backup.now.runningTime
    hasHiddenError = hasHiddenError || !errors.isEmpty
    stops = backup.stops
    noteStart(after: backup.now, falseDowntime: .zero)
  }

  /// Returns the step of the clocks.
  private mutating func changeError(to error: Duration) -> Duration {
    error - exchange(&now.clockError, with: error)
  }

  private mutating func noteError(since before: Point) {
    guard clockError != before.clockError else { return }
    errors.append((clockError, before, now))
  }

  private mutating func noteJump(of jump: Duration, step: Duration) {
    evidentLag = max(.zero, min(evidentLag - jump, .zero - clockError))
    noteStep(step)
  }

  /// A leader goes by its own clock while it knows too few others, which may make things late but never early.
  mutating func noteLeader(withClockError error: Duration) {
    hasHiddenError = hasHiddenError || error != .zero
    noteStep(error)
    noteStep(.zero - error)
  }

  private mutating func noteStep(_ step: Duration) {
    guard step != .zero else { return }
    if step < .zero { hasGoneBack = true }
    clockSteps.append(step.magnitude)
    now.clockChanges += 1
  }

  /// Whether something that began at `start` may be treated as `age` old.
  func mayHavePassed(_ age: Duration, since start: Point, granting exception: RetentionException? = nil) -> Bool {
    var granted = exception == nil ? .zero : now.falseDowntime - start.falseDowntime
    for stop in stops where start.precedes(stop.start) {
      if exception != nil { granted -= stop.corrected + (mustWait(stop) ? stop.falseDowntime : .zero) }
      if mustWait(stop), stop.downtime > Self.tolerance { granted -= stop.downtime }
    }
    return now.trueTime - start.trueTime + granted + Self.tolerance >= age
  }

  /// Whether the cluster must know that `age` has passed. Each wrong clock may delay that by its error, but no more
  /// than by starting the count again. Downtime is sure to count only if the clocks have always been right.
  func hasSurelyPassed(_ age: Duration, since start: Point) -> Bool { rest(of: age, since: start) <= .zero }

  /// Returns the time for which the cluster has yet to run until ``hasSurelyPassed(_:since:)``.
  func rest(of age: Duration, since start: Point) -> Duration {
    guard !clockSteps.isEmpty else {
      let waiting = stops.filter {
        start.precedes($0.start) && !$0.isConfirmed && !hasSurelyRun(for: Self.downtimeWait, since: $0.end)
      }
      // Running time that a new leader loses waits as downtime.
      let counted = waiting.reduce(now.trueTime - start.trueTime) { $0 - $1.downtime }
      return min(rest(ofRun: age, since: start), age + loss(of: age, since: start) - counted)
    }
    let delay = clockSteps[start.clockChanges...].reduce(Duration.zero) { $0 + min($1, age) }
    return age == .zero ? .zero : rest(ofRun: age + delay, since: start)
  }

  func hasSurelyRun(for duration: Duration, since start: Point) -> Bool { rest(ofRun: duration, since: start) <= .zero }

  private func rest(ofRun duration: Duration, since start: Point) -> Duration {
    duration + loss(of: duration, since: start) - (now.runningTime - start.runningTime)
  }

  private func loss(of duration: Duration, since start: Point) -> Duration {
    min(duration, Self.lossPerLeader) * (now.leaderChanges - start.leaderChanges)
  }

  /// Whether the clocks have gone back, and since `start` have passed the time that they showed at `point`.
  func hasShownAgain(_ point: Point, since start: Point) -> Bool {
    errors.indices.contains { index in
      let again = point.trueTime + point.clockError - errors[index].error
      let end = errors.dropFirst(index + 1).first?.after ?? now
      return errors[index].error < point.clockError && again <= end.trueTime + Self.skew
        && again >= max(start.trueTime, errors[index].before.trueTime) - Self.skew
    }
  }

  func leastOfTrueAndWallTime(since start: Point) -> Duration {
    now.trueTime - start.trueTime + min(.zero, now.clockError - start.clockError)
  }

  var wereClocksAlwaysRight: Bool { errors.isEmpty && !hasHiddenError }

  /// Whether the clocks have never been ahead, and each correction has set them right.
  var wereClocksOnlyBehind: Bool {
    !hasHiddenError && errors.allSatisfy { $0.error == .zero || $0.error < .zero && $0.before.clockError == .zero }
  }

  /// Returns the part of a wait that must count as over although the clocks have gone back. That is known if their only
  /// error was to be ahead once, and the cluster ran all the while.
  func timeAfterCorrection(since start: Point) -> Duration {
    guard !hasHiddenError, errors.count == 2, let jump = errors.first, let correction = errors.last?.after,
      jump.error >= Self.leastEvidentJump, clockError == .zero,
      correction.trueTime - jump.before.trueTime == correction.runningTime - jump.before.runningTime
    else { return .zero }
    // Once the clocks show the wrong times again, a wait that has such a start looks new.
    let isShownAgain = now.trueTime + Self.lossPerLeader * 2 >= jump.before.trueTime + jump.error
    guard start.clockError == .zero || !isShownAgain else { return .zero }
    return max(.zero, now.trueTime - max(start.trueTime, correction.trueTime) - Self.tolerance)
  }

  func age(of start: Point) -> String { (now.trueTime - start.trueTime).text }
}
