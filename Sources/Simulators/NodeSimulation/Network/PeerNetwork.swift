import LogFormat
import NIOCore
import PlantedFaults
import Raft
import ReplicaInterface
import ReplicatedState

/// The connections between nodes. Messages keep their order on a connection; what is lost on one ends in its reset.
final class PeerNetwork {
  /// One direction between two hosts.
  private struct Link {
    /// Faults that block it.
    var blocks = 0
    var hasLostMessages = false
    /// Raft's connection drops its packets, while other connections between the hosts work.
    var isSilent = false
    var lastArrival = NIODeadline.uptimeNanoseconds(0)
    /// Counts resets, which drop what is in flight.
    var connection = 0
  }

  /// Returns the time that a message waits in a full link, while others may pass it.
  var queueDelay: ((Message, _ sender: Int, _ receiver: Int) -> TimeAmount)?
  private let scheduler: Scheduler
  private let recorder: Recorder
  private var links: [[Link]]
  private var endpoints: [Endpoint?]
  var delayMicroseconds: ClosedRange<Int>
  /// Both ends of the connections for forwarded calls and of tunnels. Some may have closed.
  var forwardingConnections: [(near: SimulatedChannel, far: SimulatedChannel)] = []

  init(hosts: Int, delayMicroseconds: ClosedRange<Int>, _ scheduler: Scheduler, _ recorder: Recorder) {
    links = Array(repeating: Array(repeating: Link(), count: hosts), count: hosts)
    endpoints = Array(repeating: nil, count: hosts)
    self.delayMicroseconds = delayMicroseconds
    self.scheduler = scheduler
    self.recorder = recorder
  }

  func attach(_ process: SimulatedProcess, as peer: Peer, at host: Int, events: any PeerEvents) -> any PeerTransport {
    let endpoint = Endpoint(self, host: host, process: process, peer: peer, events: events)
    endpoints[host] = endpoint
    return endpoint
  }

  /// Detaches a host's process from the network. Messages that it has sent may still arrive.
  ///
  /// - Parameter delay: until the others notice.
  func detach(_ host: Int, noticedAfter delay: TimeAmount) {
    guard let gone = endpoints[host].take() else { return }
    for case let other? in endpoints { other.tellOfReset(by: gone.identity.peer, at: scheduler.now + delay) }
  }

  func block(from sender: Int, to receiver: Int) { links[sender][receiver].blocks += 1 }

  func unblock(from sender: Int, to receiver: Int) {
    links[sender][receiver].blocks -= 1
    if links[sender][receiver].blocks == 0, links[sender][receiver].hasLostMessages { reset(sender, receiver) }
  }

  /// Drops Raft's messages until the kernel gives their connection up.
  func silence(from sender: Int, to receiver: Int, for userTimeout: TimeAmount) {
    links[sender][receiver].isSilent = true
    scheduler.schedule(in: userTimeout) { [self] in if links[sender][receiver].isSilent { reset(sender, receiver) } }
  }

  var hasSilentConnection: Bool {
    links.joined().contains(where: \.isSilent)
      || forwardingConnections.contains { $0.near.isActive && $0.near.silentSince != nil }
  }

  /// Whether a call from one host to the other gets its answer.
  func isOpen(_ one: Int, _ other: Int) -> Bool { links[one][other].blocks == 0 && links[other][one].blocks == 0 }

  func reset(_ one: Int, _ other: Int) {
    for (sender, receiver) in [(one, other), (other, one)] {
      links[sender][receiver].connection += 1
      links[sender][receiver].isSilent = false
      links[sender][receiver].hasLostMessages = false
      guard let peer = endpoints[receiver]?.identity.peer else { continue }
      endpoints[sender]?.tellOfReset(by: peer, at: scheduler.now + scheduler.duration(microseconds: delayMicroseconds))
    }
  }

  private func endpoint(of peer: Peer) -> Endpoint? {
    for case let endpoint? in endpoints where endpoint.identity.peer == peer { return endpoint }
    return nil
  }

  private func transmit(_ message: Message, from sender: Endpoint, to peer: Peer) {
    guard !sender.process.isDead, let receiver = endpoint(of: peer) else { return }
    let (from, to) = (sender.host, receiver.host)
    guard !links[from][to].isSilent else { return }
    guard links[from][to].blocks == 0 else { return links[from][to].hasLostMessages = true }
    let arrival = max(links[from][to].lastArrival, scheduler.now + scheduler.duration(microseconds: delayMicroseconds))
    links[from][to].lastArrival = arrival
    let connection = links[from][to].connection
    // Each heartbeat repeats the preface, so that it meets the receiver's log in every state.
    let preface = if case .heartbeat = message { sender.preface } else { [Message]() }
    receiver.process.loop.runOnLoop(at: arrival + (queueDelay?(message, from, to) ?? .zero)) { [self] in
      guard !receiver.process.isDead, links[from][to].connection == connection else { return }
      recorder.mix(message.term.rawValue)
      for part in preface { receiver.events?.received(part, from: sender.identity.peer) }
      receiver.events?.received(message.plantingFaults, from: sender.identity.peer)
    }
  }

  private final class Endpoint: PeerTransport {
    private unowned let network: PeerNetwork
    let host: Int
    let process: SimulatedProcess
    weak var events: (any PeerEvents)?
    var identity: PeerIdentity
    private(set) var preface: [Message] = []
    private var members: [Member] = []
    private var unflushed: [(message: Message, receiver: Peer)] = []

    init(_ network: PeerNetwork, host: Int, process: SimulatedProcess, peer: Peer, events: any PeerEvents) {
      self.network = network
      self.host = host
      self.process = process
      self.events = events
      identity = PeerIdentity(peer: peer, clusterID: nil, address: "")
    }

    var partnersClusterID: String? {
      for case let other? in network.endpoints where other !== self && network.isOpen(host, other.host) {
        if let id = other.identity.clusterID { return id }
      }
      return nil
    }

    var reached: [Peer: String] {
      var reached: [Peer: String] = [:]
      for member in members where member.peer != identity.peer {
        guard let other = network.endpoint(of: member.peer), network.isOpen(host, other.host) else { continue }
        reached[member.peer] = member.address
      }
      return reached
    }

    var untried: Set<Peer> { [] }

    func send(_ message: Message, to peer: Peer) { unflushed.append((message, peer)) }

    func setPreface(_ messages: [Message]) { preface = messages }

    func flush() {
      for (message, receiver) in unflushed { network.transmit(message, from: self, to: receiver) }
      unflushed.removeAll(keepingCapacity: true)
    }

    func setMembers(_ members: [Member]) { self.members = members }

    /// Hosts keep their addresses here.
    func setReported(_ addresses: [Peer: String]) {}

    func tellOfReset(by peer: Peer, at time: NIODeadline) {
      process.loop.runOnLoop(at: time) { if !self.process.isDead { self.events?.disconnected(peer) } }
    }
  }
}

extension Message {
  fileprivate var plantingFaults: Message {
    guard case .snapshot(var install) = self, PlantedNodeFault.startWithoutState.isPlanted else { return self }
    install.snapshot.state = DerivedState().encodedForReplica()
    return .snapshot(install)
  }
}
