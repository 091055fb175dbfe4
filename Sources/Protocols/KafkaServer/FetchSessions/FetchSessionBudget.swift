import NIOCore
import ReplicaInterface

/// Decides which fetch sessions a node keeps, or which share sessions. It is a value.
///
/// Any team may use free space. When there is none, a team takes it from those that have more than it will have itself, so each can
/// get an equal share. A team never evicts its own sessions: its clients would push each other out with every request.
struct FetchSessionBudget {
  /// nil stands for all clients that have neither a team nor a user.
  typealias Team = UsageScope?

  /// Kafka too lets a session go after this long without a request.
  static let idleTimeout = TimeAmount.minutes(2)

  private struct Session {
    var team: Team
    var bytes: Int
    var lastUsed: NIODeadline
  }

  let capacity: Int
  private(set) var bytes = 0
  private var sessions: [Int32: Session] = [:]
  private var used: [Team: Int] = [:]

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
      for (other, session) in sessions.sorted(by: { ($0.value.lastUsed, $0.key) < ($1.value.lastUsed, $1.key) })
      where bytes + growth > capacity && used[session.team, default: 0] > share {
        release(other)
        evicted.append(other)
      }
    }
    sessions[id] = Session(team: team, bytes: size, lastUsed: now)
    used[team] = share
    bytes += growth
    return evicted
  }

  mutating func touch(_ id: Int32, at now: NIODeadline) { sessions[id]?.lastUsed = now }

  mutating func release(_ id: Int32) {
    guard let session = sessions.removeValue(forKey: id) else { return }
    bytes -= session.bytes
    used[session.team] = used[session.team].flatMap { $0 > session.bytes ? $0 - session.bytes : nil }
  }

  func idleSessions(at now: NIODeadline) -> [Int32] {
    sessions.filter { now - $0.value.lastUsed >= Self.idleTimeout }.keys.sorted()
  }
}
