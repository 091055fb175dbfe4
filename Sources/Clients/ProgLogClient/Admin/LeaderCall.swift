/// Calls of whichever node leads.
package struct LeaderCall: Sendable {
  package var seeds: [NodeAddress]
  /// For the leader to be found and to do it.
  package var timeout: Duration
  package var backOff: BackOff
  /// For each connection.
  package var connectionTimeout: Duration
  package var security: ClientSecurity
  package let pin: ClusterPin

  /// With less than this left nobody is asked again: a connection takes as long on a busy machine, and what would be told is that
  /// there was no time for one, and not why those before failed.
  private static let shortestTry = Duration.milliseconds(100)

  /// - Parameter seeds: at least one.
  package init(
    seeds: [NodeAddress], timeout: Duration, backOff: BackOff = .defaults,
    connectionTimeout: Duration = AdminClient.defaultConnectionTimeout, security: ClientSecurity = .plaintext,
    pin: ClusterPin? = .current
  ) {
    self.pin = pin ?? ClusterPin()
    self.security = security
    self.seeds = seeds
    self.timeout = timeout
    self.backOff = backOff
    self.connectionTimeout = connectionTimeout
  }

  /// Asks one node after the other, until one has done it, or has refused it for a reason that does not pass. While a node
  /// takes no connection, the others are asked who leads. If the leader is out of reach, the seeds forward the call.
  ///
  /// - Parameter call: given the client, whose time-out is what is left, and whom to ask.
  package func callAsFunction<Result>(
    _ call: (AdminClient, NodeAddress) async throws -> Result
  ) async throws -> Result {
    let end = ContinuousClock.now + self.timeout
    var search = LeaderSearch(seeds: self.seeds, backOff: self.backOff)
    var left = self.timeout
    // A node that is asked a second time is waited for: it may be the leader, at another address than its own.
    var refusers: Set<NodeAddress> = []
    var hasHintFailed = false
    while true {
      do {
        var client = AdminClient(
          timeout: left, connectionTimeout: self.connectionTimeout, security: self.security, pin: self.pin)
        client.allowsForwarding = hasHintFailed
        client.changesOutlastPauses = true
        // A later hint comes from a seed that does not forward, so there is no other way, and a slow leader is waited for.
        if search.followsHint, !hasHintFailed { client.trial = (search.address, ClientConfiguration.defaultHeadStart) }
        if !refusers.contains(search.address) {
          client.bypass = AdminClient.Bypass(
            address: search.address, others: self.seeds.filter { $0 != search.address })
        }
        return try await call(client, search.address)
      } catch let error as AdminError {
        guard error.mayPass else { throw error }
        if case .notLeader = error { refusers.insert(search.address) }
        if search.followsHint { hasHintFailed = true }
        let pause = search.pause(after: error)
        guard .now + pause + Self.shortestTry < end else { throw error }
        try await Task.sleep(for: pause)
        // The pause may have been longer.
        left = end - .now
        guard left >= Self.shortestTry else { throw error }
      }
    }
  }
}

/// Which node to ask next for what only the leader does: those that are known in turn, and whoever is named as the
/// leader.
package struct LeaderSearch: Sendable {
  /// Two nodes that take each other for the leader would else be asked for ever without a pause.
  private static let maximumHints = 3

  package let seeds: [NodeAddress]
  private let backOff: BackOff
  private var seed = 0
  /// Hints followed one after the other.
  private var hints = 0
  private var attempt = 1

  /// Whom to ask.
  package private(set) var address: NodeAddress

  /// Whether ``address`` was named by a node, and not given as a seed.
  var followsHint: Bool { self.hints > 0 }

  /// - Parameters:
  ///   - seeds: at least one.
  ///   - backOff: between attempts.
  package init(seeds: [NodeAddress], backOff: BackOff) {
    precondition(!seeds.isEmpty, "the leader is looked for from at least one address")
    self.seeds = seeds
    self.backOff = backOff
    self.address = seeds[0]
  }

  /// The last one asked has answered, and goes on being asked.
  package mutating func succeeded() {
    self.hints = 0
    self.attempt = 1
  }

  /// Takes in why the last one asked did not do it.
  ///
  /// - Returns: how long to wait before ``address`` is asked.
  package mutating func pause(after error: AdminError, random: Double = .random(in: 0..<1)) -> Duration {
    if case .notLeader(_, let hint) = error, self.hints < Self.maximumHints,
      let text = hint?.address, let leader = try? NodeAddress(parsing: text)
    {
      self.hints += 1
      self.address = leader
      return .zero
    }
    let isBusyLeader =
      if case .refused(let refusal) = error { error.mayPass && !refusal.isOfStaleMember } else { false }
    if !isBusyLeader {
      self.seed = (self.seed + 1) % self.seeds.count
      self.hints = 0
      self.address = self.seeds[self.seed]
    }
    return self.pauseAfterAnswer(random: random)
  }

  /// How long to wait before the same one is asked again, because what it waits for takes time; longer each time.
  package mutating func pauseAfterAnswer(random: Double = .random(in: 0..<1)) -> Duration {
    defer { self.attempt += 1 }
    return self.backOff.pause(after: self.attempt, random: random)
  }
}
