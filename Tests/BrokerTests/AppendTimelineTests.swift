import LogFormat
import ReplicatedState
import Testing

@testable import Broker

@Suite struct AppendTimelineTests {
  private func time(_ seconds: Int) -> Timestamp { Timestamp(milliseconds: Int64(seconds) * 1000) }

  @Test func `A record is dated between the observations around it`() {
    var timeline = AppendTimeline(end: Offset(100), now: time(0))
    timeline.observe(end: Offset(100), now: time(1000))
    timeline.observe(end: Offset(110), now: time(1010))
    timeline.observe(end: Offset(110), now: time(5000))
    #expect([99, 100, 105, 110].map { timeline.time(of: Offset($0)) } == [nil, time(1000), time(1005), nil])
    #expect(timeline.quietSeconds == 3990)
  }

  @Test func `A day of bursts fits the bound, and no age is off by more than a third`() throws {
    var timeline = AppendTimeline(end: Offset(0), now: time(0))
    var (end, known): (UInt64, [(offset: Offset, second: Int)]) = (0, [])
    let day = 86_400
    for second in stride(from: 5, through: day, by: 5) {
      if second % 60 == 0 { known.append((Offset(end), second - 5)) }
      end += second / 3600 % 3 == 0 ? 1000 : 1
      timeline.observe(end: Offset(end), now: time(second))
    }
    #expect(timeline.spans.count == AppendTimeline.maximumSpans)
    let errors = try known.map { offset, second in
      abs(try #require(timeline.time(of: offset)).seconds(since: time(second))) / Double(day - second)
    }
    #expect(try #require(errors.max()) <= 1.0 / 3)
  }

  @Test func `What was forgotten can be learned again, and a late answer is ignored`() {
    var timeline = AppendTimeline(end: Offset(0), now: time(0))
    for step in 1...3 { timeline.observe(end: Offset(UInt64(step) * 10), now: time(step * 10)) }
    timeline.forget(before: Offset(25))
    #expect(timeline.start == Offset(20))
    timeline.prepend(Offset(0)..<Offset(10), first: time(0), last: time(10))
    #expect(timeline.start == Offset(20))
    timeline.prepend(Offset(10)..<Offset(20), first: time(10), last: time(99))
    #expect(timeline.time(of: Offset(15)) == time(15))
    timeline.forget(before: Offset(30))
    #expect(timeline.spans.isEmpty)
  }

  @Test func `A clock that is set back and an older snapshot do no harm`() {
    var timeline = AppendTimeline(end: Offset(0), now: time(100))
    timeline.observe(end: Offset(10), now: time(50))
    timeline.observe(end: Offset(5), now: time(200))
    #expect(timeline.end == Offset(10) && timeline.time(of: Offset(7)) == time(100))
  }
}
