import LogFormat
import Testing

@testable import Broker
@testable import Logd
@testable import Raft

@Suite struct MemberTagsTests {
  private static func seen(_ name: String, wasMember: Bool = false, cluster: String? = nil) -> JoinRequest {
    JoinRequest(
      peer: Peer(id: NodeID(name), incarnation: LogIncarnation(high: 0, low: 1)), address: "\(name):8400", role: .voter,
      clusterID: cluster, wasMember: wasMember)
  }

  @Test("what a node says of itself comes back from its tags", arguments: [nil, "alpha"])
  func tags(cluster: String?) {
    let request = Self.seen("n", wasMember: cluster != nil, cluster: cluster)
    let tags = MemberTags(request).encoded
    #expect(tags["id"] == "n" && tags["rpc_addr"] == "n:8400" && tags["role"] == "voter")
    #expect(MemberTags(tags)?.request == request)
  }

  @Test(
    "tags that are not a node's are nobody's",
    arguments: [
      [:], ["id": "n"], ["role": "load-balancer"], ["id": ""], ["id": "a b"], ["life": "xyz"], ["rpc_addr": "n"],
      ["rpc_addr": "n:0"], ["rpc_addr": "0.0.0.0:1"], ["role": "king"], ["cluster": "not valid!"],
    ])
  func foreign(wrong: [String: String]) {
    var tags = MemberTags(Self.seen("n")).encoded
    if wrong.isEmpty { tags = [:] } else { tags.merge(wrong) { $1 } }
    if wrong == ["id": "n"] { tags = wrong }
    #expect(MemberTags(tags) == nil)
  }
}
