import Basics
import KafkaProtocol
import LogFormat
import ReplicatedState
import Testing

@testable import Broker
@testable import KafkaServer
@testable import Logd
@testable import Raft
@testable import ReplicaInterface

@Suite struct KafkaClusterTests {
  private static let peers = ["log-0", "log-1", "log-2"].map { name in
    Peer(id: NodeID(name), incarnation: LogIncarnation(high: 0, low: 1))
  }
  private static let configuration = Raft.Configuration(
    clusterID: "c", members: peers.map { Member(peer: $0, address: "\($0.id.name).svc:8400", role: .voter) })

  private func status(at number: Int, leader: Int? = 0, absent: Set<String> = []) -> NodeStatus {
    .make(
      Self.peers[number], address: "\(Self.peers[number].id.name).svc:8400", configuration: Self.configuration,
      leader: leader.map { Self.peers[$0] }, absent: absent)
  }

  private static let everywhere = Dictionary(
    uniqueKeysWithValues: peers.map { ($0.id.name, HostPort(host: "\($0.id.name).svc", port: 9092)) })

  private static func advertisement(_ address: String) -> KafkaAdvertisement {
    KafkaAdvertisement(listeners: [KafkaListener.defaultName: HostPort(address)].compactMapValues(\.self))
  }

  /// Returns the brokers that log-0 names on its default listener.
  private func brokers(_ addresses: KafkaAddresses, own: String = "front:1", _ status: NodeStatus? = nil) -> [String] {
    addresses.listen(at: Self.advertisement(own), rpcHost: "log-0.svc")
    let security = ListenerSecurity(usesTLS: false, logins: [.anonymous])
    let listener = ServedListener(KafkaListener(name: KafkaListener.defaultName, port: 9092, security: security))
    return addresses.cluster(status ?? self.status(at: 0), on: listener).brokers.map { "\($0.host):\($0.port)" }
  }

  @Test(
    arguments: [
      ([], "gossip:1", nil), ([.failed], "gossip:1", "gossip:1"), ([.failed], nil, nil),
      ([.advertises(advertisement(""))], "gossip:1", nil),
      ([.advertises(advertisement("own:2"))], "gossip:1", "own:2"),
      ([.advertises(advertisement("own:2")), .failed], "gossip:1", "own:2"),
      ([.inGossip, .advertises(advertisement("own:2"))], "gossip:1", "own:2"),
      ([.inGossip], "gossip:1", "gossip:1"), ([.inGossip], nil, nil),
    ] as [([KafkaAddresses.Answer], String?, String?)])
  func `A member is listed where it has said that it is, and gossip counts only if it cannot say so`(
    answers: [KafkaAddresses.Answer], gossiped: String?, listed: String?
  ) {
    let addresses = KafkaAddresses()
    addresses.expect([], connected: [Self.peers[1]])
    for answer in answers { addresses.note(answer, of: "log-1") }
    if let gossiped { addresses.hear([(Self.peers[1], true, ["kafka": gossiped])]) }
    #expect(brokers(addresses) == ["front:1", listed].compactMap(\.self))
  }

  @Test
  func `Gossip counts only for the incarnation that is connected, and no address is guessed for one that is silent`() {
    let addresses = KafkaAddresses()
    let stranger = Peer(id: NodeID("log-1"), incarnation: LogIncarnation(high: 0, low: 2))
    addresses.note(.failed, of: "log-1")
    addresses.expect([], connected: [Self.peers[1]])
    addresses.hear([(stranger, true, ["kafka": "stranger:1"])])
    #expect(brokers(addresses, own: "log-0.svc:1") == ["log-0.svc:1", "log-2.svc:1"])
    addresses.hear([(Self.peers[1], true, ["kafka": "own:1"])])
    addresses.expect([], connected: [])
    addresses.hear([(Self.peers[1], true, ["kafka": "stranger:1"])])
    #expect(brokers(addresses) == ["front:1", "own:1"])
  }

  @Test func `Only members with an address are brokers`() {
    let addresses = [
      "log-0": HostPort(host: "log-0.svc", port: 9092), "log-2": HostPort(host: "203.0.113.9", port: 19092),
    ]
    let cluster = KafkaCluster(status(at: 0), addresses: addresses)
    #expect(cluster.brokers.map(\.id) == [0, 2] && cluster.leader == 0 && cluster.leaderEpoch == 3)
    #expect(cluster.brokers.map { "\($0.host):\($0.port)" } == ["log-0.svc:9092", "203.0.113.9:19092"])
    #expect(KafkaCluster(status(at: 0, leader: nil), addresses: [:]).leader == nil)
  }

  @Test func `An epoch is never shown without its leader`() {
    let electing = KafkaCluster(status(at: 1, leader: nil), addresses: Self.everywhere)
    let unlocated = KafkaCluster(status(at: 1), addresses: ["log-1": HostPort(host: "h", port: 1)])
    for cluster in [electing, unlocated] { #expect(cluster.leader == nil && cluster.leaderEpoch == -1) }
  }

  @Test(arguments: [(node: 0, leader: 0, epoch: 3), (node: 1, leader: nil, epoch: -1)] as [(Int, Int32?, Int32)])
  func `At one address, only the leader names the epoch`(node: Int, leader: Int32?, epoch: Int32) {
    let cluster = KafkaCluster(status(at: node), addresses: [:]).asOneBroker(at: HostPort(host: "front", port: 1))
    #expect(cluster.brokers.map(\.id) == [0] && cluster.leader == leader && cluster.leaderEpoch == epoch)
  }

  @Test(arguments: [
    ("fbff0000000000000000000000000001", "-_8AAAAAAAAAAAAAAAAAAQ"),
    ("fbff0000-0000-0000-0000-000000000001", "-_8AAAAAAAAAAAAAAAAAAQ"),
    ("MkU3OEVBNTcwNTJENDM2Qk", "MkU3OEVBNTcwNTJENDM2Qk"), ("abc", "ungWv48Bz-pBQUDeXa4iIw"),
  ])
  func `A cluster's ID has the form of Kafka's`(id: String, expected: String) {
    #expect(ClusterID.forKafka(id) == expected)
  }

  @Test func `The quorum has voters and observers, and how far each is`() {
    let members = Raft.Configuration(
      clusterID: "c",
      members: zip(Self.peers, [Member.Role.voter, .voter, .learner]).map { Member(peer: $0, address: "h:1", role: $1) }
    )
    let status = NodeStatus.make(
      Self.peers[1], address: "h:1", configuration: members, leader: Self.peers[1], lags: ["log-2": 2])
    let (quorum, last) = (KafkaCluster(status, addresses: [:]).quorum(status), Int64(FakeCluster.lastIndex))
    #expect(quorum.leader == 1 && quorum.leaderEpoch == 3 && quorum.highWatermark == last)
    #expect(quorum.voters.map(\.id) == [0, 1] && quorum.voters.map(\.endOffset) == [last, last])
    #expect(quorum.observers.map(\.id) == [2] && quorum.observers.map(\.endOffset) == [last - 2])
  }

  @Test(
    arguments: [
      ("log-0.svc:1", nil, ["log-0.svc:1", "log-1.svc:1", "log-2.svc:1"]),
      ("log-0.svc:1", "log-1.svc:1", ["log-0.svc:1", "log-1.svc:1", "log-2.svc:1"]),
      ("log-0.svc:1", "", ["log-0.svc:1", "log-2.svc:1"]),
      ("log-0.svc:1", "log-1.svc:2", ["log-0.svc:1", "log-1.svc:2"]),
      ("front:1", "log-1.svc:1", ["front:1", "log-1.svc:1"]),
    ] as [(String, String?, [String])])
  func `A member that was never heard is listed only if all others have one port on their own hosts`(
    own: String, second: String?, listed: [String]
  ) {
    let addresses = KafkaAddresses()
    if let second { addresses.note(.advertises(Self.advertisement(second)), of: "log-1") }
    #expect(brokers(addresses, own: own) == listed)
  }

  @Test func `No address is guessed where members share a host`() {
    let members = Raft.Configuration(
      clusterID: "c",
      members: zip(Self.peers, ["h:1", "h:2", "other:1"]).map { Member(peer: $0, address: $1, role: .voter) })
    let status = NodeStatus.make(Self.peers[0], address: "h:1", configuration: members, leader: Self.peers[0])
    #expect(brokers(KafkaAddresses(), own: "h:9092", status) == ["h:9092"])
  }

  @Test func `A member that is down is no broker, and its replicas are offline`() {
    let cluster = KafkaCluster(status(at: 1), addresses: Self.everywhere, failed: ["log-2"])
    #expect(cluster.brokers.map(\.id) == [0, 1, 2] && cluster.alive == [0, 1] && cluster.offline.isEmpty)
    #expect(cluster.withoutDownBrokers.brokers.map(\.id) == [0, 1] && cluster.withoutDownBrokers.offline == [2])
    #expect(cluster.withFollowersOffline.withoutDownBrokers.offline == [1, 2])
  }

  @Test func `The leader lists the follower that it sends a consumer to, though gossip takes that one for dead`() {
    let leader = KafkaCluster(status(at: 0), addresses: Self.everywhere, racks: ["log-2": "c"], failed: ["log-2"])
    #expect(leader.nearest(to: "c") == 2)
    #expect(leader.withoutDownBrokers.brokers.map(\.id) == [0, 1, 2])
    let without = KafkaCluster(status(at: 0, absent: ["log-2"]), addresses: Self.everywhere, failed: ["log-2"])
    #expect(without.withoutDownBrokers.brokers.map(\.id) == [0, 1])
  }

  @Test func `Clients wait until each member that can be asked has answered or failed`() {
    let addresses = KafkaAddresses(isLearning: true)
    addresses.expect(nil, connected: [])
    #expect(addresses.isLearning)
    addresses.note(.advertises(Self.advertisement("h:1")), of: "log-1")
    let others = Array(Self.peers.dropFirst())
    addresses.expect(others, connected: others)
    #expect(addresses.isLearning)
    addresses.note(.failed, of: "log-2")
    addresses.expect(others, connected: others)
    #expect(!addresses.isLearning && addresses.silentNodes == ["log-2"])
  }

  @Test(arguments: [true, false])
  func `For a member that refers to gossip, they wait until that has answered or was asked in vain`(answers: Bool) {
    let addresses = KafkaAddresses(isLearning: true)
    addresses.note(.inGossip, of: "log-1")
    addresses.expect([Self.peers[1]], connected: [Self.peers[1]])
    addresses.hear([(Self.peers[0], true, [:])])
    #expect(addresses.isLearning)
    if answers { addresses.hear([(Self.peers[1], true, ["kafka": "h:1"])]) } else { addresses.noteGossipWasAsked() }
    #expect(!addresses.isLearning)
  }

  @Test func `Members whose names end alike have different numbers`() {
    let peers = ["east-1", "west-1"].map { Peer(id: NodeID($0), incarnation: LogIncarnation(high: 0, low: 1)) }
    let members = Raft.Configuration(
      clusterID: "c", members: peers.map { Member(peer: $0, address: "\($0.id.name):1", role: .voter) })
    let cluster = KafkaCluster(
      .make(peers[0], address: "east-1:1", configuration: members, leader: peers[1]),
      addresses: ["west-1": HostPort(host: "west-1", port: 1)])
    #expect(Set(cluster.replicas).count == 2 && cluster.leader == cluster.replicas[1])
  }

  @Test func `All nodes list the same replicas for a factor, and consumers are sent to no other`() {
    let racks = ["log-0": "a", "log-1": "b", "log-2": "c"]
    let leader = KafkaCluster(status(at: 2, leader: 2), addresses: Self.everywhere, racks: racks)
    let follower = KafkaCluster(status(at: 1, leader: 2), addresses: Self.everywhere, failed: ["log-0"])
    for cluster in [leader, follower] {
      #expect([1, 2, 9, nil].map(cluster.replicas(factor:)) == [[2], [2, 0], [2, 0, 1], [0, 1, 2]])
    }
    #expect([1, 2, 3].map { leader.nearest(to: "b", factor: $0) } == [nil, 0, 1])
  }

  @Test func `A consumer is sent to a follower in its rack, if one has the records`() {
    let addresses = Dictionary(uniqueKeysWithValues: Self.peers.map { ($0.id.name, HostPort(host: "h", port: 1)) })
    let racks = ["log-0": "a", "log-1": "b", "log-2": "b"]
    let leader = KafkaCluster(status(at: 0), addresses: addresses, racks: racks)
    #expect(leader.nearest(to: "b") == 1)
    #expect(leader.nearest(to: "a") == nil)
    for rack in ["b", "x", ""] { #expect((0..<3).map { leader.nearest(to: rack, turn: $0) } == [1, 2, 1]) }
    let without = KafkaCluster(status(at: 0, absent: ["log-1"]), addresses: addresses, racks: racks)
    #expect(without.nearest(to: "b") == 2)
    #expect(leader.nearest(to: "b", lagging: ["log-1"]) == 2)
    #expect(leader.nearest(to: "b", lagging: ["log-1", "log-2"]) == nil)
    // Only the leader knows who has what, and a follower sends nobody on.
    #expect(KafkaCluster(status(at: 1), addresses: addresses, racks: racks).nearest(to: "b") == nil)
  }
}
