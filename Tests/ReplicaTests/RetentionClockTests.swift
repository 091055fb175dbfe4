import CommitLog
import LogFormat
import Testing

@testable import Replication

@Suite("The clock of retention")
struct RetentionClockTests {
  private func time(_ seconds: Int64) -> Timestamp { Timestamp(microseconds: seconds * 1_000_000) }

  private static let year: Int64 = 365 * 86_400

  @Test("a clock that runs is believed, and one that is set back")
  func ordinary() {
    var clock = RetentionClock()
    for (seconds, uptime) in [(1000, 0), (1010, 10), (1075, 20), (500, 30), (510, 40)] as [(Int64, Int64)] {
      #expect(clock.advance(clock: time(seconds), uptime: .seconds(uptime), following: nil) == time(seconds))
    }
  }

  @Test("a clock that leaps ahead is believed after an hour, and at once when it is set right")
  func leap() {
    var clock = RetentionClock()
    _ = clock.advance(clock: time(1000), uptime: .zero, following: nil)
    for uptime in stride(from: Int64(10), through: 3600, by: 10) {
      #expect(
        clock.advance(clock: time(1000 + Self.year + uptime), uptime: .seconds(uptime), following: nil)
          == time(1000 + uptime))
    }
    var corrected = clock
    #expect(corrected.advance(clock: time(4610), uptime: .seconds(3610), following: nil) == time(4610))
    #expect(clock.advance(clock: time(Self.year), uptime: .seconds(3610), following: nil) == time(Self.year))
  }

  @Test("who followed leaders whose clocks said less goes by theirs when it leads, for an hour")
  func follower() {
    var clock = RetentionClock()
    let ahead = Self.year
    _ = clock.advance(clock: time(ahead), uptime: .zero, following: time(990))
    #expect(clock.advance(clock: time(ahead + 10), uptime: .seconds(10), following: time(1005)) == time(1015))
    #expect(clock.advance(clock: time(ahead + 20), uptime: .seconds(20), following: nil) == time(1025))
    #expect(clock.advance(clock: time(ahead + 4000), uptime: .seconds(4000), following: nil) == time(ahead + 4000))
    // One that copies old records and then leads is late by as much at most.
    #expect(clock.advance(clock: time(ahead + 4010), uptime: .seconds(4010), following: time(5)) == time(ahead + 4010))
  }

  @Test(
    "what is wrong with clocks is told apart",
    arguments: [
      (1000, 1000, 1000, 1000, []),
      (1000, 1000, 1030, 1030, []),
      (1000, 1000, nil, nil, []),
      (5000, 1000, 1000, 1000, [.ahead(seconds: 4000)]),
      (1000, 1000, 5000, 1000, [.logAhead(seconds: 4000)]),
      (9000, 9000, 5000, 1000, [.leaderBehind(seconds: 4000)]),
    ] as [(Int64, Int64, Int64?, Int64?, [ClockFinding])])
  func findings(clock: Int64, believed: Int64, latest: Int64?, newest: Int64?, expected: [ClockFinding]) {
    let times = LogTimes(latest: latest.map(time), newest: newest.map(time))
    #expect(ClockFinding.findings(clock: time(clock), believed: time(believed), times) == expected)
  }
}
