import Archive

/// Why one attempt of a call has failed.
struct AttemptFailure: Error, CustomStringConvertible {
  var description: String
  /// Whether another attempt may succeed.
  var mayPass: Bool
}

/// How long a call waits for a service, and how often it is tried.
struct RetryPolicy: Sendable {
  /// In bytes a second. A transfer that is slower on the average counts as hanging.
  private static let slowestRate = 16 << 10

  /// The longest time in which no byte moves.
  var silence = Duration.seconds(30)
  /// With pauses that double from the first, a call gives up after about 10 seconds of them.
  var attempts = 8
  var firstPause = Duration.milliseconds(100)
  /// For a service that works on the request, and says so by a byte now and then.
  var workingTime = Duration.zero

  /// How long an attempt may have taken that has moved so many bytes.
  func limit(afterMoving bytes: Int) -> Duration {
    silence * 2 + workingTime + Duration.seconds(bytes) / Self.slowestRate
  }

  /// Before the next attempt; nil: give up. A service that is slow to fail gets fewer attempts, so that a hang is reported
  /// after one silence, and not after one for each attempt.
  ///
  /// - Parameter waited: the longest silence of each attempt so far, added up.
  func pause(afterAttempt attempt: Int, waited: Duration) -> Duration? {
    attempt < attempts && waited < silence / 2 ? firstPause * (1 << (attempt - 1)) : nil
  }

  /// - Parameter what: begins the error.
  /// - Throws: ``ArchiveError`` for the last ``AttemptFailure``; other errors of `attempt` at once.
  func retrying<Result>(_ what: String, _ attempt: (Watchdog) async throws -> Result) async throws -> Result {
    var waited = Duration.zero
    for number in 1... {
      let watchdog = Watchdog(self)
      do { return try await attempt(watchdog) } catch let failure as AttemptFailure {
        waited += watchdog.longestSilence
        guard failure.mayPass, let pause = pause(afterAttempt: number, waited: waited) else {
          throw ArchiveError("\(what): \(failure)", refusal: failure.mayPass ? nil : failure.description)
        }
        try await Task.sleep(for: pause * Double.random(in: 0.5...1))
      }
    }
    preconditionFailure("the attempts are bounded")
  }
}
