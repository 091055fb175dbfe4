import NIOCore
import Raft

/// An outbound link: one lane to one member. Confined to the event loop.
final class PeerLink {
  let peer: Peer
  let lane: PeerLane
  var addresses: PeerAddresses
  var state = PeerLinkState()
  /// The connection of the current attempt, once it is established.
  var connection: PeerConnection?
  var timer: Scheduled<Void>?

  init(peer: Peer, lane: PeerLane, addresses: PeerAddresses) {
    self.peer = peer
    self.lane = lane
    self.addresses = addresses
  }

  /// host:port.
  var address: String { addresses.current }
}

/// The way to a member on one lane: where it stands and what is next. Events of attempts that were given up change
/// nothing.
struct PeerLinkState: Hashable, Sendable {
  enum Phase: Hashable, Sendable {
    /// For the next attempt.
    case waiting
    case connecting
    /// Connected; the hello is not answered yet.
    case greeting
    case ready
    case stopped
  }

  enum Event: Hashable, Sendable {
    /// The back-off is over, or the link is new.
    case timerFired
    case connected(attempt: UInt64)
    /// There is no connection, or none any more.
    case failed(attempt: UInt64)
    case welcomed(attempt: UInt64)
    case refused(HelloRefusal, attempt: UInt64)
    case addressChanged
    /// A certificate of the connection is about to end.
    case expiring(attempt: UInt64)
    case stop
  }

  enum Action: Hashable, Sendable {
    case connect(attempt: UInt64)
    /// Send the hello on the connection that was made.
    case greet
    /// Close the connection that was made: it is of an attempt that was given up.
    case discard
    /// Messages may go this way.
    case use
    /// Sent messages may not have arrived.
    case lost
    /// Close the connection of the attempt that is given up.
    case close
    case retry(after: Duration)
    case cancelRetry
  }

  private(set) var phase = Phase.waiting
  private(set) var attempt: UInt64 = 0
  private var backOff = ReconnectBackOff()

  /// Whether the first attempt has no outcome yet.
  var isUntried: Bool { attempt == 0 || attempt == 1 && (phase == .connecting || phase == .greeting) }

  /// - Parameter random: from 0 to less than 1.
  mutating func step(_ event: Event, random: Double) -> [Action] {
    switch (phase, event) {
    case (.stopped, .connected): return [.discard]
    case (.stopped, _): return []
    case (_, .stop): return stop()
    case (_, .addressChanged): return changeAddress()
    case (.waiting, .timerFired): return [connect()]
    case (.connecting, .connected(attempt)):
      phase = .greeting
      return [.greet]
    case (_, .connected): return [.discard]
    case (.greeting, .welcomed(attempt)):
      phase = .ready
      backOff.reset()
      return [.use]
    case (.greeting, .refused(let refusal, attempt)):
      if refusal.isLasting { backOff.slowDown() }
      return [.close, wait(random)]
    case (.connecting, .failed(attempt)), (.greeting, .failed(attempt)): return [wait(random)]
    case (.ready, .failed(attempt)): return [.lost, wait(random)]
    // It is not `lost`, which a follower takes for the end of its leader. What was sent still arrives, and later messages take
    // the connection that the peer has dialed.
    case (.ready, .expiring(attempt)): return [.close, connect()]
    case (_, .timerFired), (_, .failed), (_, .welcomed), (_, .refused), (_, .expiring): return []
    }
  }

  private mutating func connect() -> Action {
    attempt += 1
    phase = .connecting
    return .connect(attempt: attempt)
  }

  private mutating func wait(_ random: Double) -> Action {
    phase = .waiting
    return .retry(after: backOff.next(random: random))
  }

  private mutating func changeAddress() -> [Action] {
    let ending = ending
    backOff.reset()
    return ending + [connect()]
  }

  private mutating func stop() -> [Action] {
    let ending = ending
    phase = .stopped
    return ending
  }

  /// The actions needed to leave the current phase early.
  private var ending: [Action] {
    switch phase {
    case .waiting: [.cancelRetry]
    case .greeting: [.close]
    case .ready: [.close, .lost]
    case .connecting, .stopped: []
    }
  }
}

/// How long to wait before the next try: twice as long after each failure, at random within the upper half, so that
/// nodes that lost each other do not come back in step.
struct ReconnectBackOff: Hashable, Sendable {
  /// 50 to 100 ms first: a process takes about as long to start again.
  static let firstCeiling = Duration.milliseconds(100)
  /// 500 ms to 1 s in the end: one try in an election timeout.
  static let lastCeiling = Duration.seconds(1)

  private var ceiling = firstCeiling

  /// - Parameter random: from 0 to less than 1.
  mutating func next(random: Double) -> Duration {
    defer { ceiling = min(ceiling * 2, Self.lastCeiling) }
    return ceiling / 2 + ceiling / 2 * random
  }

  mutating func reset() { ceiling = Self.firstCeiling }

  /// Goes on at the slow end.
  mutating func slowDown() { ceiling = Self.lastCeiling }
}

/// Where a member may be reached: at the address that the log has for it, which is the truth until another one is committed, and at the
/// one that it says itself in gossip. Without the second, members that all came back elsewhere would never find each other to commit
/// anything. A node that answers is greeted, so that a wrong address costs one try.
struct PeerAddresses: Hashable, Sendable {
  /// As the log says.
  private(set) var registered: String
  /// As the member says; nil: it is not seen in gossip.
  private(set) var reported: String?
  /// The one that is tried, or that it was reached at.
  private(set) var current: String

  init(registered: String, reported: String? = nil) {
    self.registered = registered
    self.reported = reported
    // It is the newer one.
    current = reported ?? registered
  }

  /// - Returns: whether to go there now, from a connection that works, too: the member has left it.
  mutating func register(_ address: String) -> Bool {
    guard address != registered else { return false }
    registered = address
    guard address != current else { return false }
    current = address
    return true
  }

  /// - Parameter isReached: by a connection that works, and says more than gossip.
  /// - Returns: whether to go there now.
  mutating func report(_ address: String?, isReached: Bool) -> Bool {
    guard address != reported else { return false }
    reported = address
    guard let address, address != current, !isReached else { return false }
    current = address
    return true
  }

  /// The member was not reached.
  mutating func failed() {
    current = current == registered ? reported ?? registered : registered
  }
}
