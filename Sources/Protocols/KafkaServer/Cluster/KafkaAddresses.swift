import Basics
package import Broker
import ConfigFiles
import LogFormat
package import Raft
import ReplicaInterface
import Synchronization

/// Where members listen for Kafka's clients, as each has told this node over gRPC.
///
/// Gossip does not decide that: it needs no certificate, and has only 512 bytes for a member.
package final class KafkaAddresses: Sendable {
  /// The outcome of asking a member.
  package enum Answer: Sendable, Hashable {
    case advertises(KafkaAdvertisement)
    /// Release 0.6.0 tells its addresses only in gossip.
    case inGossip
    /// Gossip counts then too, because that release cannot be asked if the certificates for clients do not suit nodes.
    case failed
  }

  private struct State {
    var own: KafkaAdvertisement?
    var ownTags: [String: String] = [:]
    /// These two are keyed by the members' names.
    var answers: [String: Answer] = [:]
    var gossiped: [String: KafkaAdvertisement] = [:]
    var heard: [Peer: KafkaAdvertisement] = [:]
    var connected: [Peer] = []
    var failed: Set<Peer> = []
    var awaitsAnswers: Bool
    var awaitsGossip: Bool

    var others: [String: KafkaAdvertisement] {
      answers.reduce(into: [:]) { others, entry in
        switch entry.value {
        case .advertises(let advertisement): others[entry.key] = advertisement
        case .inGossip, .failed: others[entry.key] = gossiped[entry.key]
        }
      }
    }

    var lacksGossip: Bool { awaitsGossip && answers.contains { $0.value == .inGossip && gossiped[$0.key] == nil } }

    /// Tags count only while the member, in that very incarnation, is connected, and so can refute those of a stranger.
    mutating func adoptGossip() {
      for peer in connected { gossiped[peer.id.name] = heard[peer] ?? gossiped[peer.id.name] }
    }
  }

  private let state: Mutex<State>
  private let listedRacks: @Sendable () -> [String: String]

  /// - Parameters:
  ///   - isLearning: whether the node is yet to ask for the others' addresses.
  ///   - listedRacks: the racks of members that advertise none, by their names.
  package init(isLearning: Bool = false, listedRacks: @escaping @Sendable () -> [String: String] = { [:] }) {
    state = Mutex(State(awaitsAnswers: isLearning, awaitsGossip: isLearning))
    self.listedRacks = listedRacks
  }

  /// Whether this node is about to learn where a member is. Clients close their connections to a broker that a response omits.
  var isLearning: Bool { state.withLock { $0.awaitsAnswers || $0.lacksGossip } }

  /// It is nil until the listeners are open.
  package var own: KafkaAdvertisement? { state.withLock(\.own) }

  /// The gossip tags by which members of release 0.6.0 learn ``own``: the first of these sets that fits.
  package var tagChoices: [[String: String]] {
    let tags = state.withLock(\.ownTags)
    return [tags, ListenerTags.essential(of: tags)]
  }

  package func listen(at own: KafkaAdvertisement, rpcHost: String) {
    state.withLock { state in
      state.own = own
      state.ownTags = ListenerTags.tags(own, rpcHost: rpcHost)
    }
  }

  /// A member that fails to answer keeps its last addresses, because it may be back soon.
  package func note(_ answer: Answer, of member: String) {
    state.withLock { state in
      if answer != .failed || state.answers[member] == nil { state.answers[member] = answer }
    }
  }

  /// - Parameters:
  ///   - members: those whose answers are worth a wait. It is nil while the members are not known.
  ///   - connected: those that have passed the handshake between nodes.
  package func expect(_ members: [Peer]?, connected: [Peer]) {
    state.withLock { state in
      state.awaitsAnswers = members?.contains { state.answers[$0.id.name] == nil } ?? true
      state.connected = connected
      state.adoptGossip()
    }
  }

  /// Takes in the nodes that gossip lists.
  package func hear(_ nodes: [(peer: Peer, isAlive: Bool, tags: [String: String])]) {
    let alive = nodes.filter(\.isAlive)
    let found = alive.compactMap { node in ListenerTags.advertisement(in: node.tags).map { (node.peer, $0) } }
    state.withLock { state in
      state.heard = Dictionary(found) { first, _ in first }
      state.adoptGossip()
      // One member's answer tells of all.
      if alive.count > 1 { state.awaitsGossip = false }
      state.failed = Set(nodes.filter { !$0.isAlive }.map(\.peer))
    }
  }

  /// The node has asked all whom it knows, and ``hear(_:)`` has had their answers.
  package func noteGossipWasAsked() { state.withLock { $0.awaitsGossip = false } }

  /// The connected members whose addresses are not known although they were asked.
  package var silentNodes: [String] {
    state.withLock { state in
      state.connected.map(\.id.name).filter { state.answers[$0] == .failed && state.gossiped[$0] == nil }
    }
  }

  /// Returns the nodes that have told their listeners, and have none of this name. No node tells `external`.
  func nodes(lacking listener: String) -> Set<String> {
    guard listener != KafkaListener.externalName else { return [] }
    return Set(state.withLock(\.others).filter { $0.value.listeners[listener] == nil }.keys)
  }

  /// Returns the addresses that nodes have told for a listener, by the nodes' names.
  func told(on listener: String, own: String) -> [String: HostPort] {
    advertisements(own: own).compactMapValues { $0.listeners[listener] }
  }

  private func advertisements(own: String) -> [String: KafkaAdvertisement] {
    state.withLock { state in
      var all = state.others
      all[own] = state.own
      return all
    }
  }

  /// The members as they are told to the clients of a listener.
  func cluster(_ status: NodeStatus, on listener: ServedListener) -> KafkaCluster {
    let own = status.peer.id.name
    let failed = state.withLock(\.failed)
    // Gossip takes seconds to notice, and knows nothing of a member that joined by an RPC address.
    let down = status.configuration?.members.map(\.peer).filter {
      failed.contains($0) || status.reached[$0] == nil && !status.untried.contains($0)
    }
    let lacking = nodes(lacking: listener.name)
    let listed = listener.addressBook?.contents.members.filter { !lacking.contains($0.key) }
    let told = told(on: listener.name, own: own)
    let addresses =
      listed?.compactMapValues { HostPort($0) } ?? Self.completing(told, status, without: lacking.union(silentNodes))
    let racks = advertisements(own: own).compactMapValues(\.rack)
      .merging(listedRacks()) { advertised, listed in advertised.isEmpty ? listed : advertised }
    let cluster = KafkaCluster(status, addresses: addresses, racks: racks, failed: Set(down?.map(\.id.name) ?? []))
    return listener.sharedAddress.map(cluster.asOneBroker) ?? cluster
  }

  /// Adds the members that this node has not heard since its start, because librdkafka must be told of brokers that are down.
  /// It does so only where their addresses follow from the log: all have hosts of their own, and the others advertise one port there.
  private static func completing(
    _ told: [String: HostPort], _ status: NodeStatus, without omitted: Set<String>
  ) -> [String: HostPort] {
    guard let port = told[status.peer.id.name]?.port, let members = status.configuration?.members else { return told }
    var usual: [String: HostPort] = [:]
    for member in members {
      usual[member.peer.id.name] = HostPort(member.address).map { HostPort(host: $0.host, port: port) }
    }
    let isUsual = Set(usual.values).count == members.count && usual.allSatisfy { told[$0.key] ?? $0.value == $0.value }
    return isUsual ? usual.filter { !omitted.contains($0.key) } : told
  }
}
