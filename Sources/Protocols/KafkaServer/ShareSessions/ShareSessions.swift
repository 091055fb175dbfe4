import Broker
import CoreMetrics
import Crypto
import GroupProtocols
import KafkaProtocol
import ReplicaInterface
import ReplicatedState

/// The session of one share consumer with this node. The consumer's locks end with it, unless the server ends it.
final class ShareSession {
  /// The user is part of the key, so that nobody can acknowledge or release the records of another user's consumer.
  struct Key: Hashable {
    var user: ExactText?
    var group: ExactText
    var member: ExactText

    fileprivate var worker: WorkerID {
      let names = [user?.text ?? "", group.text, member.text].map { "\($0.utf8.count):\($0)" }.joined()
      let digest = SHA256.hash(data: Array(names.utf8))
      return WorkerID(memberDigest: digest.reduce(0) { $0 << 8 | UInt64($1) })
    }
  }

  let worker: WorkerID
  fileprivate let key: Key
  fileprivate let id: Int32
  /// The number of the connection that opened it.
  fileprivate let connection: Int
  fileprivate(set) var state = ShareSessionState()
  /// The bytes of records in the last answer, which are the estimate for the next.
  var lastAnswerBytes = 0
  /// Cancels the request that waits for records, if there is one.
  var cancelFetch: (() -> Void)?

  fileprivate init(_ key: Key, id: Int32, connection: Int, worker: WorkerID) {
    (self.key, self.id, self.connection, self.worker) = (key, id, connection, worker)
  }
}

/// The share sessions of a node. Use it on the event loop.
///
/// A follower has them too: only an error for each partition of its session makes a consumer look for the leader.
final class ShareSessions {
  /// This holds about 30,000 consumers of one partition, or 680 of a thousand partitions.
  private static let maximumBytes = 64 << 20

  private let broker: Broker
  private var sessions: [ShareSession.Key: ShareSession] = [:]
  private var byID: [Int32: ShareSession] = [:]
  private var byConnection: [Int: Set<Int32>] = [:]
  private var lastID: Int32 = 0
  private var budget: FetchSessionBudget
  private let countGauge = Gauge(label: "proglog_kafka_share_sessions")
  private let bytesGauge = Gauge(label: "proglog_kafka_share_session_bytes")
  private let evictions = Counter(label: "proglog_kafka_share_session_evictions_total")

  init(_ broker: Broker) {
    self.broker = broker
    budget = FetchSessionBudget(capacity: broker.gate.memoryShare.of(Self.maximumBytes))
    Gauge(label: "proglog_kafka_share_session_limit_bytes").record(budget.capacity)
    recordSize()
  }

  /// Opens or finds the session of a request. The caller closes it if the request says so, after the acknowledgements.
  func admit(_ request: ShareFetchRequest, _ call: KafkaCall) throws(KafkaFailure) -> ShareSession {
    let key = ShareSession.Key(
      user: call.caller.user.map { ExactText($0) }, group: ExactText(request.group ?? ""),
      member: ExactText(request.member ?? ""))
    let opens = request.sessionEpoch == ShareFetchRequest.openingEpoch
    guard let session = opens ? open(key, on: call.session.number) : sessions[key] else {
      throw KafkaFailure(.shareSessionNotFound, "this node has no share session of the member: open a new one")
    }
    try session.state.advance(by: request)
    session.cancelFetch.take()?()
    guard call.isShareFetch, request.sessionEpoch != ShareFetchRequest.closingEpoch else { return session }
    if session.state.updatePartitions(by: request) || opens { try reserve(for: session) }
    return session
  }

  /// Ends a session, and releases its records if the consumer has left.
  func close(_ session: ShareSession, byServer: Bool = false) {
    guard byID.removeValue(forKey: session.id) != nil else { return }
    sessions[session.key] = nil
    byConnection[session.connection]?.remove(session.id)
    budget.release(session.id)
    recordSize()
    session.cancelFetch.take()?()
    if byServer { return broker.queues.interrupt(session.worker, in: session.key.group.text) }
    broker.queues.releaseAll(of: session.worker, in: session.key.group.text)
  }

  func connectionEnded(_ connection: Int, byServer: Bool) {
    close(byConnection.removeValue(forKey: connection)?.sorted() ?? [], byServer: byServer)
  }

  private func close(_ ids: [Int32], byServer: Bool) {
    for session in ids.compactMap({ byID[$0] }) { close(session, byServer: byServer) }
  }

  private func open(_ key: ShareSession.Key, on connection: Int) -> ShareSession {
    if let replaced = sessions[key] { close(replaced) }
    repeat { lastID &+= 1 } while byID[lastID] != nil
    let session = ShareSession(key, id: lastID, connection: connection, worker: key.worker)
    (sessions[key], byID[session.id]) = (session, session)
    byConnection[connection, default: []].insert(session.id)
    return session
  }

  /// Closes the session if it does not fit.
  private func reserve(for session: ShareSession) throws(KafkaFailure) {
    let user = session.key.user.map { UsageScope.user($0.text) }
    guard session.state.partitions.count <= ShareSessionState.maximumPartitions,
      let evicted = budget.reserve(session.state.byteCount, for: session.id, of: user, at: broker.environment.now)
    else {
      close(session, byServer: true)
      throw KafkaFailure(
        .shareSessionLimitReached,
        "a share session with \(session.state.partitions.count) partitions does not fit into this user's part of the "
          + "\(budget.capacity >> 20) MiB for such sessions: use fewer share consumers, or fewer partitions")
    }
    if !evicted.isEmpty { evictions.increment(by: evicted.count) }
    close(evicted, byServer: true)
    recordSize()
  }

  private func recordSize() {
    countGauge.record(sessions.count)
    bytesGauge.record(budget.bytes)
  }
}

extension KafkaCall {
  var isShareFetch: Bool { header.api == KafkaAPI.shareFetch.rawValue }
}
