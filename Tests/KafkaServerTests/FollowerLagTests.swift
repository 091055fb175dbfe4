import LogFormat
import NIOCore
import Testing

@testable import KafkaServer
@testable import Raft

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

  /// A late acknowledgement ends the probing for a moment, in which consumers would be sent back to it.
  @Test func `A follower lags while the leader probes it`() {
    let peer = Peer(id: NodeID("slow"), incarnation: LogIncarnation(high: 1, low: 0))
    let probed = Status.Follower(
      peer: peer, match: LogIndex(5), next: LogIndex(6), inflightBytes: 0, isActive: true, isReplicating: false)
    let last = LogIndex(10)
    let status = Status(
      role: RoleSummary(role: .leader, term: Term(1)), lastIndex: last, lastTerm: Term(1), flushedIndex: last,
      commitIndex: last, startIndex: LogIndex(1), isConfigurationCommitted: true, hasCommittedInTerm: true,
      uncommittedBytes: 0, hasSpace: true, followers: [probed])
    var lag = FollowerLag()
    for time: Int64 in 0...1 {
      lag.observe(status, at: .uptimeNanoseconds(0) + .seconds(time), electionTimeout: .seconds(1))
    }
    #expect(lag.lagging == ["slow"])
  }
}
