import LogFormat

/// The moves of the clock in a ``ClockHistory`` that were probably corrections. All others count as time that passed.
///
/// That is a guess, because a jump ahead looks like a sleep. It may end a wait or raise an alert, but it deletes nothing.
struct ClockCorrections {
  /// A step of the clock, or a time in which the cluster is not known to have run. Times are in microseconds.
  private struct Move {
    var from: Int64
    var to: Int64
    /// The span that this move leads to, or is part of.
    var span: Int
    var isStep: Bool
    var isCorrection = false
    /// A step back that a jump ahead has undone. The clock was behind in between.
    var isUndone = false
    var isTooLongForSleep = false

    var size: Int64 { to - from }

    /// Whether the clock showed `time` in that span before this move.
    func follows(_ time: Int64, inSpan index: Int) -> Bool {
      index < span || index == span && !isStep && time < from + size / 2
    }
  }

  private static let tolerance = Int64(ClockHistory.tolerance / .microseconds(1))
  /// Two moves undo each other if they differ by at most a quarter. A restart adds its downtime to one of them.
  private static let mismatchShare: Int64 = 4
  /// No machine sleeps for a year, but one without a battery starts in 1970.
  private static let longestSleep = 365 * day
  /// On a cluster's first day, a longer jump is rather the correction of the date in a machine's image.
  private static let longestFirstSleep = 28 * day
  private static let day: Int64 = 86_400 * 1_000_000

  private let history: ClockHistory
  private var moves: [Move] = []
  /// The steps back that undo no earlier jump, as indices of `moves`.
  private var setBacks: [Int] = []

  init(_ history: ClockHistory) {
    self.history = history
    for (index, span) in history.spans.enumerated() {
      if index > 0 { add(Move(from: history.spans[index - 1].last, to: span.first, span: index, isStep: true)) }
      // The span that begins in 1970 ends at the cluster's first start.
      guard span.first > 0 else { continue }
      add(Move(from: min(span.first + span.running, span.last), to: span.last, span: index, isStep: false))
    }
  }

  private mutating func add(_ new: Move) {
    guard abs(new.size) > Self.tolerance else { return }
    var move = new
    let isFirstDay = history.spans[..<move.span].reduce(0) { $0 + $1.running } < Self.day
    move.isTooLongForSleep = move.size > (isFirstDay && move.isStep ? Self.longestFirstSleep : Self.longestSleep)
    if move.size < 0 {
      move.isCorrection = true
      let jump = moves.lastIndex { !$0.isCorrection && abs($0.size + move.size) <= $0.size / Self.mismatchShare }
      if let jump { moves[jump].isCorrection = true } else { setBacks.append(moves.count) }
    }
    for index in setBacks where move.size > 0 && !moves[index].isUndone {
      let lag = moves[index].from - move.from
      guard lag > 0, move.size >= lag - lag / Self.mismatchShare else { continue }
      moves[index].isUndone = true
      move.isCorrection = true
    }
    moves.append(move)
  }

  /// Returns what the present clock would have shown when a clock last showed `time`.
  func date(of time: Timestamp) -> Timestamp {
    let index = history.lastSpan(showing: time...time)
    let later = moves.filter {
      ($0.isCorrection || $0.isTooLongForSleep) && $0.follows(time.bounded, inSpan: index)
    }
    return Timestamp(microseconds: later.reduce(time.bounded) { $0 + $1.size })
  }

  /// Whether the clock has come back from `time` or later, and has never jumped ahead to undo that.
  func wasAhead(of time: Timestamp) -> Bool {
    let stepsBack = moves.filter { $0.size < 0 && $0.from >= time.bounded - Self.tolerance }
    return !stepsBack.isEmpty && !stepsBack.contains(where: \.isUndone)
  }
}
