import LogFormat
import ReplicatedState
import Testing

@Suite struct CalendarAgeTests {
  /// Times are in days.
  enum Event: Sendable {
    case run(Int64)
    /// The running clock moves so far, because it is set or the machine sleeps.
    case step(Int64)
    /// The cluster starts again with a clock that has moved so far.
    case restart(Int64)
    /// The timestamp whose age is asked for is taken, in the middle of a running day.
    case stamp
  }

  private static let rows: [(events: [Event], days: Int64)] = [
    // Sleeps and downtime count.
    ([.stamp, .step(2), .run(1), .restart(3), .step(2)], 8),
    // The clock is ahead for a while.
    ([.stamp, .step(30), .run(1), .step(-30), .step(2)], 3),
    ([.step(30), .stamp, .step(-30), .step(2), .restart(3)], 5),
    ([.restart(30), .stamp, .restart(-29), .restart(40)], 40),
    ([.step(5), .run(1), .step(-5), .stamp, .step(9)], 9),
    // The node starts with an old date, once or each time.
    ([.stamp, .restart(-30), .run(1)], 1),
    ([.stamp, .restart(-30), .run(1), .step(30), .step(2)], 3),
    ([.restart(-30), .stamp, .step(2), .step(30), .run(1)], 3),
    ([.restart(-30), .run(1), .step(30), .run(1), .restart(-300), .stamp, .restart(300), .step(2)], 2),
    ([.restart(-30), .run(1), .step(30), .run(1), .restart(-30), .stamp, .step(30), .step(2)], 2),
    ([.stamp, .step(10_000), .step(2)], 2),
  ]

  @Test(arguments: rows)
  func `The calendar counts sleeps, but no correction of a clock`(row: (events: [Event], days: Int64)) {
    let day = Duration.seconds(86_400)
    var history = ClockHistory()
    history.resume(at: Timestamp(microseconds: 0).advanced(by: day * 1000), hold: nil)
    history.run(until: history.end.advanced(by: day))
    var stamp = Timestamp.distantPast
    for event in row.events {
      switch event {
      case .run(let days): history.run(until: history.end.advanced(by: day * days))
      case .step(let days): history.step(to: history.end.advanced(by: day * days), hold: nil)
      case .restart(let days): history.resume(at: history.end.advanced(by: day * days), hold: nil)
      case .stamp:
        stamp = history.end.advanced(by: day / 2)
        history.run(until: history.end.advanced(by: day))
      }
    }
    let ages = Ages(history, now: history.end, quorum: QuorumTime(ofOnlyVoter: history.end))
    #expect(ages.calendarAge(of: stamp) == day * row.days + day / 2)
  }

  @Test(arguments: [(jump: 18, age: 18), (jump: 30, age: 0)])
  func `A long jump soon after the first start corrects an old date`(days: (jump: Int, age: Int)) {
    let start = Timestamp(milliseconds: 1 << 40)
    var history = ClockHistory()
    history.resume(at: start, hold: nil)
    history.run(until: start.advanced(by: .seconds(10)))
    let stamp = history.end
    history.step(to: stamp.advanced(by: .seconds(days.jump * 86_400)), hold: nil)
    let ages = Ages(history, now: history.end, quorum: QuorumTime(ofOnlyVoter: history.end))
    #expect(ages.calendarAge(of: stamp) == .seconds(days.age * 86_400))
  }

  @Test func `One clock that is ahead of a quorum adds nothing`() {
    let start = Timestamp(milliseconds: 1 << 40)
    let later = start.advanced(by: .seconds(30 * 86_400))
    var history = ClockHistory()
    history.resume(at: start, hold: nil)
    history.step(to: later, hold: nil)
    #expect(Ages(history, now: later, quorum: QuorumTime(ofOnlyVoter: start)).calendarAge(of: start) == .zero)
  }
}
