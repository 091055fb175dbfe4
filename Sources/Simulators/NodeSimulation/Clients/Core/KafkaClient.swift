import KafkaProtocol
import NIOCore

/// The common part of all simulated clients: connections, the leader and the coordinator, and retries.
final class KafkaClient {
  enum Route {
    case leader
    case coordinator
    case anyNode
    case node(String)
  }

  /// As in librdkafka, requests to the coordinator do not queue behind records. Nor do lookups.
  private enum Lane { case data, coordinator, lookup }

  let context: ClientContext
  private(set) var name = ""
  private(set) var leaderEpoch: Int32 = -1
  /// The versions to use for the requests whose meaning depends on the version. Later versions of Fetch name topics by
  /// ID.
  var versions: [KafkaAPI: ClosedRange<Int16>] = [.fetch: 12...12]
  /// Only for a client that has one Fetch at a time at each node.
  var usesFetchSessions = false
  private var fetchSessions: [String: ClientFetchSession] = [:]
  /// nil: an administrator, to which no ACL applies.
  private let user: String?
  /// The key that FindCoordinator is asked for.
  private let coordinated: (kind: FindCoordinatorRequest.Kind, key: String)?
  private var connections: [(address: String, lane: Lane, connection: BrokerConnection)] = []
  private var brokers: [Int32: String] = [:]
  private var leader: Int32 = -1
  private var isLeaderStale = true
  private var leaderWaiters: [(String) -> Void] = []
  private var coordinator: String?
  private var failures = 0
  /// The nodes at which requests have failed, the latest last.
  private var failedNodes: [String] = []
  /// False for a client that keeps to a node whatever happens, or that is meant to be slowed down.
  var expectsProgress = true
  /// For the message of a run that makes no progress.
  var lastEvent = "has sent nothing"
  private(set) var isClosed = false

  init(
    _ role: String, _ context: ClientContext, coordinated: (FindCoordinatorRequest.Kind, String)? = nil,
    user: String? = nil
  ) {
    (self.context, self.coordinated, self.user) = (context, coordinated, user)
    name = context.register(role) { [weak self] in self?.lastEvent ?? "was dropped" }
  }

  /// No completion of a request runs afterwards.
  func close() {
    isClosed = true
    for entry in connections { entry.connection.close() }
    (connections, leaderWaiters) = ([], [])
    context.unregister(name)
  }

  func address(ofBroker id: Int32) -> String? { brokers[id] }

  func note(_ text: @autoclosure () -> String) { context.world.note("\(name) \(text())") }

  func unexpected(_ error: KafkaErrorCode, from api: KafkaAPI) {
    context.reporter.unexpected(error, from: api, by: name)
  }

  /// Like real clients, it avoids the nodes that have just failed it.
  func anyNode() -> String { context.pick(context.world.bootstrapServers.filter { !failedNodes.contains($0) }) }

  // MARK: Requests

  /// One attempt. After a failure that a change of leader explains, the next request looks for the leader or the coordinator again.
  ///
  /// - Parameters:
  ///   - wait: how long the node may hold the request.
  ///   - completion: gets nil if no answer came.
  func send<Request: ClientRequest>(
    _ request: Request, to route: Route, wait: TimeAmount = .zero, _ completion: @escaping (Request.Response?) -> Void
  ) {
    switch route {
    case .leader: withLeader { self.send(request, $0, .data, wait, completion) }
    case .coordinator: withCoordinator { self.send(request, $0, .coordinator, wait, completion) }
    case .anyNode: send(request, anyNode(), .lookup, wait, completion)
    case .node(let address): send(request, address, .data, wait, completion)
    }
  }

  /// Sends the request until it gets an answer without a retriable error.
  ///
  /// - Parameter completion: `isRetry` says whether an earlier attempt may have taken effect.
  func retry<Request: ClientRequest>(
    _ request: Request, to route: Route, isRetry: Bool = false,
    _ completion: @escaping (Request.Response, KafkaErrorCode, _ isRetry: Bool) -> Void
  ) {
    send(request, to: route) { response in
      if let response, !Request.error(in: response).isTransient {
        return completion(response, Request.error(in: response), isRetry)
      }
      self.backOff { self.retry(request, to: route, isRetry: true, completion) }
    }
  }

  /// Waits longer with each failure in a row, up to 200 ms.
  func backOff(then next: @escaping () -> Void) {
    failures += 1
    let longest = min(200, 10 << min(failures, 5))
    context.world.schedule(in: context.milliseconds(longest / 2...longest)) { if !self.isClosed { next() } }
  }

  func resetBackoff() { failures = 0 }

  private func expand(
    _ response: FetchRequest.Response, to request: FetchRequest, from address: String
  ) -> FetchRequest.Response? {
    let full = fetchSessions[address]?.expand(response, to: request)
    context.reporter.require(
      full != nil && response.error == .none, "responses are well-formed",
      "\(address) breaks the fetch session of \(name): \(response.error)")
    if full?.results.count != response.results.count { context.world.cover("a fetch session leaves out a partition") }
    return full
  }

  private func send<Request: ClientRequest>(
    _ request: Request, _ address: String, _ lane: Lane, _ wait: TimeAmount,
    _ completion: @escaping (Request.Response?) -> Void
  ) {
    guard !isClosed else { return }
    let (versions, timeout) = (versions[Request.api] ?? Request.api.versions, context.requestTimeout(wait: wait))
    let (sentAt, isChecked) = (context.world.now, expectsProgress && context.progress.isRequired)
    let knownEnds = isChecked && request is FetchRequest ? context.records.knownEnds : [:]
    let ofSession = (usesFetchSessions ? request as? FetchRequest : nil).map {
      fetchSessions[address, default: ClientFetchSession()].reduce($0)
    }
    connection(to: address, lane).send(ofSession as? Request ?? request, in: versions, timeout: timeout) {
      [self] response in
      guard !isClosed else { return }
      var response = response
      if let ofSession, let reduced = response as? FetchRequest.Response {
        guard reduced.error != .fetchSessionNotFound else { return send(request, address, lane, wait, completion) }
        response = expand(reduced, to: ofSession, from: address) as? Request.Response
      }
      let error = response.map(Request.error)
      lastEvent = "\(Request.api.name) at \(address): \(error.map { $0 == .none ? "ok" : "\($0)" } ?? "no answer")"
      note(lastEvent)
      if isChecked {
        let isStale = (response as? FetchRequest.Response)?.isStale(knownEnds) ?? false
        let failure = isStale ? "Fetch at \(address) has no new records" : error?.isTransient ?? true ? lastEvent : nil
        context.progress.ended(Request.api, of: name, sentAt: sentAt, failure: failure)
      }
      if error?.isTransient ?? true {
        failedNodes = (failedNodes.filter { $0 != address } + [address]).suffix(
          context.world.bootstrapServers.count / 2)
        if lane == .data { isLeaderStale = true }
        if lane == .coordinator { coordinator = nil }
      } else if lane != .lookup {
        failures = 0
      }
      completion(response)
    }
  }

  private func connection(to address: String, _ lane: Lane) -> BrokerConnection {
    connections.removeAll { $0.connection.isClosed }
    if let open = connections.first(where: { $0.address == address && $0.lane == lane }) { return open.connection }
    let connection = BrokerConnection(to: address, client: name, user: user, context)
    connections.append((address, lane, connection))
    return connection
  }

  // MARK: Lookups

  func withLeader(_ next: @escaping (String) -> Void) {
    if !isLeaderStale, let address = brokers[leader] { return next(address) }
    leaderWaiters.append(next)
    if leaderWaiters.count == 1 { findLeader() }
  }

  func forgetLeader() { isLeaderStale = true }

  private func findLeader() {
    describe(WorkloadTopic.log.rawValue, at: .anyNode) { [self] topic in
      guard topic != nil, let address = brokers[leader] else { return backOff(then: findLeader) }
      let waiters = leaderWaiters
      (leaderWaiters, isLeaderStale) = ([], false)
      for waiter in waiters { waiter(address) }
    }
  }

  /// One attempt at Metadata.
  func describe(_ topic: String, at route: Route, _ completion: @escaping (MetadataRequest.TopicResult?) -> Void) {
    let request = MetadataRequest.with { ($0.topics, $0.createsTopics) = ([.with { $0.name = topic }], false) }
    send(request, to: route) { [self] response in
      for broker in response?.brokers ?? [] { brokers[broker.id] = "\(broker.host):\(broker.port)" }
      for partition in response?.topics.first?.partitions ?? [] {
        context.leaders.shown(leader: partition.leader, epoch: partition.leaderEpoch, to: name)
        // librdkafka 2.4 keeps the first leader that it is told for an epoch, even "none".
        guard partition.leaderEpoch > leaderEpoch else { continue }
        if leaderEpoch >= 0 { context.world.cover("a client follows a new leader") }
        (leader, leaderEpoch) = (partition.leader, partition.leaderEpoch)
      }
      completion(response?.topics.first)
    }
  }

  private func withCoordinator(_ next: @escaping (String) -> Void) {
    if let coordinator { return next(coordinator) }
    guard let (kind, key) = coordinated else { preconditionFailure("\(name) has no coordinator") }
    let request = FindCoordinatorRequest.with { ($0.kind, $0.keys) = (kind.rawValue, [Text(key)]) }
    retry(request, to: .anyNode) { [self] response, error, _ in
      guard error == .none, let found = response.coordinators.first else {
        return unexpected(error, from: .findCoordinator)
      }
      coordinator = "\(found.host):\(found.port)"
      withCoordinator(next)
    }
  }

  /// Runs `next` when the node has confirmed with a quorum that it is up to date. A request that `next` sends to it at once reflects
  /// everything that was acknowledged before this call.
  func withCurrentNode(_ next: @escaping (Route) -> Void) {
    let node = Route.node(anyNode())
    let partition = context.pick(context.records.partitions)
    let knownEnd = context.records.knownEnd(of: partition)
    send(ListOffsetsRequest([partition], time: ListOffsetsRequest.latest), to: node) { [self] response in
      guard let response, ListOffsetsRequest.error(in: response) == .none else {
        return backOff { self.withCurrentNode(next) }
      }
      context.reporter.require(
        response.offset(of: partition) >= knownEnd, "reads are linearizable",
        "\(partition) ends at \(response.offset(of: partition)) at \(node), and had reached \(knownEnd)")
      next(node)
    }
  }
}
