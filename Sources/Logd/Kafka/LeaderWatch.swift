import NIOCore

/// Whether a node can tell Kafka's clients where the leader is.
///
/// Clients ask the broker that they are connected to, for as long as it answers. A node that is cut off from the others would keep them with
/// "no leader" while the cluster has one. Kafka's protocol has no "ask another broker" but a closed connection.
enum LeaderContact: Hashable {
  case led
  /// An election may be about to end.
  case electing
  /// No quorum is within reach, or the node is in no cluster yet.
  case lost

  /// - Parameter leaderless: for how long no leader has been known; nil: one is.
  init(leaderless: TimeAmount?, knowsMembers: Bool, electionTimeout: TimeAmount) {
    switch leaderless {
    case _ where !knowsMembers: self = .lost
    case nil: self = .led
    case let time?: self = time < electionTimeout ? .electing : .lost
    }
  }
}

/// Holds requests during an election, and notices when the node has lost its leader. It runs on the replica's event loop.
final class LeaderWatch {
  /// Clients leave at most a quarter of a timeout late.
  private static let checksPerTimeout: Int64 = 4

  private let replica: Replica
  private let electionTimeout: TimeAmount
  /// At most one for each connection, which begins no other request meanwhile.
  private var held: [ObjectIdentifier: () -> Void] = [:]
  private var awaitsLeader = false
  /// The start of the last time without a leader that ``check()`` has reported.
  private var reported: NIODeadline?

  init(_ replica: Replica, electionTimeout: TimeAmount) {
    self.replica = replica
    self.electionTimeout = electionTimeout
  }

  var checkInterval: TimeAmount { .nanoseconds(electionTimeout.nanoseconds / Self.checksPerTimeout) }

  var contact: LeaderContact {
    LeaderContact(
      leaderless: replica.state.cluster.leaderlessSince.map { NIODeadline.now() - $0 },
      knowsMembers: replica.state.cluster.members != nil, electionTimeout: electionTimeout)
  }

  /// Runs `next` when the election is over, one way or the other, unless the client has left.
  func hold(_ call: KafkaCall, then next: @escaping () -> Void) {
    let key = ObjectIdentifier(call)
    held[key] = next
    call.onEnd = { self.held[key] = nil }
    guard !awaitsLeader else { return }
    awaitsLeader = true
    replica.whenLed {
      self.awaitsLeader = false
      self.release()
    }
  }

  /// Call it every ``checkInterval``.
  ///
  /// - Returns: true once each time that the leader is lost.
  func check() -> Bool {
    guard contact == .lost else { return false }
    release()
    let since = replica.state.cluster.leaderlessSince
    defer { reported = since }
    return since != reported
  }

  private func release() {
    let released = held.values
    held = [:]
    for next in released { next() }
  }
}
