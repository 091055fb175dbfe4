import Broker
import CoreMetrics
import KafkaProtocol
import NIOCore
import ReplicaInterface

/// The fetch sessions of a node: it opens, finds and ends them by Kafka's rules. Use it on the event loop.
final class FetchSessions {
  /// This holds about 100,000 partitions. A client that gets no session sends full requests, and loses nothing else.
  private static let maximumBytes = 64 << 20
  /// Implicit sessions are opened only up to this total. The others save more, so they must not be crowded out.
  private let implicitBytes: Int

  enum Admission {
    case sessionless
    case session(FetchSession.Turn)
    case refused(KafkaErrorCode)
  }

  private struct SessionlessClient {
    var streak = FullFetchStreak()
    weak var session: FetchSession?
  }

  private let broker: Broker
  /// The keys are the numbers of their connections.
  private var clients: [Int: SessionlessClient] = [:]
  private var sessions: [Int32: FetchSession] = [:]
  private var budget: FetchSessionBudget
  private let countGauge = Gauge(label: "proglog_kafka_fetch_sessions")
  private let bytesGauge = Gauge(label: "proglog_kafka_fetch_session_bytes")
  private let declined = shortages("declined")
  private let evicted = shortages("evicted")

  init(_ broker: Broker) {
    self.broker = broker
    let capacity = broker.gate.memoryShare.of(Self.maximumBytes)
    budget = FetchSessionBudget(capacity: capacity)
    implicitBytes = capacity / 2
    Gauge(label: "proglog_kafka_fetch_session_limit_bytes").record(capacity)
    recordSize()
  }

  private static func shortages(_ outcome: String) -> Counter {
    Counter(label: "proglog_kafka_fetch_session_shortages_total", dimensions: [("outcome", outcome)])
  }

  func admit(_ request: FetchRequest, _ call: KafkaCall) -> Admission {
    let named = session(request.sessionID, of: call.caller).flatMap { $0.translator == nil ? $0 : nil }
    if request.isFull {
      if let named { close(named.id) }
      return request.sessionEpoch == FetchRequest.openingEpoch ? open(request, call) : admitImplicitly(request, call)
    }
    guard let session = named else { return .refused(.fetchSessionNotFound) }
    if let error = session.state.refusal(ofEpoch: request.sessionEpoch, usesTopicIDs: call.fetchesByTopicID) {
      return .refused(error)
    }
    let turn = session.begin(request)
    guard session.state.partitionCount > 0, reserve(session.state.byteCount, for: session) else {
      close(session.id)
      return session.state.partitionCount > 0 ? .refused(.fetchSessionNotFound) : .sessionless
    }
    recordSize()
    return .session(turn)
  }

  /// Serves a client that wants no session from one all the same, for as long as it asks for the same partitions.
  private func admitImplicitly(_ request: FetchRequest, _ call: KafkaCall) -> Admission {
    let connection = call.session.number
    if let session = clients[connection]?.session, session === self.session(session.id, of: call.caller),
      let reduced = session.translator?.reduce(request)
    {
      budget.touch(session.id, at: broker.environment.now)
      return .session(session.begin(reduced))
    }
    closeImplicitSession(of: connection)
    guard !call.isEnded, clients[connection, default: SessionlessClient()].streak.note(request) else {
      return .sessionless
    }
    let session = makeSession(for: request, call)
    let bytes = FetchSession.State.byteCount(for: request) + request.partitionCount * FullFetchTranslator.partitionBytes
    guard budget.bytes + bytes <= implicitBytes, let translator = FullFetchTranslator(request),
      reserve(bytes, for: session)
    else { return .sessionless }
    session.translator = translator
    clients[connection]?.session = session
    return begin(session, with: request)
  }

  func connectionEnded(_ connection: Int) {
    closeImplicitSession(of: connection)
    clients[connection] = nil
  }

  private func closeImplicitSession(of connection: Int) {
    if let session = clients[connection]?.session, sessions[session.id] === session { close(session.id) }
  }

  /// Ends the sessions that clients have left behind. Call it every few seconds.
  func expire() {
    let now = broker.environment.now
    for session in sessions.values where session.onChange != nil { budget.touch(session.id, at: now) }
    for id in budget.idleSessions(at: now) { close(id) }
  }

  /// Another user's session is like one that does not exist.
  private func session(_ id: Int32, of caller: Caller) -> FetchSession? {
    sessions[id].flatMap { $0.owner == caller.user.map(UsageScope.user) ? $0 : nil }
  }

  private func open(_ request: FetchRequest, _ call: KafkaCall) -> Admission {
    guard request.topics.contains(where: { !$0.partitions.isEmpty }) else { return .sessionless }
    // A client that knows nothing of sessions may leave the epoch at 0, and so open one with each request.
    if let last = session(call.session.lastFetchSession, of: call.caller), last.state.epoch == 1 { close(last.id) }
    let session = makeSession(for: request, call)
    guard reserve(FetchSession.State.byteCount(for: request), for: session) else { return .sessionless }
    call.session.lastFetchSession = session.id
    return begin(session, with: request)
  }

  private func makeSession(for request: FetchRequest, _ call: KafkaCall) -> FetchSession {
    FetchSession(
      id: unusedID(), owner: call.caller.user.map(UsageScope.user), team: team(of: request, call.caller),
      usesTopicIDs: call.fetchesByTopicID)
  }

  private func begin(_ session: FetchSession, with request: FetchRequest) -> Admission {
    sessions[session.id] = session
    recordSize()
    var opening = request
    // Kafka ignores them in a full request.
    opening.forgotten = []
    return .session(session.begin(opening, isOpening: true))
  }

  /// A session counts for the team of its first topic, but only if its user may read that: nobody else can use up a team's share.
  private func team(of request: FetchRequest, _ caller: Caller) -> FetchSessionBudget.Team {
    guard let topic = request.topics.first.flatMap({ FetchedTopic($0).name(in: broker.catalog) }),
      broker.gate.allows(.readTopic, on: topic, to: caller)
    else { return caller.user.map(UsageScope.user) }
    return broker.gate.team(of: topic, usedBy: caller)
  }

  /// IDs are random, so that one from before a restart does not name another client's session.
  private func unusedID() -> Int32 {
    while true {
      let id = Int32(truncatingIfNeeded: broker.environment.random()) & .max
      if id != 0, sessions[id] == nil { return id }
    }
  }

  private func reserve(_ bytes: Int, for session: FetchSession) -> Bool {
    guard let others = budget.reserve(bytes, for: session.id, of: session.team, at: broker.environment.now) else {
      declined.increment()
      return false
    }
    for id in others {
      evicted.increment()
      close(id)
    }
    return true
  }

  private func close(_ id: Int32) {
    budget.release(id)
    sessions.removeValue(forKey: id)?.close()
    recordSize()
  }

  private func recordSize() {
    countGauge.record(sessions.count)
    bytesGauge.record(budget.bytes)
  }
}

extension KafkaCall {
  var fetchesByTopicID: Bool { header.version >= FetchRequest.firstVersionWithTopicIDs }
}
