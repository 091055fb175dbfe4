/// The attempts of one call: whether there is another, and after which pause. A value without clock.
struct CallAttempts: Sendable {
  typealias Instant = ContinuousClock.Instant

  /// Two servers that take each other for the leader would else be asked for ever without a pause.
  private static let maximumHints = 3
  private static let maximumDoublings = 4
  /// With the default settings, a second attempt is suspected after 4 s.
  private static let patienceDoublings = 3

  private let backOff: BackOff
  private let timeout: Duration
  private let attemptTimeout: Duration
  private(set) var start: Instant
  private var failures = 0
  /// Attempts on which nothing came. What takes longer than an attempt, on a busy machine or behind a proxy that buffers requests,
  /// would else be begun again for ever.
  private var silences = 0
  /// Followed one after the other.
  private var hints = 0
  private var hasExcused = false
  /// Whether an attempt may have appended something.
  private(set) var isUncertain = false

  /// - Parameters:
  ///   - timeout: for all attempts.
  ///   - attemptTimeout: for each.
  init(backOff: BackOff, timeout: Duration, attemptTimeout: Duration, start: Instant) {
    self.backOff = backOff
    self.timeout = timeout
    self.attemptTimeout = attemptTimeout
    self.start = start
  }

  var end: Instant { self.start + self.timeout }

  /// How long the next attempt may be silent: twice as long after each that was.
  var answerTimeout: Duration { self.attemptTimeout * (1 << min(self.silences, Self.maximumDoublings)) }

  /// The factor on the time after which a reader suspects its server. On a network that stalls now and then, every server
  /// seems to hang. But the server that a reader turns to may really hang, so it must be able to leave again.
  var patience: Int { 1 << (Self.patienceDoublings * min(self.silences, Self.maximumDoublings)) }

  /// The timeout for an attempt that begins now.
  func timeLeft(at now: Instant) -> Duration {
    min(self.answerTimeout, max(self.end - now, .zero))
  }

  /// A stream that has got on may have lasted for hours: it has the whole time again.
  mutating func madeProgress(at now: Instant) {
    self.start = now
    self.failures = 0
    self.silences = 0
    self.hints = 0
    self.hasExcused = false
  }

  /// Takes in the time for which an attempt's bytes were in transit. Only one attempt's does not count, or a transfer that always
  /// breaks would begin again for hours.
  mutating func excuse(_ transit: Duration) {
    guard !self.hasExcused, transit > .zero else { return }
    self.hasExcused = true
    self.start += transit
  }

  /// The error for a call that ends with `error`.
  ///
  /// - Parameter records: nil for a call that has no unknown outcome to report.
  func outcome(_ error: ProgLogError, appending records: Int?) -> ProgLogError {
    guard self.isUncertain, let records else { return error }
    return error.ofAppend(records: records)
  }

  /// Takes in a failure.
  ///
  /// - Parameter canGoOn: whether another server may be asked at once.
  /// - Returns: how long to wait before the next attempt; `nil`: there is none.
  mutating func pause(
    after failure: CallFailure, canGoOn: Bool, at now: Instant, random: Double = .random(in: 0..<1)
  ) -> Duration? {
    self.isUncertain = self.isUncertain || failure.leavesOutcomeUnknown
    guard failure.mayPass else { return nil }
    if failure.kind == .silent { self.silences += 1 }
    if canGoOn, self.hints < Self.maximumHints, now < self.end {
      self.hints += 1
      return .zero
    }
    self.failures += 1
    let pause = self.backOff.pause(after: self.failures, random: random)
    return now + pause < self.end ? pause : nil
  }
}
