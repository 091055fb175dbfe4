/// When leadership is moved to the preferred zone; kept in `status.leaderZone`.
///
/// A move interrupts clients for a moment. So a candidate must first be fit for a while under the same leader, each planned move is
/// tried once, and the wait doubles for as long as leadership does not stay.
struct LeaderMove: Hashable {
  /// In seconds. Long enough for Kafka's clients to have found the current leader.
  static let firstDelay: Int64 = 20
  /// In seconds. Earlier attempts are forgotten after this long without one.
  static let longestDelay: Int64 = 3600
  /// The delay has reached `longestDelay` by then.
  private static let mostAttempts: Int64 = 8

  struct Target: Hashable {
    var pod: String
    /// The term of the leader that is to hand over.
    var term: Int64
  }

  /// nil: no move is planned.
  var target: Target?
  /// When the planned move is made, or else when the last one was planned for; in seconds since 1970.
  var due: Int64?
  var attempts: Int64 = 0

  func isDue(for wanted: Target, at time: Int64) -> Bool { target == wanted && (due ?? .max) <= time }

  /// The state after a pass, which has made the move if it was due.
  /// - Parameter wanted: nil: leadership stays where it is.
  func next(for wanted: Target?, at time: Int64) -> LeaderMove {
    var next = self
    if let due, target != nil, due <= time {
      next = LeaderMove(target: nil, due: time, attempts: min(attempts + 1, Self.mostAttempts))
    }
    guard let wanted else {
      return LeaderMove(target: nil, due: next.attempts == 0 ? nil : next.due, attempts: next.attempts)
    }
    guard next.target != wanted else { return next }
    let attempts = time - (next.due ?? time) > Self.longestDelay ? 0 : next.attempts
    return LeaderMove(
      target: wanted, due: time + min(Self.firstDelay << attempts, Self.longestDelay), attempts: attempts)
  }
}

extension LeaderMove {
  init(status: StatusObject<LogSchema.LeaderZone>?) {
    if let pod = status?.candidate, let term = status?.term {
      target = Target(pod: pod, term: term)
    }
    due = status?.moveAt?.seconds
    attempts = min(max(status?.attempts ?? 0, 0), Self.mostAttempts)
  }

  var status: StatusObject<LogSchema.LeaderZone> {
    var status = StatusObject<LogSchema.LeaderZone>()
    status.candidate = target?.pod
    status.term = target?.term
    status.moveAt = due.map(StatusTime.init(seconds:))
    status.attempts = attempts == 0 ? nil : attempts
    return status
  }
}
