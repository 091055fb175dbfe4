extension Reconciler {
  /// - Parameter status: as this pass has written it.
  func untilLeaderMoves(_ status: LogStatus, at time: Int64) -> Duration? {
    let move = LeaderMove(status: status.leaderZone)
    return move.target == nil ? nil : move.due.map { .seconds(max(1, $0 - time)) }
  }
}
