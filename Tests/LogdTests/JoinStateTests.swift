import LogFormat
import Testing

@testable import Broker
@testable import Logd
@testable import Raft
@testable import ReplicaInterface

/// Tests the steps that a node takes to become a member.
@Suite struct JoinStateTests {
  private let me = Peer(id: NodeID("n"), incarnation: LogIncarnation(high: 0, low: 1))
  private let leader = Peer(id: NodeID("a"), incarnation: LogIncarnation(high: 0, low: 1))

  private enum Membership {
    case none
    case stranger
    case learner
    case voter
    case voterElsewhere
    case otherLife
  }

  private func status(_ membership: Membership, hearsLeader: Bool = true, isCommitted: Bool = true) -> NodeStatus {
    var members = [Member(peer: leader, address: "a:1", role: .voter)]
    switch membership {
    case .none: return .make(me, address: "n:1", configuration: nil, leader: nil)
    case .stranger: break
    case .learner: members.append(Member(peer: me, address: "n:1", role: .learner))
    case .voter: members.append(Member(peer: me, address: "n:1", role: .voter))
    case .voterElsewhere: members.append(Member(peer: me, address: "n:9", role: .voter))
    case .otherLife:
      let other = Peer(id: me.id, incarnation: LogIncarnation(high: 0, low: 2))
      members.append(Member(peer: other, address: "n:1", role: .voter))
    }
    return .make(
      me, address: "n:1", configuration: Raft.Configuration(clusterID: "alpha", members: members),
      leader: hearsLeader ? leader : nil, isCommitted: isCommitted)
  }

  @Test("a node that was never in a cluster asks to be added, until it is what it wants to be")
  func firstLife() {
    var state = JoinState(role: .voter)
    #expect(state.next(status(.none), elapsed: .zero) == .ask(wasMember: false))
    // Its log begins before the entry that adds it.
    #expect(state.next(status(.stranger), elapsed: .seconds(1)) == .ask(wasMember: false))
    // An uncommitted entry may still be truncated.
    #expect(state.next(status(.learner, isCommitted: false), elapsed: .seconds(1)) == .ask(wasMember: false))
    #expect(state.next(status(.learner), elapsed: .seconds(1)) == .ask(wasMember: true))
    #expect(state.next(status(.voter), elapsed: .seconds(1)) == .rest)
  }

  @Test("what a leader has told counts before the node's own log does")
  func told() {
    var state = JoinState(role: .voter)
    #expect(state.next(status(.none), elapsed: .zero) == .ask(wasMember: false))
    state.toldMember()
    #expect(state.next(status(.none), elapsed: .zero) == .ask(wasMember: true))
  }

  @Test("a member of which its log tells no more was removed, and is not added again")
  func removed() {
    var state = JoinState(role: .voter)
    _ = state.next(status(.none), elapsed: .zero)
    _ = state.next(status(.learner), elapsed: .zero)
    #expect(state.next(status(.stranger), elapsed: .zero) == .ask(wasMember: true))
  }

  @Test("a node that has a cluster when it starts is not added to it", arguments: [false, true])
  func restarted(isOtherLife: Bool) {
    var state = JoinState(role: .voter)
    #expect(state.next(status(isOtherLife ? .otherLife : .stranger), elapsed: .zero) == .ask(wasMember: true))
  }

  @Test("a node that moved, or is to be a voter, asks as a member")
  func changed() {
    var moved = JoinState(role: .voter)
    #expect(moved.next(status(.voterElsewhere, hearsLeader: false), elapsed: .zero) == .ask(wasMember: true))
    var learner = JoinState(role: .voter)
    #expect(learner.next(status(.learner), elapsed: .zero) == .ask(wasMember: true))
    var content = JoinState(role: .learner)
    #expect(content.next(status(.learner), elapsed: .zero) == .rest)
    #expect(content.next(status(.voter), elapsed: .zero) == .rest)
  }

  @Test("where an administrator makes the members, a node asks only to change its address")
  func managed() {
    var state = JoinState(role: .voter, mode: .managed)
    for membership in [Membership.none, .stranger, .otherLife, .learner] {
      #expect(state.next(status(membership, hearsLeader: false), elapsed: .seconds(60)) == .rest)
    }
    #expect(state.next(status(.voterElsewhere), elapsed: .zero) == .ask(wasMember: true) && state.role == .learner)
  }

  @Test("after a final answer, a node asks again only once its members have changed")
  func settled() {
    var state = JoinState(role: .voter)
    #expect(state.next(status(.stranger), elapsed: .zero) == .ask(wasMember: true))
    state.settle(status(.stranger))
    #expect(state.next(status(.stranger), elapsed: .seconds(60)) == .rest)
    #expect(state.next(status(.learner), elapsed: .seconds(60)) == .ask(wasMember: true))
    #expect(state.next(status(.voter), elapsed: .seconds(60)) == .rest)
    #expect(state.next(status(.voter, hearsLeader: false), elapsed: .seconds(60)) == .rest)
  }

  @Test("a node asks those in gossip who are in its cluster, or in any while it has none, and then its members")
  func contacts() {
    let seen = [("n", "alpha"), ("z", "alpha"), ("y", "beta"), ("x", nil)].map { (name: String, cluster: String?) in
      JoinRequest(
        peer: Peer(id: NodeID(name), incarnation: me.incarnation), address: "\(name):2", role: .voter,
        clusterID: cluster, wasMember: false)
    }
    let state = JoinState(role: .voter)
    #expect(state.contacts(seen: seen, given: ["g:1"], status(.none), elapsed: .zero) == ["y:2", "z:2"])
    #expect(state.contacts(seen: seen, given: ["g:1"], status(.voter), elapsed: .seconds(1)) == ["z:2", "g:1", "a:1"])
  }

  @Test("without gossip, a node asks only if it was told to join, and only until it has joined")
  func withoutGossip() {
    var state = JoinState(role: .voter)
    #expect(state.contacts(seen: [], given: [], status(.learner), elapsed: .seconds(1)).isEmpty)
    #expect(state.contacts(seen: [], given: ["g:1"], status(.learner), elapsed: .seconds(1)) == ["g:1", "a:1"])
    #expect(state.next(status(.voter), elapsed: .seconds(1)) == .rest)
    #expect(state.contacts(seen: [], given: ["g:1"], status(.learner), elapsed: .seconds(2)).isEmpty)
  }

  @Test("a member that hears of no leader asks whether it still is one, but not at once")
  func silence() {
    var state = JoinState(role: .voter)
    #expect(state.next(status(.voter, hearsLeader: false), elapsed: .zero) == .look)
    #expect(state.next(status(.voter, hearsLeader: false), elapsed: .seconds(9)) == .look)
    #expect(state.next(status(.voter, hearsLeader: false), elapsed: .seconds(10)) == .ask(wasMember: true))
    #expect(state.next(status(.voter), elapsed: .seconds(11)) == .rest)
  }
}
