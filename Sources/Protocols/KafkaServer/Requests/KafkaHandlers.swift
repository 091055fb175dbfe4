import Authorization
import Basics
package import BearerTokens
package import Broker
package import CommitLog
package import ConfigFiles
import KafkaProtocol
import LogFormat
package import Logging
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Synchronization
package import Telemetry
import Tracing

/// Answers the requests of Kafka's clients, on the node's event loop. Each request has a file of its own, which decodes it, calls the broker,
/// and encodes the answer.
package final class KafkaHandlers: Sendable {
  package struct Settings: Sendable {
    package var electionTimeout: Duration
    /// The retention policy of topics that have none of their own.
    package var retention: RetentionPolicy
    /// The users that may log in with a password; nil: there are none.
    package var usersFile: String?
    package var listeners: [KafkaListener]
    /// Whether consumers without a rack are sent to followers; nil: when the leader is busy.
    package var followerReads: Bool?
    /// Whether a topic may ask for more replicas than there are members, so that a server for trials runs any application.
    package var acceptsAnyFactor: Bool
    /// A leader whose consumers get less in two seconds is not busy. Only simulations lower it.
    package var busyBytes = 1 << 20

    package init(
      electionTimeout: Duration, retention: RetentionPolicy, listeners: [KafkaListener], usersFile: String? = nil,
      followerReads: Bool? = nil, acceptsAnyFactor: Bool = false
    ) {
      self.electionTimeout = electionTimeout
      self.retention = retention
      self.usersFile = usersFile
      self.listeners = listeners
      self.followerReads = followerReads
      self.acceptsAnyFactor = acceptsAnyFactor
    }
  }

  /// Why a connection ends.
  struct Refusal: Error {
    var reason: String
    /// In metrics.
    var label: String
  }

  /// A larger request is decoded on another thread. One byte can be an element of a list, and this many take about 20 ms.
  private static let largestPromptRequestBytes = 64 << 10

  let addresses: KafkaAddresses
  let leaderWatch: NIOLoopBound<LeaderWatch>
  let consumerMoves: NIOLoopBound<ConsumerMoves>
  let fetchSessions: NIOLoopBound<FetchSessions>
  let shareSessions: NIOLoopBound<ShareSessions>
  let offsetEpochs: NIOLoopBound<OffsetEpochs>
  /// nil: a follower answers NOT_CONTROLLER.
  let forwarder: (any KafkaForwarder)?
  let maximumRequestBytes: Int
  /// The retention policy of topics that have none of their own.
  let retention: RetentionPolicy
  let followerReads: Bool?
  let acceptsAnyFactor: Bool
  /// nil: there is no file of users.
  package let users: EditedFile<PasswordUsers>?
  let passwordChecks: NIOLoopBound<PasswordChecks>
  /// nil: nobody can log in with a token.
  let tokens: TokenVerifier?
  package let listeners: [ServedListener]
  let listenerMetrics: NIOLoopBound<ListenerMetrics>
  let listenerReview: NIOLoopBound<ListenerReview>
  let broker: Broker
  let environment: any NodeEnvironment
  let metrics = KafkaMetrics()
  let newestConnections = Mutex(NewestConnections())
  let awaitedOffsets = Mutex(AwaitedOffsets())
  private let tracer: SpanTracer?
  private let logger: Logger
  /// By the kind of refusal, the listener and the mechanism, so that one kind of noise hides no other.
  private let throttles = Mutex<[[String?]: LogThrottle]>([:])
  private let missingTopics = Mutex(MissingTopicReports())

  /// Call it on the node's event loop.
  package init(
    broker: Broker, addresses: KafkaAddresses, settings: Settings, forwarder: (any KafkaForwarder)? = nil,
    tokens: TokenVerifier? = nil, tracer: SpanTracer? = nil, logger: Logger
  ) {
    self.broker = broker
    environment = broker.environment
    self.addresses = addresses
    let moves = ConsumerMoves(
      broker, busyBytes: settings.busyBytes, forwarder: forwarder, metrics: metrics, logger: logger)
    consumerMoves = NIOLoopBound(moves, eventLoop: environment.eventLoop)
    leaderWatch = NIOLoopBound(
      LeaderWatch(broker, moves: moves, electionTimeout: TimeAmount(settings.electionTimeout)),
      eventLoop: environment.eventLoop)
    fetchSessions = NIOLoopBound(FetchSessions(broker), eventLoop: environment.eventLoop)
    shareSessions = NIOLoopBound(ShareSessions(broker), eventLoop: environment.eventLoop)
    offsetEpochs = NIOLoopBound(OffsetEpochs(broker.catalog), eventLoop: environment.eventLoop)
    self.forwarder = forwarder
    // A producer sends a batch of each partition in one request; librdkafka and Java keep such requests to 1 MB unless told otherwise.
    maximumRequestBytes = ClientMemory.Limits.largestRequest(
      maximumBatchBytes: broker.catalog.batchLimits.maximumBatchBytes)
    retention = settings.retention
    followerReads = settings.followerReads
    acceptsAnyFactor = settings.acceptsAnyFactor
    users = settings.usersFile.map(PasswordUsers.file)
    listeners = settings.listeners.map { ServedListener($0) }
    listenerMetrics = NIOLoopBound(ListenerMetrics(settings.listeners), eventLoop: environment.eventLoop)
    listenerReview = NIOLoopBound(
      ListenerReview(listeners, addresses: addresses, broker: broker, logger: logger), eventLoop: environment.eventLoop)
    passwordChecks = NIOLoopBound(PasswordChecks(environment), eventLoop: environment.eventLoop)
    self.tokens = tokens
    self.tracer = tracer
    self.logger = logger
  }

  func handle(_ call: KafkaCall, _ body: ByteBuffer) throws(Refusal) {
    let header = call.header
    guard let api = KafkaAPI(rawValue: header.api) else {
      throw Refusal(reason: "API \(header.api) of Kafka is not supported\(Self.client(header))", label: "unknown_api")
    }
    metrics.began(api)
    call.session.confirmation.requestBegan(mayWrite: api.mayWrite)
    let versions = api.versions
    guard versions.contains(header.version) else {
      // Clients ask in their newest version, and in an older one after this answer.
      if api == .apiVersions { return answerUnknownVersion(call) }
      throw Refusal(
        reason: "version \(header.version) of Kafka's \(api.name) is not supported, only \(versions.lowerBound) to "
          + "\(versions.upperBound)\(Self.client(header)); Kafka's clients of 0.10.1 and later have them",
        label: "unknown_version")
    }
    try admit(api, call.session)
    if api == .produce || api == .fetch { beginTrace(call, api) }
    do throws(MalformedFields) { try route(api, call, body) } catch { throw Self.refusal(error, of: api, header) }
  }

  /// For a request that may have waited, so that there is nobody to throw to.
  func dispatchOrClose(_ api: KafkaAPI, _ call: KafkaCall, _ body: ByteBuffer, isConfirmed: Bool = false) {
    do throws(MalformedFields) { try dispatch(api, call, body, isConfirmed: isConfirmed) } catch {
      close(call, api, after: error)
    }
  }

  private func close(_ call: KafkaCall, _ api: KafkaAPI, after error: MalformedFields) {
    let refusal = Self.refusal(error, of: api, call.header)
    report(refusal.reason, refusal.label, call.address)
    call.finish(.init(closes: true))
  }

  private static func refusal(_ error: MalformedFields, of api: KafkaAPI, _ header: RequestHeader) -> Refusal {
    Refusal(reason: "\(api.name) is malformed: \(error)\(client(header))", label: "malformed")
  }

  func dispatch(
    _ api: KafkaAPI, _ call: KafkaCall, _ body: ByteBuffer, isConfirmed: Bool = false
  ) throws(MalformedFields) {
    // A Fetch confirms before it judges, and has a retriable error for each partition.
    call.review = isConfirmed || api == .fetch ? nil : makeReview(api, body)
    try RequestTable[api].serve(self, call, body)
  }

  /// Decodes a request and passes it to its handler.
  func decode<Request: KafkaRequest>(
    _ body: ByteBuffer, of call: KafkaCall, for handler: @escaping RequestTable.Handler<Request>
  ) throws(MalformedFields) {
    let version = call.header.version
    if Request.api.carriesRecords || body.readableBytes <= Self.largestPromptRequestBytes {
      let request = try Request(admitting: body, version: version)
      if !dropIfLate(request, call) { handler(self, request, call) }
      return
    }
    call.work.compute(rows: .max) {
      Result { () throws(MalformedFields) in try Request(admitting: body, version: version) }
    } then: { [self] decoded in
      switch decoded {
      case .success(let request): if !dropIfLate(request, call) { handler(self, request, call) }
      case .failure(let error): close(call, Request.api, after: error)
      }
    }
  }

  /// Kafka's requests carry no trace context, so each one that is sampled begins a trace.
  private func beginTrace(_ call: KafkaCall, _ api: KafkaAPI) {
    call.span = tracer?.follow("kafka/\(api.name)", below: nil, kind: .server)
    call.span?.updateAttributes { attributes in
      attributes["messaging.system"] = "kafka"
      if let client = call.header.client { attributes["messaging.client.id"] = String(client.prefix(100)) }
    }
  }

  private static func client(_ header: RequestHeader) -> String {
    clientID(header).map { " (client \"\($0)\")" } ?? ""
  }

  /// For the log: a client's ID may be anything, and long.
  private static func clientID(_ header: RequestHeader) -> String? {
    header.client.map { $0.prefix(100).filter { !$0.isNewline } }
  }

  /// - Parameter remedy: evaluated only if the topic is logged.
  func reportMissing(_ topic: TopicName, _ call: KafkaCall, remedy: @autoclosure () -> String) {
    guard missingTopics.withLock({ $0.admit(topic, at: environment.now) }) else { return }
    var metadata: Logger.Metadata = [
      "topic": "\(topic)", "peer": "\(call.address.map { "\($0)" } ?? "unknown")", "what_to_do": "\(remedy())",
    ]
    metadata["client_id"] = Self.clientID(call.header).map { "\($0)" }
    metadata["subject"] = call.caller.user.map { "\($0)" }
    logger.notice("a Kafka client asked for a topic that does not exist", metadata: metadata)
  }

  /// For a refusal whose reason the protocol has no field for.
  func report(_ reason: String, _ label: String, _ address: SocketAddress?, _ attempt: LoginAttempt? = nil) {
    metrics.refused(label)
    let kind = [label, attempt?.listener, attempt?.mechanism]
    guard let leftOut = throttles.withLock({ $0[kind, default: LogThrottle()].admit(at: environment.now) }) else {
      return
    }
    var metadata = attempt?.metadata(peer: address) ?? ["peer": "\(address.map { "\($0)" } ?? "unknown")"]
    metadata["reason"] = "\(reason)"
    metadata["left_out"] = "\(leftOut)"
    logger.notice(attempt?.port == .registry ? "refused a password" : "refused a Kafka client", metadata: metadata)
  }

  package func listener(named name: String) -> ServedListener? { listeners.first { $0.name == name } }

  /// The members as of now, where the caller reaches them.
  func cluster(for call: KafkaCall) -> KafkaCluster {
    addresses.cluster(broker.cluster.nodeStatus, on: call.session.listener)
  }

  /// A partition that the caller may use in that way.
  ///
  /// - Parameter unconfirmed: thrown for one that is missing.
  func partition(
    _ index: Int32, of topic: String, _ isolation: Isolation = .readUncommitted, for right: Right,
    _ call: KafkaCall, unconfirmed: BrokerError? = nil
  ) throws(KafkaFailure) -> Partition {
    do throws(BrokerError) {
      return try broker.catalog.partition(
        Int(index), of: topic, isolation, to: right, for: call.caller, unconfirmed: unconfirmed)
    } catch { throw KafkaFailure(error, ofPartition: index) }
  }
}
