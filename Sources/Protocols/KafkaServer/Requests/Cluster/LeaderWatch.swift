import Broker
import LogFormat
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState

/// Whether a node can tell Kafka's clients where the leader is.
///
/// Java and librdkafka ask the broker that they are connected to, for as long as it answers. A node that is cut off from the others would keep
/// them with "no leader" while the cluster has one. Kafka's protocol has no "ask another broker" but a closed connection.
enum LeaderContact: Hashable {
  case led
  /// An election may be about to end.
  case electing
  /// No quorum is within reach, or the node is in no cluster yet.
  case lost

  /// - Parameters:
  ///   - leaderless: for how long no leader has been known; nil: one is.
  ///   - unconfirmed: for how long no quorum has confirmed a read. A node that hears the leader and is not heard notices only this.
  init(leaderless: TimeAmount?, unconfirmed: TimeAmount, knowsMembers: Bool, electionTimeout: TimeAmount) {
    switch leaderless {
    case _ where !knowsMembers: self = .lost
    // An election begins within two timeouts, so the other side of a partition has a leader by now.
    case _ where unconfirmed >= electionTimeout * 2: self = .lost
    case nil: self = .led
    case let time?: self = time < electionTimeout ? .electing : .lost
    }
  }
}

/// Holds requests during an election, and notices when the node has lost its leader. It runs on the node's event loop.
final class LeaderWatch {
  /// Clients leave at most a quarter of a timeout late.
  private static let checksPerTimeout: Int64 = 4

  private let broker: Broker
  private let electionTimeout: TimeAmount
  /// At most one for each connection, which begins no other request meanwhile.
  private var held: [Int: () -> Void] = [:]
  /// Numbers the requests that are held, so that they go on in the order in which they came.
  private var lastHeld = 0
  private var awaitsLeader = false
  /// At the last ``check(hasClients:)``.
  private var wasLost = false
  /// The last check at which the leader was not lost.
  private var lastContact = NIODeadline.distantPast
  private var metadataDelay = MetadataDelay()
  private(set) var followerLag = FollowerLag()
  private let moves: ConsumerMoves
  /// The last entry at the last check, and whether that of the check before was still uncommitted then.
  private var replication = (last: LogIndex(0), isLate: false)

  init(_ broker: Broker, moves: ConsumerMoves, electionTimeout: TimeAmount) {
    self.broker = broker
    self.moves = moves
    self.electionTimeout = electionTimeout
  }

  var checkInterval: TimeAmount { .nanoseconds(electionTimeout.nanoseconds / Self.checksPerTimeout) }

  /// The newest that this node knows of, as a leader epoch.
  var term: Int32 { Int32(clamping: broker.leaderStatus.term.rawValue) }

  var contact: LeaderContact {
    if broker.termAsLeader == nil, broker.confirmation.freshness.isLost { return .lost }
    let status = broker.leaderStatus
    return LeaderContact(
      leaderless: status.leaderlessSince.map { broker.environment.now - $0 },
      unconfirmed: status.unconfirmedSince.map { broker.environment.now - $0 } ?? .zero,
      knowsMembers: status.knowsMembers, electionTimeout: electionTimeout)
  }

  /// See ``MetadataDelay``.
  func delaysMetadata() -> Bool {
    let now = broker.environment.now
    metadataDelay.observe(term: term, at: now)
    return metadataDelay.applies(at: now)
  }

  /// See ``LeaderlessStay``.
  func admitsMetadata(of session: KafkaSession, listsAllTopics: Bool) -> Bool {
    session.leaderlessStay.admitsMetadata(
      listsAllTopics: listsAllTopics, at: broker.environment.now, lastContact: lastContact,
      electionTimeout: electionTimeout)
  }

  /// Runs `next` when the election is over, one way or the other, unless the client has left.
  func hold(_ call: KafkaCall, then next: @escaping () -> Void) {
    lastHeld += 1
    let key = lastHeld
    held[key] = next
    call.onEnd = { self.held[key] = nil }
    awaitLeader()
  }

  private func awaitLeader() {
    guard !awaitsLeader else { return }
    awaitsLeader = true
    broker.whenLed {
      self.awaitsLeader = false
      self.confirmLeader()
      self.release()
    }
  }

  private func confirmLeader() {
    let asked = broker.environment.now
    broker.catalog.confirmEnd { [self] unconfirmed in
      guard unconfirmed == nil else { return }
      let now = broker.environment.now
      moves.load.noteRound(took: now - asked, areEntriesLate: replication.isLate, at: now)
    }
  }

  /// Call it every ``checkInterval``.
  ///
  /// - Returns: true once each time that the leader is lost.
  func check(hasClients: Bool) -> Bool {
    metadataDelay.observe(term: term, at: broker.environment.now)
    if hasClients || broker.leaderStatus.unconfirmedSince != nil {
      // A read now, or as soon as there is a leader to ask.
      awaitLeader()
    }
    if broker.termAsLeader == nil {
      followerLag = FollowerLag()
    } else if hasClients {
      let status = broker.cluster.nodeStatus.raft
      followerLag.observe(status, at: broker.environment.now, electionTimeout: electionTimeout)
      replication = (status.lastIndex, status.commitIndex < replication.last)
    }
    let isLost = contact == .lost
    defer { wasLost = isLost }
    if isLost { release() } else { lastContact = broker.environment.now }
    return isLost && !wasLost
  }

  private func release() {
    let released = held.sorted { $0.key < $1.key }.map(\.value)
    held = [:]
    for next in released { next() }
  }
}
