import CommitLog
import LogFormat
import ReplicatedState
import Testing

@testable import Raft
@testable import ReplicaInterface

@Suite("Raising the cluster's version") struct VersionRaiseTests {
  private static func peer(_ name: String, _ life: UInt64 = 1) -> Peer {
    Peer(id: NodeID(name), incarnation: LogIncarnation(high: 0, low: life))
  }

  private static func leader(
    isCommitted: Bool = true, transfersTo: String? = nil, absent: Set<String> = []
  ) -> NodeStatus {
    let members = ["a", "b", "c"].map { Member(peer: peer($0), address: "\($0):8400", role: .voter) }
    var status = NodeStatus.make(
      peer("a"), address: "a:8400", configuration: Raft.Configuration(clusterID: "alpha", members: members),
      leader: peer("a"), isCommitted: isCommitted, hasCommittedInTerm: true,
      transferTarget: transfersTo.map { peer($0) }, absent: absent)
    status.supportedVersion = .newest
    return status
  }

  private func raise(
    to version: UInt32 = 6, _ supported: [(Peer, UInt32)] = ["a", "b", "c"].map { (VersionRaiseTests.peer($0), 6) }
  ) -> VersionRaise {
    VersionRaise(
      version: ClusterVersion(rawValue: version),
      supported: Dictionary(uniqueKeysWithValues: supported.map { ($0, ClusterVersion(rawValue: $1)) }))
  }

  @Test func `All members are there and can do it`() {
    #expect(raise().refusal(in: .log, Self.leader()) == nil)
    #expect(raise().refusal(in: .newest, Self.leader()) == nil)
  }

  @Test func `There is no way back, and none ahead of the program`() {
    #expect(raise(to: 1).refusal(in: .topics, Self.leader()) == .lower(than: .topics))
    for version: UInt32 in [0, ClusterVersion.newest.rawValue + 1] {
      #expect(
        raise(to: version).refusal(in: .log, Self.leader())
          == .unknownVersion(ClusterVersion(rawValue: version), newest: .newest))
    }
  }

  @Test func `A member that cannot do it, or was not asked, or is not there, holds it up by name`() {
    let old = raise([(Self.peer("a"), 6), (Self.peer("b"), 5), (Self.peer("c"), 6)])
    #expect(old.refusal(in: .log, Self.leader()) == .tooOld([NodeID("b")]))
    let replaced = raise([(Self.peer("a"), 6), (Self.peer("b"), 6), (Self.peer("c", 9), 6)])
    #expect(replaced.refusal(in: .log, Self.leader()) == .unasked([NodeID("c")]))
    #expect(raise().refusal(in: .log, Self.leader(absent: ["b"])) == .unreachable([NodeID("b")]))
  }

  private func automatic(_ supported: [String: ClusterVersion]) -> VersionRaise {
    .toOldestServed(supported: Dictionary(uniqueKeysWithValues: supported.map { (Self.peer($0), $1) }))
  }

  @Test func `A leader that serves nobody waits for every member but those that are down`() {
    let withoutC = automatic(["a": .newest, "b": .version6])
    #expect(withoutC.refusal(in: .version5, Self.leader(absent: ["c"])) == nil)
    #expect(withoutC.refusal(in: .version5, Self.leader()) == .unasked([NodeID("c")]))
    #expect(withoutC.olderVoter(Self.leader()) == nil)
  }

  @Test(arguments: [[], ["c"]] as [Set<String>])
  func `A voter of an older release keeps the version, and is to lead`(absent: Set<String>) {
    let raise = automatic(["a": .newest, "b": .newest, "c": .version5])
    #expect(raise.refusal(in: .version5, Self.leader(absent: absent)) == .tooOld([NodeID("c")]))
    #expect(raise.olderVoter(Self.leader(absent: absent)) == NodeID("c"))
  }

  @Test func `Not while members or the leader are being changed`() {
    #expect(raise().refusal(in: .log, Self.leader(isCommitted: false)) == .changing)
    #expect(raise().refusal(in: .log, Self.leader(transfersTo: "b")) == .changing)
  }
}
