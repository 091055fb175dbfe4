import NIOCore
import ReplicaInterface
import ReplicatedState

/// Decides which fetch sessions a node keeps, or which share sessions. It is a value.
///
/// Any team may use free space. When there is none, a team takes it from those that have more than it will have itself, so each can
/// get an equal share. A team never evicts its own sessions: its clients would push each other out with every request.
struct FetchSessionBudget {
  /// nil stands for all clients that have neither a team nor a user.
  typealias Team = UsageScope?

  /// Kafka too lets a session go after this long without a request.
  static let idleTimeout = TimeAmount.minutes(2)
  /// The order of eviction is this exact, so that a busy session does not change it with each request.
  private static let rankInterval = TimeAmount.seconds(1)

  private struct Session {
    var team: Team
    var bytes: Int
    var lastUsed: NIODeadline
    var rank: NIODeadline
  }

  let capacity: Int
  private(set) var bytes = 0
  private var sessions: [Int32: Session] = [:]
  private var used: [Team: Int] = [:]
  private var rankings: [Team: Ranking<NIODeadline, Int32>] = [:]

  init(capacity: Int) { self.capacity = capacity }

  /// Notes that a session, new or not, is in use and has this size.
  ///
  /// - Returns: the sessions that were evicted for it; nil if it does not fit, and nothing has changed.
  mutating func reserve(_ size: Int, for id: Int32, of team: Team, at now: NIODeadline) -> [Int32]? {
    let growth = size - (sessions[id]?.bytes ?? 0)
    let share = used[team, default: 0] + growth
    var evicted: [Int32] = []
    if bytes + growth > capacity {
      // A client without a session asks for one with each request, so a refusal must not go through the sessions.
      guard used.values.reduce(growth, { $0 + min($1, share) }) <= capacity else { return nil }
      while bytes + growth > capacity, let other = longestIdle(ofTeamsAbove: share) {
        release(other)
        evicted.append(other)
      }
    }
    if sessions[id] == nil {
      sessions[id] = Session(team: team, bytes: size, lastUsed: now, rank: now)
      rankings[team, default: Ranking()].insert(id, at: now)
    } else {
      sessions[id]?.bytes = size
      touch(id, at: now)
    }
    used[team] = share
    bytes += growth
    return evicted
  }

  private func longestIdle(ofTeamsAbove share: Int) -> Int32? {
    used.compactMap { $0.value > share ? rankings[$0.key]?.first : nil }.min()?.key
  }

  mutating func touch(_ id: Int32, at now: NIODeadline) {
    sessions[id]?.lastUsed = now
    guard let session = sessions[id], now - session.rank >= Self.rankInterval else { return }
    rankings[session.team]?.remove(id, at: session.rank)
    rankings[session.team]?.insert(id, at: now)
    sessions[id]?.rank = now
  }

  mutating func release(_ id: Int32) {
    guard let session = sessions.removeValue(forKey: id) else { return }
    bytes -= session.bytes
    rankings[session.team]?.remove(id, at: session.rank)
    if rankings[session.team]?.isEmpty == true { rankings[session.team] = nil }
    used[session.team] = used[session.team].flatMap { $0 > session.bytes ? $0 - session.bytes : nil }
  }

  func idleSessions(at now: NIODeadline) -> [Int32] {
    sessions.filter { now - $0.value.lastUsed >= Self.idleTimeout }.keys.sorted()
  }
}
