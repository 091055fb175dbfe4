import Gossip
import LogFormat
import Raft
import ReplicatedState
import Testing

@testable import Broker
@testable import Logd
@testable import ReplicaInterface

/// Tests how a node advertises itself in gossip.
@Suite struct MembershipTests {
  private static func address(_ bytes: [UInt8]) -> GossipAddress { GossipAddress(bytes: bytes, port: 0) }
  private static let loopback = address([127, 0, 0, 1])
  private static let own = address([10, 0, 0, 9])
  private static let loopbackOfIPv6 = address(Array(repeating: 0, count: 15) + [1])
  private static let linkLocal = address([0xfe, 0x80] + Array(repeating: 1, count: 14))
  private static let ownOfIPv6 = address([0xfd, 0] + Array(repeating: 1, count: 14))
  private static let anyOfIPv4 = address([0, 0, 0, 0])
  private static let anyOfIPv6 = address(Array(repeating: 0, count: 16))

  @Test("a node that listens on all addresses tells the first that others reach")
  func advertised() {
    let all = [Self.loopback, Self.loopbackOfIPv6, Self.linkLocal, Self.ownOfIPv6, Self.own]
    #expect(Membership.advertisable(all, for: Self.anyOfIPv4) == Self.own)
    #expect(Membership.advertisable(all, for: Self.anyOfIPv6) == Self.own)
    #expect(Membership.advertisable(all.dropLast(), for: Self.anyOfIPv6) == Self.ownOfIPv6)
    #expect(Membership.advertisable(all.dropLast(), for: Self.anyOfIPv4) == nil)
  }

  @Test("a node of any valid name and address has tags that fit", arguments: [1, 128, 129, 253])
  func longNames(bytes: Int) throws {
    let name = String(repeating: "N", count: bytes)
    let request = JoinRequest(
      peer: Peer(id: NodeID(name), incarnation: LogIncarnation(high: .max, low: .max)),
      address: "\(String(repeating: "h", count: 253)):65535", role: .learner,
      clusterID: ClusterID.random(), wasMember: true)
    let meta = try SerfCodec.encode(tags: MemberTags(request).encoded)
    let member = MemberView(name: MemberName(name), address: Self.own, meta: meta, versions: .ours, status: .alive)
    #expect(MemberTags(member)?.request == request)
  }
}
