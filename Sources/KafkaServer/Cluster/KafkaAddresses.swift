package import Basics
import Broker
import LogFormat
import Raft
import ReplicaInterface
import Synchronization

/// Where members listen for Kafka's clients, as they say in gossip.
package final class KafkaAddresses: Sendable {
  /// The tags that say it.
  private static let tag = "kafka"
  private static let rackTag = "rack"

  private struct State {
    var own: HostPort?
    var ownRack: String?
    var others: [String: HostPort] = [:]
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

  /// This node listens there.
  package func listen(at address: HostPort, rack: String?) { state.withLock { ($0.own, $0.ownRack) = (address, rack) } }

  /// The gossip tags that advertise this node's Kafka address and rack.
  package var tags: [String: String] {
    state.withLock { state in
      var tags: [String: String] = [:]
      tags[Self.tag] = state.own?.description
      tags[Self.rackTag] = state.ownRack
      return tags
    }
  }

  /// - Parameter members: the tags of those that are alive, by their names. Of others the last address is kept, for they may be back soon.
  package func update(_ members: [(name: String, tags: [String: String])]) {
    let found = members.compactMap { member in
      member.tags[Self.tag].flatMap { HostPort($0) }.map { (member.name, $0) }
    }
    state.withLock { state in
      state.others.merge(found) { $1 }
      // One member's answer tells of all.
      if members.count > 1 { state.awaitsGossip = false }
      state.failed = Set(state.others.keys).subtracting(members.map(\.name))
      for member in members { state.racks[member.name] = member.tags[Self.rackTag] }
    }
  }

  /// The members as they are told to clients.
  ///
  /// - Parameter outside: for a client that came to the external port.
  func cluster(_ status: NodeStatus, outside: ClientAddressBook?) -> KafkaCluster {
    let own = status.peer.id.name
    // Gossip takes seconds to notice, and knows nothing of a member that joined by an RPC address.
    let unreached =
      status.configuration?.members.map(\.peer).filter { status.reached[$0] == nil && !status.untried.contains($0) }
      .map(\.id.name) ?? []
    return state.withLock { state in
      var (addresses, racks) = (state.others, state.racks)
      (addresses[own], racks[own]) = (state.own, state.ownRack)
      racks.merge(listedRacks()) { advertised, listed in advertised.isEmpty ? listed : advertised }
      return KafkaCluster(
        status, addresses: outside?.members.compactMapValues { HostPort($0) } ?? addresses,
        usualPort: outside == nil ? state.own?.port : nil, racks: racks, failed: state.failed.union(unreached))
    }
  }
}
