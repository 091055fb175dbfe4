/// The client's view of the cluster's servers: who they are, who leads, and who failed lately. A value without clock
/// and I/O.
///
/// An advertised address gets calls only once it has answered a probe, because from here it may lead nowhere or to another cluster.
/// Meanwhile calls take a detour through the *entry*: the address that last named the servers.
struct ServerDirectory: Sendable {
  typealias Instant = ContinuousClock.Instant

  /// Whom a call goes to.
  enum Route: Sendable, Hashable {
    /// The leader, who alone appends.
    case leader
    /// Any of the followers, in turn; the leader when there is none.
    case reader
  }

  /// How a call reaches its server.
  enum Way: Sendable, Hashable {
    case direct(NodeAddress)
    case detour(ConnectionPool.Target)
  }

  /// A leader that answered before has more likely failed than the way to it. The others elect a new one within this time, and a call
  /// that they forwarded meanwhile could end with an unknown outcome.
  private static let electionTime = Duration.seconds(2)
  /// A server that failed is passed over for so long, and twice as long each time it fails again: long enough that calls do
  /// not crowd where nobody answers, short enough that a server that is back is found within seconds.
  private static let firstSuspension = Duration.milliseconds(250)
  /// To ask a server that refuses costs a moment.
  private static let longestSuspension = Duration.seconds(2)
  /// To ask one that hangs costs the time of an attempt.
  private static let longestSuspensionOfSilent = Duration.seconds(8)
  /// Doublings that lead from the first to beyond the longest.
  private static let maximumDoublings = 5

  private enum Contact: Sendable, Hashable {
    /// It has never answered.
    case unproven(awaitedUntil: Instant)
    case reached
    case lost(since: Instant)
  }

  private struct Suspension: Sendable {
    var until: Instant
    var failures: Int
  }

  /// Whom to ask before anybody has told who the servers are, and when none of those answers.
  let seeds: [NodeAddress]
  /// As last told, each once.
  private(set) var servers: [NodeAddress] = []
  /// `nil`: nobody has told of one, or the one that was told of says that it is not.
  private(set) var leader: NodeAddress?
  /// Grows when the servers or their leader change.
  private(set) var generation: UInt64 = 0
  private var suspensions: [NodeAddress: Suspension] = [:]
  private var contacts: [NodeAddress: Contact] = [:]
  private var probed: Set<NodeAddress> = []
  /// Advertised addresses at which another member has answered.
  private var shared: Set<NodeAddress> = []
  /// Addresses that several of the servers advertise.
  private var repeated: Set<NodeAddress> = []
  /// The seeds in the order of asking. A stale member still answers questions, so its seed must make room.
  private var seedOrder: [NodeAddress]
  private var entry: ConnectionPool.Target?
  /// Set from a failure at the entry until somebody names the servers again.
  private var hasEntryFailed = false
  private let headStart: Duration

  init(seeds: [NodeAddress], headStart: Duration = ClientConfiguration.defaultHeadStart) {
    self.seeds = seeds
    self.seedOrder = seeds
    self.headStart = headStart
  }

  /// All addresses that calls may go to.
  var addresses: Set<NodeAddress> {
    Set(self.servers + self.seeds + [self.leader, self.entry?.address].compactMap(\.self))
  }

  /// The seeds, and the advertised addresses at which the cluster has answered.
  var ownAddresses: Set<NodeAddress> {
    let proven = self.contacts.filter { if case .unproven = $0.value { false } else { true } }
    return Set(self.seeds).union(proven.keys)
  }

  /// Whether an advertised address leads to several members, as that of a balancer does.
  func isShared(_ address: NodeAddress) -> Bool { self.shared.contains(address) || self.repeated.contains(address) }

  // MARK: What is learned

  /// Takes in a server's answer. One that names nobody is in no cluster, and is not believed.
  mutating func learn(_ told: [ClusterServer]) {
    var addresses: [NodeAddress] = []
    var repeated: Set<NodeAddress> = []
    var namedLeader: NodeAddress?
    for server in told {
      guard let address = try? NodeAddress(parsing: server.address) else { continue }
      if addresses.contains(address) { repeated.insert(address) } else { addresses.append(address) }
      if server.isLeader { namedLeader = address }
    }
    guard !addresses.isEmpty else { return }
    self.repeated = repeated
    // Who hears no leader names none; another may hear the one that is known.
    let known = self.leader.flatMap { addresses.contains($0) ? $0 : nil }
    self.change(servers: addresses, leader: namedLeader ?? known)
  }

  /// Takes in who has named the servers.
  mutating func enter(through teller: ConnectionPool.Target, knowsLeader: Bool = true) {
    self.entry = teller
    self.hasEntryFailed = false
    if !knowsLeader { self.askLast(teller) }
    // The certificate that fits a seed's name need not fit its address.
    if teller.serverName == nil { self.succeeded(teller.address) }
  }

  mutating func detourFailed(at address: NodeAddress) {
    guard let entry, entry.address == address else { return }
    self.hasEntryFailed = true
    self.askLast(entry)
  }

  private mutating func askLast(_ target: ConnectionPool.Target) {
    let seed = NodeAddress(host: target.serverName ?? target.address.host, port: target.address.port)
    self.seedOrder = self.seedOrder.filter { $0 != seed } + self.seedOrder.filter { $0 == seed }
  }

  /// Takes in how a call has failed.
  ///
  /// - Returns: whether somebody was named who can be asked at once.
  mutating func learn(_ failure: CallFailure.Kind, from address: NodeAddress, isDetour: Bool, at now: Instant) -> Bool {
    switch failure {
    case .busy, .sequenceGap, .final: break
    case _ where isDetour: self.detourFailed(at: address)
    case .notLeader(let hint): return self.learn(notLeader: address, hint: hint, at: now)
    // Nobody can stand in for a leader until the next answer names its successor.
    case .stale where address == self.leader: break
    case .away, .silent, .stale: self.failed(address, isSilent: failure == .silent, at: now)
    }
    return false
  }

  /// Takes in that `asked` said it does not lead, and whom it named.
  ///
  /// - Returns: whether somebody was named who can be asked at once. A hint at a server that has just failed is what others
  ///   still believe.
  @discardableResult
  mutating func learn(notLeader asked: NodeAddress, hint: NodeAddress?, at now: Instant) -> Bool {
    if hint == asked, self.shared.insert(asked).inserted { return true }
    let named = hint == asked ? nil : hint
    // A late answer does not undo what was learned since.
    if named != nil || self.leader == asked { self.change(servers: self.servers, leader: named) }
    return named.map { !self.isSuspended($0, at: now) } ?? false
  }

  private mutating func change(servers: [NodeAddress], leader: NodeAddress?) {
    guard servers != self.servers || leader != self.leader else { return }
    self.servers = servers
    self.leader = leader
    self.generation += 1
    let known = self.addresses
    self.suspensions = self.suspensions.filter { known.contains($0.key) }
    self.contacts = self.contacts.filter { known.contains($0.key) }
    self.shared.formIntersection(known)
  }

  /// - Parameter isSilent: it did not refuse, but let the time go by.
  mutating func failed(_ address: NodeAddress, isSilent: Bool = false, at now: Instant) {
    switch self.contacts[address] {
    case .reached: self.contacts[address] = .lost(since: now)
    case .unproven, nil: self.contacts[address] = .unproven(awaitedUntil: now)
    case .lost: break
    }
    // All calls in flight to a server fail when it does, and count as one failure.
    if let suspension = self.suspensions[address], now < suspension.until { return }
    let failures = (self.suspensions[address]?.failures ?? 0) + 1
    let time = Self.firstSuspension * (1 << min(failures - 1, Self.maximumDoublings))
    let longest = isSilent ? Self.longestSuspensionOfSilent : Self.longestSuspension
    self.suspensions[address] = Suspension(until: now + min(time, longest), failures: failures)
  }

  mutating func succeeded(_ address: NodeAddress) {
    self.suspensions[address] = nil
    self.contacts[address] = .reached
  }

  func isSuspended(_ address: NodeAddress, at now: Instant) -> Bool {
    self.suspensions[address].map { now < $0.until } ?? false
  }

  // MARK: Probes

  /// Returns the addresses to probe now on behalf of a call. Report each with ``probeEnded(_:hasAnswered:at:)``.
  mutating func beginProbes(for route: Route, at now: Instant) -> [NodeAddress] {
    let wanted = route == .leader ? self.leader.map { [$0] } ?? [] : self.servers
    let due = wanted.filter {
      self.contacts[$0] != .reached && !self.isSuspended($0, at: now) && !self.probed.contains($0)
    }
    for address in due {
      self.probed.insert(address)
      if self.contacts[address] == nil { self.contacts[address] = .unproven(awaitedUntil: now + self.headStart) }
    }
    return due
  }

  mutating func probeEnded(_ address: NodeAddress, hasAnswered: Bool, at now: Instant) {
    self.probed.remove(address)
    // Its count of failures stays: a server may answer every probe and fail every call.
    if hasAnswered { self.contacts[address] = .reached } else { self.failed(address, at: now) }
  }

  // MARK: Whom to call

  /// The way for a call; `nil`: wait until more is known.
  ///
  /// - Parameter turn: of the callers; one after the other gets another reader.
  func pick(_ route: Route, turn: Int, at now: Instant) -> Way? {
    let leader = self.leader.flatMap { self.isEligible($0, at: now) ? $0 : nil }
    let followers = route == .leader ? [] : self.servers.filter { $0 != self.leader && self.isEligible($0, at: now) }
    if let chosen = Self.element(of: followers, turn: turn) ?? leader {
      return self.contacts[chosen] == .reached ? .direct(chosen) : nil
    }
    guard let entry else { return nil }
    if route == .reader { return .detour(entry) }
    guard let named = self.leader, !self.hasEntryFailed else { return nil }
    if case .lost(let since) = self.contacts[named], now < since + Self.electionTime { return nil }
    return .detour(entry)
  }

  /// Whether an address can take calls, or is still worth waiting for.
  private func isEligible(_ address: NodeAddress, at now: Instant) -> Bool {
    switch self.contacts[address] {
    case nil: true
    case .unproven(let end): now < end
    case .reached: !self.isSuspended(address, at: now)
    case .lost: false
    }
  }

  private static func element(of addresses: [NodeAddress], turn: Int) -> NodeAddress? {
    addresses.isEmpty ? nil : addresses[turn % addresses.count]
  }

  /// Whom to ask who the servers are, the most promising first: a server that answers, a seed, any other server.
  ///
  /// - Parameter turn: of the questions, so that one who knows less than the others is not asked again and again.
  func candidates(turn: Int, at now: Instant) -> [NodeAddress] {
    let start = self.servers.isEmpty ? 0 : turn % self.servers.count
    let rotated = self.servers[start...] + self.servers[..<start]
    let healthy = rotated.filter { self.isEligible($0, at: now) }
    // A server that was never tried is asked early only where others can be reached.
    let first = healthy.contains { self.contacts[$0] == .reached } ? healthy : []
    let seeds = self.seedOrder.filter { first.isEmpty || !self.servers.contains($0) }
    return first + seeds + rotated.filter { !first.contains($0) && !seeds.contains($0) }
  }
}
