import GRPCCore
import ProgLogAPI
import Synchronization

/// The cluster as a client sees it: keeps the list of its servers up to date, and finds each call its server.
final class Cluster: Sendable {
  typealias Instant = ContinuousClock.Instant
  typealias Route = ServerDirectory.Route
  /// Runs a task until it ends or the client is closed.
  typealias Spawn = @Sendable (@escaping @Sendable () async -> Void) -> Void

  private struct State {
    var directory: ServerDirectory
    var schedule: RefreshSchedule
    var discovery: Discovery
    /// A counter of calls that spreads readers over the servers. It starts at random, or the clients of many processes
    /// would all begin alike.
    var turn = Int.random(in: 0..<1 << 16)
    var questions = 0
  }

  let pool: ConnectionPool
  let configuration: ClientConfiguration
  private let state: Mutex<State>
  /// Something is known that was not.
  private let changes = ChangeSignal()
  /// A question is wanted.
  private let wanted = ChangeSignal()
  private let spawn: Spawn

  init(_ configuration: ClientConfiguration, pool: ConnectionPool, spawn: @escaping Spawn) {
    self.spawn = spawn
    self.configuration = configuration
    self.pool = pool
    self.state = Mutex(
      State(
        directory: ServerDirectory(seeds: configuration.seeds, headStart: configuration.headStart),
        schedule: RefreshSchedule(interval: configuration.refreshInterval), discovery: Discovery(configuration)))
  }

  /// The servers that it knows of.
  var addresses: [NodeAddress] { self.state.withLock { $0.directory.servers } }

  // MARK: Finding a server

  /// The server for a call; waits until there is one.
  ///
  /// - Parameter group: of the connection.
  /// - Throws: ``ProgLogError/deadlineExceeded(waitingFor:timeout:)`` with what it waited for, ``ProgLogError/unreachable``
  ///   when no server is found in the time for that, ``ProgLogError/server(_:)`` if the cluster was replaced, or `CancellationError`.
  func node(for route: Route, since start: Instant, until end: Instant, group: Int = 0) async throws -> Node {
    while true {
      try Task.checkCancellation()
      let seen = self.changes.count
      let now = Instant.now
      try self.checkReplacement()
      if let way = self.way(for: route, at: now) { return try self.node(on: way, for: route, group: group) }
      guard now < end else {
        throw self.absenceError(of: route, after: end - start)
      }
      try self.checkDiscovery(since: start, at: now)
      self.refresh()
      // A server that was passed over because it failed is tried again after a while, even if nothing changes.
      await self.changes.wait(past: seen, until: min(end, now + Self.lookAgain))
    }
  }

  private static let lookAgain = Duration.milliseconds(100)

  /// Whether a stream that took a detour could now go straight to the leader.
  func canReachLeader() -> Bool {
    if case .direct = self.way(for: .leader, at: .now) { true } else { false }
  }

  /// Whether a stream at that node could go straight to the leader instead.
  func canReachLeader(insteadOf node: Node) -> Bool {
    guard case .direct(let leader) = self.state.withLock({ $0.directory.pick(.leader, turn: 0, at: .now) }) else {
      return false
    }
    return leader != node.address
  }

  private func way(for route: Route, at now: Instant) -> ServerDirectory.Way? {
    let (way, probes) = self.state.withLock { state in
      let probes = state.directory.beginProbes(for: route, at: now)
      let way = state.directory.pick(route, turn: state.turn, at: now)
      if way != nil { state.turn &+= 1 }
      return (way, probes)
    }
    for address in probes { self.spawn { await self.probe(address) } }
    return way
  }

  private func node(on way: ServerDirectory.Way, for route: Route, group: Int) throws(ProgLogError) -> Node {
    var node: Node
    switch way {
    case .direct(let address):
      node = try self.pool.node(at: .init(address: address, group: group))
      node.mayBeAnyMember = self.state.withLock { $0.directory.isShared(address) }
    case .detour(var entry):
      entry.group = group
      node = try self.pool.node(at: entry)
      node.isDetour = true
      node.mayBeAnyMember = true
    }
    node.allowsForwarding = node.mayBeAnyMember && route == .leader
    return node
  }

  private func probe(_ address: NodeAddress) async {
    let answer = try? await self.question(known: [address], timeout: self.configuration.timeout).ask([address]).get()
    self.state.withLock { $0.directory.probeEnded(address, hasAnswered: answer?.servers.isEmpty == false, at: .now) }
    self.changes.bump()
  }

  private func question(known: Set<NodeAddress>, timeout: Duration) -> ServerQuestion {
    let ownAddresses = self.state.withLock { $0.directory.ownAddresses }
    return ServerQuestion(pool: self.pool, known: known, ownAddresses: ownAddresses, timeout: timeout)
  }

  private func checkReplacement() throws(ProgLogError) {
    guard let error = self.state.withLock({ $0.discovery.replacement }) else { return }
    // The address may yet lead to the cluster again.
    self.refresh()
    throw error
  }

  /// A cluster that was replaced does not come back, so the caller must not take its absence for a time-out and try again.
  private func absenceError(of route: Route, after timeout: Duration) -> ProgLogError {
    if let cause = self.state.withLock({ $0.discovery.failure?.cause }), cause.isOfUnexpectedCluster { return cause }
    return .deadlineExceeded(waitingFor: self.absence(of: route), timeout: timeout)
  }

  private func checkDiscovery(since start: Instant, at now: Instant) throws(ProgLogError) {
    let failure = self.state.withLock {
      $0.directory.servers.isEmpty ? $0.discovery.reasonToGiveUp(after: now - start) : nil
    }
    if let failure { throw failure }
  }

  /// A description of the server that a call is waiting for.
  private func absence(of route: Route) -> String {
    self.state.withLock { state in
      let because =
        switch state.discovery.failure?.cause {
        case nil: ""
        case .deadlineExceeded: " (no answer yet)"
        case let error?: " (\(error.cause))"
        }
      if state.directory.servers.isEmpty {
        let seeds = state.directory.seeds.map(\.description).joined(separator: ", ")
        return "a server of the cluster to answer at \(seeds)\(because)"
      }
      let servers = state.directory.servers.map(\.description).joined(separator: ", ")
      return route == .leader ? "a leader among \(servers)\(because)" : "a server among \(servers)\(because)"
    }
  }

  // MARK: What calls have found out

  func succeeded(_ node: Node) {
    if !node.isDetour { self.state.withLock { $0.directory.succeeded(node.address) } }
  }

  /// - Returns: whether there is another server now that may be asked at once.
  func failed(_ node: Node, _ failure: CallFailure.Kind) -> Bool {
    let canGoOn = self.state.withLock {
      $0.directory.learn(failure, from: node.address, isDetour: node.isDetour, at: .now)
    }
    switch failure {
    case .silent: self.pool.discard(node)
    // A balancer picks another member only for a new connection.
    case .notLeader, .away, .stale: if node.mayBeAnyMember { self.pool.discard(node) }
    case .busy, .sequenceGap, .final: break
    }
    self.changes.bump()
    self.refresh()
    return canGoOn
  }

  /// Asks who the servers are, as soon as that may be asked again.
  private func refresh() {
    self.state.withLock { $0.schedule.want() }
    self.wanted.bump()
  }

  // MARK: Keeping the list

  /// Asks again and again, until the task is cancelled.
  func watch() async {
    while !Task.isCancelled {
      let seen = self.wanted.count
      let due = self.state.withLock { $0.schedule.due }
      if let due, due > .now {
        await self.wanted.wait(past: seen, until: due)
      } else {
        self.pool.reloadMaterial()
        _ = await self.ask()
      }
    }
  }

  /// Asks now, and again while nobody answers.
  ///
  /// - Throws: ``ProgLogError/deadlineExceeded(waitingFor:timeout:)``, ``ProgLogError/unreachable`` when no server is found in
  ///   the time for that, or `CancellationError`.
  func servers(since start: Instant, until end: Instant) async throws -> [ClusterServer] {
    while true {
      if case .success(let answer) = await self.ask(until: end) { return answer.servers }
      try Task.checkCancellation()
      try self.checkReplacement()
      try self.checkDiscovery(since: start, at: .now)
      guard .now < end else {
        throw self.absenceError(of: .reader, after: end - start)
      }
      try await Task.sleep(until: min(end, .now + Self.lookAgain), clock: .continuous)
    }
  }

  /// Asks a server first, and the others if it takes its time.
  ///
  /// - Returns: `nil` unless another server answers before it.
  func answerAhead(of address: NodeAddress) async -> ServerQuestion.Answer? {
    let (servers, candidates) = self.state.withLock { state in
      state.questions += 1
      return (Set(state.directory.servers), state.directory.candidates(turn: state.questions, at: .now))
    }
    let others = candidates.filter { $0 != address && servers.contains($0) }
    // A seed that is not among the servers may be any of them.
    guard servers.contains(address), !others.isEmpty else { return nil }
    let question = self.question(known: servers, timeout: self.configuration.attemptTimeout)
    guard case .success(let answer) = await question.ask([address] + others), !answer.servers.isEmpty else {
      return nil
    }
    return answer.teller.address == address ? nil : answer
  }

  private func ask(until end: Instant? = nil) async -> Result<ServerQuestion.Answer, Discovery.Failure> {
    let (candidates, known, answerTimeout) = self.state.withLock { state in
      state.questions += 1
      let known = Set(state.directory.servers)
      // Once servers are known, a long question would only delay noticing that they are back.
      let answerTimeout = known.isEmpty ? state.discovery.answerTimeout : self.configuration.attemptTimeout
      return (state.directory.candidates(turn: state.questions, at: .now), known, answerTimeout)
    }
    let timeout = end.map { max(min(answerTimeout, $0 - .now), Self.lookAgain) } ?? answerTimeout
    let question = self.question(known: known, timeout: timeout)
    let answer = await question.ask(candidates)
    let (hasChanged, addresses) = self.state.withLock { state in
      let before = state.directory.generation
      let earlierAddresses = state.directory.addresses
      switch answer {
      case .success(let answer):
        state.directory.learn(answer.servers)
        if !answer.servers.isEmpty {
          state.directory.enter(through: answer.teller, knowsLeader: answer.servers.contains(where: \.isLeader))
        }
        let alone = ProgLogError.unavailable(
          address: answer.teller.address.description, cause: "it is not in a cluster")
        state.discovery.asked(failure: answer.servers.isEmpty ? Discovery.Failure(cause: alone) : nil, at: .now)
      case .failure(let failure): state.discovery.asked(failure: failure, at: .now)
      }
      let hasChanged = state.directory.generation != before
      state.schedule.asked(at: .now, changed: hasChanged)
      return (hasChanged || state.directory.addresses != earlierAddresses, state.directory.addresses)
    }
    if hasChanged { self.pool.keepOnly(addresses) }
    self.changes.bump()
    return answer
  }
}
