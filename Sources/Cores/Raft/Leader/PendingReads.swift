import DequeModule
import LogFormat

/// A read that waits until a quorum has confirmed that its leader still leads (thesis §6.4).
struct PendingRead: Hashable, Sendable {
  enum Asker: Hashable, Sendable {
    case shell(RequestID)
    case peer(Peer, UInt64)
  }

  var asker: Asker
  /// The commit index when the read began.
  var index: LogIndex
}

/// Reads in the rounds of heartbeats that will confirm them.
struct PendingReads: Hashable, Sendable {
  /// In the order of the rounds.
  private var confirming: Deque<Group> = []
  /// Wait for the round that is under way, and share the next; or for the first entry of the term to be committed.
  private(set) var waiting: [PendingRead.Asker] = []
  private(set) var count = 0

  private struct Group: Hashable, Sendable {
    var round: UInt64
    var reads: [PendingRead]
  }

  var isConfirming: Bool { !confirming.isEmpty }

  var all: [PendingRead.Asker] { confirming.flatMap { $0.reads.map(\.asker) } + waiting }

  mutating func add(_ asker: PendingRead.Asker) {
    waiting.append(asker)
    count += 1
  }

  /// All that wait are confirmed by `round`, whose heartbeats are sent after this.
  mutating func begin(round: UInt64, index: LogIndex) {
    guard !waiting.isEmpty else { return }
    confirming.append(Group(round: round, reads: waiting.map { PendingRead(asker: $0, index: index) }))
    waiting = []
  }

  mutating func takeConfirmed(by round: UInt64) -> [PendingRead] {
    var confirmed: [PendingRead] = []
    while let first = confirming.first, first.round <= round {
      confirmed += first.reads
      confirming.removeFirst()
    }
    count -= confirmed.count
    return confirmed
  }
}

/// Reads of a follower's shell that its leader was asked about.
struct ForwardedReads: Sendable {
  private var requests: [UInt64: RequestID] = [:]
  /// In the order in which they were begun and expire; the first is always one that waits.
  private var expiries: Deque<(id: UInt64, at: Instant)> = []
  /// Goes on from a random number: a late answer to an earlier life of this node is none for this one (etcd#20418).
  private var nextID: UInt64

  init(firstID: UInt64) {
    nextID = firstID
  }

  var count: Int { requests.count }
  var firstExpiry: Instant? { expiries.first?.at }

  mutating func add(_ request: RequestID, expiry: Instant) -> UInt64 {
    defer { nextID &+= 1 }
    requests[nextID] = request
    expiries.append((nextID, expiry))
    return nextID
  }

  mutating func take(_ id: UInt64) -> RequestID? {
    defer { forgetAnswered() }
    return requests.removeValue(forKey: id)
  }

  mutating func takeAll() -> [RequestID] {
    takeExpired(at: Instant(nanoseconds: .max))
  }

  mutating func takeExpired(at now: Instant) -> [RequestID] {
    var expired: [RequestID] = []
    while let first = expiries.first, first.at <= now {
      expiries.removeFirst()
      if let request = requests.removeValue(forKey: first.id) { expired.append(request) }
    }
    forgetAnswered()
    return expired
  }

  private mutating func forgetAnswered() {
    while let first = expiries.first, requests[first.id] == nil { expiries.removeFirst() }
  }
}
