/// Whom a packet or a stream is for.
package struct GossipDestination: Hashable, Sendable {
  package var address: GossipAddress
  /// nil: whoever is there.
  package var name: MemberName?
  /// Whether it is known to check a checksum before a packet: memberlist's protocol 5.
  package var takesChecksums: Bool

  package init(address: GossipAddress, name: MemberName? = nil, takesChecksums: Bool = false) {
    self.address = address
    self.name = name
    self.takesChecksums = takesChecksums
  }
}

/// An action that the shell performs for the core, in order. Only ``GossipAction/exchange(_:_:with:)`` and
/// ``GossipAction/pingOverStream(_:to:within:)`` are answered. Anything that is sent may be lost.
package enum GossipAction: Hashable, Sendable {
  /// In one packet: alone, or as a compound.
  case send([MemberlistMessage], to: GossipDestination)
  /// Tell it our state over a stream, and take its own.
  case exchange(PushPull, ExchangeID, with: GossipDestination)
  /// Answer a stream on which a state was offered, and close it.
  case answerExchange(PushPull, StreamID)
  case pingOverStream(Ping, to: GossipDestination, within: Duration)
  /// Answer a stream on which was pinged, and close it.
  case acknowledge(Ack, StreamID)
  /// Answer a stream on which a state was offered with the reason why it is not taken, and close it.
  case refuseExchange(String, StreamID)
  /// Close a stream without an answer.
  case close(StreamID)

  case member(MemberEvent)
  /// Another node at another address claims a name that is taken; it is not listened to.
  case conflict(MemberName, existing: GossipAddress, other: GossipAddress)
  /// A member is not taken in, for there are as many as may be.
  case tooManyMembers(MemberName, maximum: Int)
  /// ``GossipSettings/objection`` speaks against the cluster there: it has heard nothing of this node.
  case keptApart(String, from: GossipAddress)
  /// All seeds of a join have answered or failed; those that this node keeps apart from are none.
  case joined(contacted: Int, of: Int)
  /// This node has left, and stayed for as long as it takes to spread: stop.
  case left
  /// A query that is meant for this node, its own among them: ``GossipEvent/answer(_:payload:)`` may follow.
  case query(Query)
  /// An answer to one of this node's own queries, or an acknowledgement.
  case queryAnswered(QueryResponse)
  case userEvent(UserEvent)
  /// A caller of the shell asked for what cannot be done.
  case refused(GossipRefusal)
}

/// A change of what this node knows of a member.
package struct MemberEvent: Hashable, Sendable {
  package enum Kind: String, Hashable, Sendable {
    /// New, or back again.
    case joined
    /// By its own will, or because someone declared so of a failed one.
    case left
    case failed
    /// Other tags.
    case updated
    /// Forgotten.
    case reaped
  }

  package var kind: Kind
  package var member: MemberView

  package init(kind: Kind, member: MemberView) {
    self.kind = kind
    self.member = member
  }
}

/// Why nothing was done.
package enum GossipRefusal: Error, Hashable, Sendable {
  case metaTooLong(bytes: Int, maximum: Int)
  case userEventTooLong(bytes: Int, maximum: Int)
  case queryTooLong(bytes: Int, maximum: Int)
  case answerTooLong(bytes: Int, maximum: Int)
  case tooManyQueries(maximum: Int)
  case unknownMember(MemberName)
  /// Join, update, or leave of a node that is leaving.
  case leaving
}

extension GossipRefusal: CustomStringConvertible {
  package var description: String {
    switch self {
    case .metaTooLong(let bytes, let maximum): "the node's tags have \(bytes) bytes, but the limit is \(maximum)"
    case .userEventTooLong(let bytes, let maximum): "the user event has \(bytes) bytes, but the limit is \(maximum)"
    case .queryTooLong(let bytes, let maximum): "the query has \(bytes) bytes, but the limit is \(maximum)"
    case .answerTooLong(let bytes, let maximum):
      "the answer to a query has \(bytes) bytes, but the limit is \(maximum)"
    case .tooManyQueries(let maximum): "\(maximum) queries are already waiting for answers"
    case .unknownMember(let name): "there is no member \(name)"
    case .leaving: "this node is leaving"
    }
  }
}

/// Messages that are put together until they fill a UDP packet.
struct Packet: Sendable {
  private(set) var messages: [MemberlistMessage] = []
  private(set) var available: Int

  /// A compound message counts its parts in a byte.
  private static let maximumMessages = 255
  /// The size of each part's length field in a compound message.
  private static let bytesOfLength = 2

  init(available: Int) {
    self.available = available
  }

  /// Whether there was space.
  mutating func add(_ message: MemberlistMessage, bytes: Int) -> Bool {
    guard bytes + Self.bytesOfLength <= available, messages.count < Self.maximumMessages else { return false }
    messages.append(message)
    available -= bytes + Self.bytesOfLength
    return true
  }

  /// Adds a message that must be sent, without checking that it fits.
  mutating func start(with message: MemberlistMessage, bytes: Int) {
    messages.append(message)
    available -= bytes + Self.bytesOfLength
  }
}
