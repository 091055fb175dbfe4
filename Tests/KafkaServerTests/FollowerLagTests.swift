import LogFormat
import NIOCore
import Testing

@testable import KafkaServer

@Suite struct FollowerLagTests {
  @Test func `A follower that is an election timeout behind lags until it has kept up for five`() {
    // Milliseconds, the commit index, the match of the slow follower, and whether it lags then.
    let steps: [(Int64, UInt64, UInt64, Bool)] = [
      (0, 10, 5, false), (750, 15, 8, false), (1000, 20, 10, false), (2000, 30, 19, true), (3000, 40, 40, true),
      (6750, 40, 40, true), (7000, 40, 40, false),
    ]
    var lag = FollowerLag()
    for (time, committed, match, lags) in steps {
      lag.observe(
        ["sound": LogIndex(committed), "slow": LogIndex(match)], committed: LogIndex(committed),
        at: .uptimeNanoseconds(0) + .milliseconds(time), electionTimeout: .seconds(1))
      #expect(lag.lagging == (lags ? ["slow"] : []), "after \(time) ms")
    }
  }
}
