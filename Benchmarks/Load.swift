/// The load on each target in each round.
struct Load {
  var callers = 1
  var recordBytes = 128
  /// The number of records per streamed message.
  var recordsPerMessage = 1
  /// The number of records that a streaming caller may send without an answer.
  var recordsInFlight = 1024
  /// The duration of a turn.
  var seconds = 1.0
  var rounds = 5
  /// Rounds that do not count.
  var warmUpRounds = 1

  var arguments: [String] {
    [
      "-callers", "\(callers)", "-bytes", "\(recordBytes)", "-batch", "\(recordsPerMessage)", "-in-flight",
      "\(recordsInFlight)", "-seconds", "\(seconds)", "-rounds", "\(rounds)", "-warm-up",
      "\(warmUpRounds)",
    ]
  }

  /// Returns the program's timeout: twice the expected time, plus ten seconds per turn for elections and a busy disk.
  func limit(targets: Int) -> Duration {
    .seconds(60 + Double((warmUpRounds + rounds) * targets) * (seconds * 2 + 10))
  }
}
