import Basics
import Broker
import KafkaProtocol
import LogFormat
import PlantedFaults
import Raft
import ReplicaInterface
import ReplicatedState

/// The members as Kafka's clients are told of them.
struct KafkaCluster: Hashable, Sendable {
  /// The number of ``asOneBroker(at:)``. The operator's first pod has it too, so that it stays when a log of one pod grows.
  private static let onlyBroker: Int32 = 0

  /// In Kafka's form.
  var id: String?
  /// The members with an address, including those that are down.
  var brokers: [MetadataRequest.Broker] = []
  /// Members that are not known to be down.
  private(set) var alive: [Int32] = []
  /// Members that the client must not read from.
  private(set) var offline: [Int32] = []
  /// All members.
  private(set) var replicas: [Int32] = []
  /// Where this node leads: the names of those that it replicates to.
  private var followers: [Int32: String] = [:]
  /// The members that never lead.
  private var learners: [Int32] = []
  /// Where this node leads: the number of learners that each follower feeds.
  private(set) var fedCopies: [Int32: Int] = [:]
  /// nil: nobody leads, or nobody knows where.
  var leader: Int32?
  /// The newest that this node knows of, which may have no leader yet.
  let term: Int32
  /// -1 without a leader. librdkafka 2.4 to 2.6 take the first leader that they are told for an epoch, even "none", and ignore any other.
  var leaderEpoch: Int32 { leader == nil && !PlantedNodeFault.epochWithoutLeader.isPlanted ? -1 : term }
  private let ownNodeLeads: Bool

  /// - Parameters:
  ///   - addresses: where members listen for Kafka's clients, by their names. A member without one is not a broker.
  ///   - failed: members that gossip takes for dead, or that this node cannot connect to.
  init(_ status: NodeStatus, addresses: [String: HostPort], racks: [String: String] = [:], failed: Set<String> = []) {
    id = status.clusterID.map(ClusterID.forKafka)
    // Clients ignore what comes from an epoch before one that they know, so a term beyond 32 bits must not wrap.
    term = Int32(clamping: status.raft.role.term.rawValue)
    let own = status.peer.id.name
    ownNodeLeads = status.leader?.peer == status.peer
    for name in status.configuration?.members.map(\.peer.id.name) ?? [own] {
      // `east-1` and `west-1` cannot both have 1.
      let number = replicas.contains(Self.number(of: name)) ? Self.hashedNumber(of: name) : Self.number(of: name)
      replicas.append(number)
      let follower = status.raft.followers.first { $0.peer.id.name == name }
      if status.configuration?[NodeID(name)]?.role == .learner { learners.append(number) }
      if case let fed = status.raft.followers.count(where: { $0.source?.id.name == name }), fed > 0 {
        fedCopies[number] = fed
      }
      let leads = name == status.leader?.peer.id.name
      if leads || name == own || follower?.isActive == true || !failed.contains(name) { alive.append(number) }
      guard let address = addresses[name] else { continue }
      brokers.append(.init(id: number, host: address.host, port: Int32(address.port), rack: racks[name]))
      if leads { leader = number }
      if let follower, follower.isActive, follower.isReplicating, !follower.refusesEntries { followers[number] = name }
    }
  }

  /// Returns the cluster as clients see it that reach all members at one address: a single broker, which is the leader.
  /// librdkafka takes several brokers with one address for one, and then waits forever for the leader.
  func asOneBroker(at address: HostPort) -> KafkaCluster {
    var cluster = self
    cluster.brokers = [.init(id: Self.onlyBroker, host: address.host, port: Int32(address.port), rack: nil)]
    cluster.alive = [Self.onlyBroker]
    cluster.replicas = [Self.onlyBroker]
    cluster.followers = [:]
    cluster.learners = []
    // A former leader is about to close the connection. If it named the new epoch first, librdkafka 2.16 would ask
    // where the old one ended while it bootstraps again, which can deadlock its threads.
    cluster.leader = ownNodeLeads ? Self.onlyBroker : nil
    return cluster
  }

  /// The cluster as Kafka lists it. Tools ask every listed broker, and Sarama keeps a coordinator for as long as it is listed.
  var withoutDownBrokers: KafkaCluster {
    var cluster = self
    cluster.brokers = brokers.filter { alive.contains($0.id) }
    cluster.offline = replicas.filter { offline.contains($0) || !alive.contains($0) }
    return cluster
  }

  var withFollowersOffline: KafkaCluster {
    var cluster = self
    cluster.offline = replicas.filter { $0 != leader }
    return cluster
  }

  /// The members that are listed for a topic, though all have its records. They follow from the leader alone, so that all nodes agree.
  ///
  /// - Parameter factor: the topic's replication factor; nil: it has none.
  func replicas(factor: Int?) -> [Int32] {
    guard let factor else { return replicas }
    let voters = replicas.filter { $0 == leader } + replicas.filter { $0 != leader && !learners.contains($0) }
    return Array((voters + learners.filter { $0 != leader }).prefix(factor))
  }

  /// The same for consumers. A topic that lists all voters lists the learners too, or Java would not read from them.
  func readableReplicas(factor: Int?) -> [Int32] {
    guard let factor, !learners.isEmpty, factor >= max(2, replicas.count - learners.count) else {
      return replicas(factor: factor)
    }
    return replicas(factor: replicas.count)
  }

  /// The follower that a consumer is to read from (KIP-392), in its own rack if a member is there; nil: the member that it asked.
  ///
  /// - Parameters:
  ///   - turn: spreads consumers over followers that are equally near.
  ///   - factor: the smallest of the consumer's topics. Java does not read from a broker that is not listed as a replica.
  ///   - lagging: see ``FollowerLag``.
  func nearest(to rack: String, turn: Int = 0, factor: Int? = nil, lagging: Set<String> = []) -> Int32? {
    let listed = readableFollowers(factor: factor, lagging: lagging)
    let readers = brokers.filter { listed.contains($0.id) || $0.id == leader }
    let near = readers.filter { $0.rack == rack }
    let chosen = (near.isEmpty ? readers : near).filter { $0.id != leader }
    return chosen.isEmpty ? nil : chosen[turn % chosen.count].id
  }

  /// The followers that a consumer may be sent to. The parameters are those of ``nearest(to:turn:factor:lagging:)``.
  func readableFollowers(factor: Int?, lagging: Set<String>) -> [Int32] {
    readableReplicas(factor: factor).filter { followers[$0].map { !lagging.contains($0) } ?? false }
  }

  /// The number by which clients know a member. It follows from the name alone, so that it stays for as long as the member: `log-2` has 2,
  /// and a name without a number gets a large one.
  static func number(of name: String) -> Int32 {
    let digits = name.reversed().prefix { ("0"..."9").contains($0) }
    if (1...6).contains(digits.count), name.dropLast(digits.count).last == "-",
      let number = Int32(String(digits.reversed()))
    {
      return number
    }
    return hashedNumber(of: name)
  }

  /// FNV-1a, in the upper half of what a positive number can be.
  private static func hashedNumber(of name: String) -> Int32 {
    let hash = name.utf8.reduce(UInt32(2_166_136_261)) { ($0 ^ UInt32($1)) &* 16_777_619 }
    return Int32(1 << 30 | hash & ((1 << 30) - 1))
  }
}
