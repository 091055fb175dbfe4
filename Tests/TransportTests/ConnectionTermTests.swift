import NIOCore
import Testing

@testable import Transport

@Suite struct ConnectionTermTests {
  private static let start = NIODeadline.uptimeNanoseconds(0)

  @Test(
    "a connection is told once, at most two minutes and half of its time before it is closed",
    arguments: [
      (.hours(24), 0, .seconds(120)), (.hours(24), 1, .seconds(90)), (.seconds(10), 0, .seconds(5)),
      (.milliseconds(900), 0, nil),
    ] as [(TimeAmount, Double, TimeAmount?)])
  func notice(time: TimeAmount, random: Double, notice: TimeAmount?) {
    var term = ConnectionTerm(lasting: time, from: Self.start, random: random)
    let end = Self.start + time
    if let notice {
      #expect(term.step(at: end - notice - .nanoseconds(1)) == nil)
      #expect(term.step(at: end - notice) == .announce(timeLeft: notice))
    }
    #expect(term.step(at: end - .nanoseconds(1)) == nil)
    #expect(term.step(at: end) == .close)
  }

  @Test("a peer that comes back with the same certificate is asked to leave only a few times")
  func noLoop() {
    let end = Self.start + .hours(24)
    var now = Self.start
    var connections = 0
    while now < end {
      now = ConnectionTerm(lasting: end - now, from: now, random: 0).due
      connections += 1
    }
    #expect(connections == 9)
  }

  @Test("a certificate that is withdrawn again gains no time")
  func withdrawal() {
    var term = ConnectionTerm(lasting: .hours(24), from: Self.start, random: 0)
    term.withdraw(at: Self.start)
    #expect(term.step(at: Self.start) == .announce(timeLeft: ConnectionTerm.grace))
    term.withdraw(at: Self.start + .seconds(9))
    #expect(term.step(at: Self.start + .seconds(9)) == nil)
    #expect(term.step(at: Self.start + ConnectionTerm.grace) == .close)
  }
}
