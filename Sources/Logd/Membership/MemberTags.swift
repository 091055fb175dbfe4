import Basics
import Broker
import ConfigFiles
import Gossip
import LogFormat
import Raft
import ReplicaInterface
import ReplicatedState

/// The Serf tags with which a node describes itself in gossip. A Serf agent that is not one of our nodes has none of
/// them, and is not a member of any log.
struct MemberTags: Hashable, Sendable {
  private enum Key {
    static let id = "id"
    static let address = "rpc_addr"
    static let role = "role"
    static let life = "life"
    static let cluster = "cluster"
    static let member = "member"
  }

  /// The node's request to the leader. A leader of release 0.6.0 reads it from the tags.
  var request: JoinRequest

  init(_ request: JoinRequest) { self.request = request }

  private static func name(_ role: Member.Role) -> String {
    switch role {
    case .voter: "voter"
    case .learner: "learner"
    }
  }

  /// `role` is what the node wants to be, and not whether it leads: that changes too often, and GetServers tells.
  var encoded: [String: String] {
    var tags = [
      Key.id: request.peer.id.name, Key.address: request.address, Key.role: Self.name(request.role),
      Key.life: request.peer.incarnation.hexadecimal,
    ]
    tags[Key.cluster] = request.clusterID
    if request.wasMember { tags[Key.member] = "true" }
    // Where a long name and a long address are too much for Serf, the name is told as that of the member only.
    if (try? SerfCodec.encode(tags: tags)) == nil { tags[Key.id] = nil }
    return tags
  }

  init?(_ member: MemberView) { self.init(member.tags, of: member.name.text) }

  /// Whether the tags belong to one of our nodes, even one that would not be admitted.
  static func areOurs(_ tags: [String: String]) -> Bool { tags[Key.address] != nil && tags[Key.life] != nil }

  /// nil for tags that are none of a node of ours, or of one that would not be let in by the admin API either.
  init?(_ tags: [String: String], of member: String = "") {
    let name = tags[Key.id] ?? member
    guard NodeName.isValid(name),
      let life = tags[Key.life].flatMap(LogIncarnation.init(hexadecimal:)),
      let address = tags[Key.address], HostPort(address).map({ $0.advertisingFault == nil }) == true,
      let role = [Member.Role.voter, .learner].first(where: { Self.name($0) == tags[Key.role] })
    else { return nil }
    if let cluster = tags[Key.cluster], !ClusterID.isValid(cluster) { return nil }
    request = JoinRequest(
      peer: Peer(id: NodeID(name), incarnation: life), address: address, role: role, clusterID: tags[Key.cluster],
      wasMember: tags[Key.member] == "true")
  }
}
