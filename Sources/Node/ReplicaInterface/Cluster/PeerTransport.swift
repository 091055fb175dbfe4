package import Raft

/// The way to the other nodes: messages may be lost, and are when there is no connection or too much waits for one. Confined to the
/// event loop of the replica.
package protocol PeerTransport: AnyObject {
  /// How this node introduces itself. Its cluster is set, once it is known, before members are.
  var identity: PeerIdentity { get set }

  /// The cluster of those who are connected; nil: nobody is.
  var partnersClusterID: String? { get }

  /// Where members were dialed and answered.
  var reached: [Peer: String] { get }

  /// The members that are being dialed for the first time, and may well be up.
  var untried: Set<Peer> { get }

  /// Sends with the next ``flush()``.
  func send(_ message: Message, to peer: Peer)

  /// Sets the messages that each connection carries once, before the next message that is sent on it.
  func setPreface(_ messages: [Message])

  /// Hands to the sockets what was sent since the last one: once for each turn of the event loop.
  func flush()

  /// Whom to be connected to from now on; this node itself is ignored. An address that changed is connected to anew.
  func setMembers(_ members: [Member])

  /// Where nodes say themselves that they are. Members are looked for there too.
  func setReported(_ addresses: [Peer: String])
}

/// A receiver of events from other nodes. Called on the event loop of the replica.
package protocol PeerEvents: AnyObject {
  func received(_ message: Message, from peer: Peer)
  /// Messages sent to the peer may not have arrived.
  func disconnected(_ peer: Peer)
  /// Entries for the peer still wait in the socket. This repeats for as long as they do.
  func transmitting(to peer: Peer)
}

/// How this node introduces itself.
package struct PeerIdentity: Sendable {
  package var peer: Peer
  /// nil: it is in no cluster yet, and takes the first that names it.
  package var clusterID: String?
  /// host:port where others reach it.
  package var address: String

  package init(peer: Peer, clusterID: String?, address: String) {
    self.peer = peer
    self.clusterID = clusterID
    self.address = address
  }
}
