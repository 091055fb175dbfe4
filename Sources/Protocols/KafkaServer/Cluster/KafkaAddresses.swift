package import Basics
import Broker
import ConfigFiles
import LogFormat
import Raft
import ReplicaInterface
import Synchronization

/// Where members listen for Kafka's clients, as they say in gossip.
package final class KafkaAddresses: Sendable {
  private static let rackTag = "rack"

  private struct State {
    /// These are keyed by the listeners' names.
    var own: [String: HostPort] = [:]
    var ownTags: [String: String] = [:]
    var ownRack: String?
    /// The same for each member that has told its listeners, by the member's name.
    var others: [String: [String: HostPort]] = [:]
    var racks: [String: String] = [:]
    var failed: Set<String> = []
    var awaitsGossip: Bool
  }

  private let state: Mutex<State>
  private let listedRacks: @Sendable () -> [String: String]

  /// - Parameters:
  ///   - awaitsGossip: whether the node is yet to ask for the others' addresses.
  ///   - listedRacks: the racks of members that advertise none, by their names.
  package init(awaitsGossip: Bool = false, listedRacks: @escaping @Sendable () -> [String: String] = { [:] }) {
    state = Mutex(State(awaitsGossip: awaitsGossip))
    self.listedRacks = listedRacks
  }

  /// Whether the node has just started, and could only guess where the others are. Clients close their connections to a broker that
  /// a response omits or moves.
  var awaitsGossip: Bool { state.withLock(\.awaitsGossip) }

  /// The node has asked all whom it knows, and ``update(_:)`` has had their answers.
  package func noteGossipWasAsked() { state.withLock { $0.awaitsGossip = false } }

  /// - Parameter addresses: are where this node's listeners are reached, by their names.
  package func listen(at addresses: [String: HostPort], rpcHost: String, rack: String?) {
    state.withLock { state in
      state.own = addresses
      state.ownRack = rack
      state.ownTags = ListenerTags.tags(addresses, rpcHost: rpcHost)
      state.ownTags[Self.rackTag] = rack
    }
  }

  /// The gossip tags that advertise this node's listeners and rack.
  package var tags: [String: String] { state.withLock(\.ownTags) }

  /// Returns those of ``tags`` that are kept if not all fit: a further listener must not cost the first one its address.
  package static func essential(of tags: [String: String]) -> [String: String] {
    tags.filter { [rackTag, ListenerTags.defaultKey].contains($0.key) }
  }

  /// - Parameter members: the tags of those that are alive, by their names. Of others the last address is kept, for they may be back soon.
  package func update(_ members: [(name: String, tags: [String: String])]) {
    let found = members.compactMap { member in
      ListenerTags.addresses(in: member.tags).map { (member.name, $0) }
    }
    state.withLock { state in
      state.others.merge(found) { $1 }
      // One member's answer tells of all.
      if members.count > 1 { state.awaitsGossip = false }
      state.failed = Set(state.others.keys).subtracting(members.map(\.name))
      for member in members { state.racks[member.name] = member.tags[Self.rackTag] }
    }
  }

  /// Returns the nodes that have told their listeners, and have none of this name. Earlier releases do not tell `external`.
  func nodes(lacking listener: String) -> Set<String> {
    guard listener != KafkaListener.externalName else { return [] }
    return state.withLock { Set($0.others.filter { $0.value[listener] == nil }.keys) }
  }

  /// Returns the addresses that nodes have told for a listener, by the nodes' names.
  func told(on listener: String, own: String) -> [String: HostPort] {
    state.withLock { state in
      var told = state.others.compactMapValues { $0[listener] }
      told[own] = state.own[listener]
      return told
    }
  }

  /// The members as they are told to the clients of a listener.
  func cluster(_ status: NodeStatus, on listener: ServedListener) -> KafkaCluster {
    let own = status.peer.id.name
    // Gossip takes seconds to notice, and knows nothing of a member that joined by an RPC address.
    let unreached =
      status.configuration?.members.map(\.peer).filter { status.reached[$0] == nil && !status.untried.contains($0) }
      .map(\.id.name) ?? []
    let lacking = nodes(lacking: listener.name)
    let listed = listener.addressBook?.contents.members.filter { !lacking.contains($0.key) }
    let told = told(on: listener.name, own: own)
    // A listener with an address of its own may be for clients that must not be told a member's gRPC host.
    let mayGuess = listener.name == KafkaListener.defaultName || listener.settings.addresses == .own(nil)
    let cluster = state.withLock { state in
      var racks = state.racks
      racks[own] = state.ownRack
      racks.merge(listedRacks()) { advertised, listed in advertised.isEmpty ? listed : advertised }
      return KafkaCluster(
        status, addresses: listed?.compactMapValues { HostPort($0) } ?? told,
        usualPort: mayGuess ? told[own]?.port : nil, lacking: lacking,
        racks: racks, failed: state.failed.union(unreached))
    }
    return listener.sharedAddress.map(cluster.asOneBroker) ?? cluster
  }
}
