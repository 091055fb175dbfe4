/// Interprets the signals that ask the node to stop. It is a pure value, without a clock of its own.
struct StopSignals {
  /// `timeout` signals the process and then its group, and a shell passes on what Ctrl-C has sent already: one wish that comes twice,
  /// at once. Nobody who means two presses a key again so soon.
  static let moment = Duration.milliseconds(200)

  enum Meaning {
    /// Let calls in flight end, then stop.
    case drain
    /// The same wish once more.
    case repetition
    /// Stop now.
    case endAtOnce
  }

  private var first: ContinuousClock.Instant?

  mutating func receive(at time: ContinuousClock.Instant) -> Meaning {
    guard let first else {
      first = time
      return .drain
    }
    return time - first < Self.moment ? .repetition : .endAtOnce
  }
}
