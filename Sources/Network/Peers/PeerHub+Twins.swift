import Basics
import Logging
import NIOCore
package import Raft
import ReplicaInterface

/// Nodes that were started from copies of one directory.
extension PeerHub {
  /// As ``TwinSearch`` says.
  func lookForTwin() {
    if let twinLink { step(twinLink, .stop) }
    twinLink = nil
    guard let address = twins.address else { return }
    let link = PeerLink(peer: identity.peer, lane: .control, addresses: PeerAddresses(registered: address))
    twinLink = link
    step(link, .timerFired)
  }

  func judgeTwin(_ refusal: HelloRefusal, by peer: Peer?, _ link: PeerLink) {
    switch twins.judge(refusal, by: peer, own: identity) {
    case .nobody: return step(link, .refused(refusal, attempt: link.state.attempt))
    case .oneself: break
    case .twin:
      onTwin?(CopiedDirectory(peer: identity.peer, address: link.address))
      onTwin = nil
    }
    step(link, .stop)
    twinLink = nil
  }

  /// Where this node talks to the sender of a hello already, when that is another address than the one where the sender is. Of two
  /// nodes that are one member, it goes on with the first: the second reaches nobody, and so decides nothing.
  func elsewhere(_ hello: Hello, on connection: PeerConnection) -> String? {
    guard let link = remotes[hello.sender]?.links.first(where: { $0.lane == .control && $0.state.phase == .ready }),
      !hello.address.isEmpty, hello.address != link.address
    else { return nil }
    // One node by two names.
    let isSameHost = link.connection?.channel?.remoteAddress?.ipAddress == connection.channel?.remoteAddress?.ipAddress
    let isSamePort = HostPort(link.address)?.port == HostPort(hello.address)?.port
    return isSameHost && isSamePort ? nil : link.address
  }

  func logTwins(_ hello: Hello, _ other: String) {
    guard let leftOut = twinReports.admit(at: eventLoop.now) else { return }
    var metadata: Logger.Metadata = [
      "member": "\(hello.sender)", "at": "\(other)", "refused": "\(hello.address)",
      "what_to_do":
        "stop the node that runs from a copy of the other's directory; a node that moved is accepted in a moment",
    ]
    if leftOut > 0 { metadata["left_out"] = "\(leftOut)" }
    logger.warning("one member is at two addresses: the second is refused", metadata: metadata)
  }
}

/// Whether this node's data directory is a copy of one that another node runs from. Two such nodes are one member, which would vote
/// twice.
///
/// A node that is not where its log has it looks there, as long as the log has it there: one that only moved finds nobody, and another
/// answers with this very name and incarnation. A node that is reached by its former address too meets itself.
struct TwinSearch: Hashable, Sendable {
  enum Finding: Hashable, Sendable {
    /// Nobody who matters: look again in a while.
    case nobody
    case oneself
    /// The other is there, and was first: this node has to go.
    case twin
  }

  private(set) var address: String?
  /// This node was greeted by itself.
  private var hasMetItself = false

  /// Where to look from now on; nil: nowhere.
  ///
  /// - Returns: whether that is another address than before.
  mutating func update(members: [Member], own: PeerIdentity) -> Bool {
    let registered = members.first { $0.peer == own.peer }?.address
    let wanted = own.address.isEmpty || registered == own.address ? nil : registered
    guard wanted != address else { return false }
    self = TwinSearch()
    address = wanted
    return true
  }

  /// A hello was heard.
  ///
  /// - Returns: whether it was this node's own.
  mutating func heard(_ hello: Hello, own: PeerIdentity) -> Bool {
    guard hello.sender == own.peer, hello.address == own.address else { return false }
    hasMetItself = true
    return true
  }

  /// Who is there refused this node's hello.
  func judge(_ refusal: HelloRefusal, by peer: Peer?, own: PeerIdentity) -> Finding {
    guard refusal == .sameName, peer == own.peer else { return .nobody }
    return hasMetItself ? .oneself : .twin
  }
}

/// Another node runs from a copy of this one's directory.
package struct CopiedDirectory: Error, Equatable, CustomStringConvertible {
  package var peer: Peer
  /// Where the other is.
  package var address: String

  package var description: String {
    "the data directory is a copy of the one that the node \(peer.id) at \(address) runs from, and both would vote as one member: "
      + "stop one of the two; to join as a new node, this one needs an empty directory and its own name"
  }
}
