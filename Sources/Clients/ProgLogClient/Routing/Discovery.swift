/// The search for a server that answers: how long to wait for an answer, and when to give up early. A value without clock.
struct Discovery: Sendable {
  /// Why a question about the servers got no answer.
  struct Failure: Error {
    /// The first error, which says more than a time-out that came after it.
    var cause: ProgLogError
    /// Whether any of those asked ran out of time. That may be a server which is only slow.
    var hasTimedOut = false
  }

  private let limit: Duration?
  private let timeout: Duration
  private let attemptTimeout: Duration
  private let replacementDelay: Duration
  /// Since then only another cluster has answered.
  private var foreignSince: ContinuousClock.Instant?
  /// Set once that has lasted for so long that the cluster counts as replaced.
  private(set) var replacement: ProgLogError?
  /// The failure of the last query; `nil` once an answer has named the servers.
  private(set) var failure: Failure?
  /// How long the next question may take. It doubles after each time-out, or a server that needs more than one attempt's time
  /// would never be found.
  private(set) var answerTimeout: Duration

  init(_ configuration: ClientConfiguration) {
    self.limit = configuration.discoveryTimeout
    self.timeout = configuration.timeout
    self.attemptTimeout = configuration.attemptTimeout
    self.replacementDelay = configuration.replacementDelay
    self.answerTimeout = configuration.attemptTimeout
  }

  /// - Parameter failure: `nil` if the answer named servers.
  mutating func asked(failure: Failure?, at now: ContinuousClock.Instant) {
    self.failure = failure
    self.foreignSince = failure?.cause.isOfUnexpectedCluster == true ? self.foreignSince ?? now : nil
    self.replacement = self.foreignSince.flatMap { now - $0 >= self.replacementDelay ? failure?.cause : nil }
    self.answerTimeout = failure?.hasTimedOut == true ? min(self.answerTimeout * 2, self.timeout) : self.attemptTimeout
  }

  /// The error for a call that has waited this long for a first server; `nil` if it should go on waiting.
  func reasonToGiveUp(after waited: Duration) -> ProgLogError? {
    guard let limit, waited >= limit, let failure else { return nil }
    // A server that refused the call was reached, and waiting for another would only delay the same answer.
    if case .server = failure.cause { return failure.cause }
    return failure.hasTimedOut ? nil : failure.cause
  }
}
