import NIOCore
import RPCServer
import Testing

@testable import GRPCServices

@Suite struct WaitBeforeDeadlineTests {
  private let now = NIODeadline.uptimeNanoseconds(0) + .hours(1)

  @Test func `A wait leaves a tenth of the time for its answer, and at most 100 ms`() {
    #expect(RPCCall.fit(.seconds(50), before: now + .milliseconds(300), now: now) == .milliseconds(270))
    #expect(RPCCall.fit(.seconds(50), before: now + .seconds(50), now: now) == .milliseconds(49_900))
  }

  @Test func `A wait that ends in time, or has no deadline, keeps its length`() {
    #expect(RPCCall.fit(.seconds(1), before: now + .seconds(2), now: now) == .seconds(1))
    #expect(RPCCall.fit(.seconds(50), before: nil, now: now) == .seconds(50))
  }

  @Test func `Nothing waits once the deadline has come`() {
    #expect(RPCCall.fit(.seconds(50), before: now, now: now) == .zero)
    #expect(RPCCall.fit(.seconds(50), before: now - .seconds(1), now: now) <= .zero)
  }
}
