import Basics
package import Broker
import CoreMetrics
import LogFormat
package import Logging
package import NIOCore
import PlantedFaults
import Raft
import ReplicaInterface
import Transport

/// Passes calls and Kafka's connections on to the leader: the shell of ``LeaderRoute``. Make and call it on the node's event loop.
///
/// A call that the leader may have begun is never sent again.
package final class Forwarder {
  /// A connection to a leader, which ends with that leader's term.
  private struct TermConnection {
    let term: Term
    let close: () -> Void
    var closesAt: NIODeadline?
  }

  /// Calls that wait for a leader are looked at this often.
  static let waitInterval = TimeAmount.milliseconds(20)
  /// Connections are checked this many times in an election timeout. One outlives its term by as many checks as `graceChecks`,
  /// because a leader that has handed over still sends the answers of its last calls.
  private static let checksPerTimeout: Int64 = 8
  private static let graceChecks: Int64 = 2

  let dialer: any LeaderDialer
  let metrics = ForwardingMetrics()
  var dialedTunnels = 0
  var tunnelCount = 0 { didSet { metrics.tunnels.record(tunnelCount) } }
  private let broker: Broker
  private let logger: Logger
  private let checkInterval: TimeAmount
  private var route: LeaderRoute
  private var budget: ForwardingBudget
  private var waiting: [OutgoingCall] = []
  private var link: LeaderLink?
  /// The term whose leader is being dialed for ``link``.
  private var dialedTerm: Term?
  private var connections: [Int: TermConnection] = [:]
  private var lastConnection = 0
  private var waitTimer: Scheduled<Void>?
  private var checkTimer: Scheduled<Void>?
  private var throttle = LogThrottle()
  private var isStopped = false

  package init(broker: Broker, dialer: any LeaderDialer, electionTimeout: TimeAmount, logger: Logger) {
    self.broker = broker
    budget = ForwardingBudget(capacity: broker.gate.memoryShare.of(ForwardingBudget.defaultCapacity))
    self.dialer = dialer
    self.logger = logger
    route = LeaderRoute(electionTimeout: electionTimeout)
    checkInterval = .nanoseconds(electionTimeout.nanoseconds / Self.checksPerTimeout)
  }

  /// The longest time that a call waits for a leader.
  package var patience: TimeAmount { route.patience }
  var eventLoop: any EventLoop { broker.environment.eventLoop }
  var now: NIODeadline { broker.environment.now }

  var decision: LeaderRoute.Decision {
    guard !isStopped else { return .here }
    return route.decide(
      broker.leaderStatus, leads: broker.termAsLeader != nil, takesWrites: broker.takesWrites, at: now)
  }

  // MARK: Calls

  /// - Parameters:
  ///   - wait: how long the call may wait for a leader, if that is less than ``patience``.
  ///   - onEvent: never runs within this call.
  /// - Returns: nil if the caller is over its share.
  package func forward(
    _ request: ForwardedCall, waitingAtMost wait: TimeAmount? = nil, onEvent: @escaping (OutgoingCall.Event) -> Void
  ) -> OutgoingCall? {
    let call = OutgoingCall(request, until: now + (wait ?? patience), self, onEvent: onEvent)
    guard reserve(call.openingBytes, for: call.owner) else { return nil }
    enqueue(call)
    return call
  }

  private func enqueue(_ call: OutgoingCall) {
    if waiting.isEmpty { eventLoop.assumeIsolated().execute { self.dispatch() } }
    call.place = nil
    waiting.append(call)
  }

  private func dispatch() {
    waitTimer.take()?.cancel()
    let decision = decision
    let now = now
    for call in exchange(&waiting, with: []) {
      if decision == .here || now >= call.lastChance {
        call.end(.notForwarded)
      } else if let link, link.isOpen, decision == .leader(link.term) {
        link.send(call)
      } else {
        waiting.append(call)
      }
    }
    guard !waiting.isEmpty else { return }
    waitTimer = eventLoop.assumeIsolated().scheduleTask(in: Self.waitInterval) { self.dispatch() }
    guard case .leader(let term) = decision, dialedTerm != term else { return }
    if link?.term != term || link?.isOpen == false { connect(in: term) }
  }

  private func connect(in term: Term) {
    guard let handshake = makeHandshake() else { return }
    dialedTerm = term
    handshake.run(with: dialer, on: eventLoop) { [self] result in
      if dialedTerm == term { dialedTerm = nil }
      switch result {
      case .failure(let failure): note(failure, of: handshake)
      case .success(let connection) where term != broker.leaderStatus.term: connection.close()
      case .success(let connection):
        link = LeaderLink(connection, to: handshake.leader, term: term) { [weak self] call in
          guard let self else { return }
          route.noteUnavailable(in: term, at: now)
          enqueue(call)
        }
        watch(connection.channel, of: term) { connection.close() }
      }
      dispatch()
    }
  }

  func reserve(_ bytes: Int, for owner: ConnectionTable.Owner) -> Bool {
    if budget.reserve(bytes, for: owner) { return true }
    metrics.overloaded.increment()
    warn(
      "refused a caller that is over its share of forwarded calls",
      ["caller": "\(owner)", "what_to_do": "let it send fewer calls at a time, or check the link to the leader"])
    return false
  }

  func release(_ bytes: Int, of owner: ConnectionTable.Owner) {
    budget.release(bytes, of: owner)
    if budget.bytes == 0 { metrics.bytes.record(0) }
  }

  // MARK: Connections

  /// Returns nil while this node does not know where its leader is.
  func makeHandshake() -> LeaderHandshake? {
    let status = broker.cluster.nodeStatus
    guard let leader = status.raft.role.leader, let address = status.rpcAddress(of: leader),
      let cluster = status.clusterID
    else { return nil }
    return LeaderHandshake(
      leader: leader.id.name, address: address,
      greeting: .init(clusterID: cluster, member: status.peer.id.name, term: status.raft.role.term), timeout: patience)
  }

  func note(_ failure: LeaderHandshake.Failure, of handshake: LeaderHandshake) {
    let term = handshake.greeting.term
    guard term == broker.leaderStatus.term else { return }
    var metadata: Logger.Metadata = ["leader": "\(handshake.leader)", "rpc_addr": "\(handshake.address)"]
    switch failure {
    case .unavailable(let reason):
      route.noteUnavailable(in: term, at: now)
      metadata["why"] = "\(reason)"
      metadata["what_to_do"] = "if no election follows, check the network between the members"
    case .refused(let reason):
      route.noteRefusal(in: term, at: now)
      metadata["why"] = "\(reason)"
      metadata["what_to_do"] =
        "if no election follows, see the leader's log; until then clients must call it themselves"
    }
    warn("cannot forward to the leader", metadata)
  }

  func warn(_ line: Logger.Message, _ metadata: Logger.Metadata) {
    guard let leftOut = throttle.admit(at: now) else { return }
    logger.warning(line, metadata: metadata.merging(["left_out": "\(leftOut)"]) { $1 })
  }

  /// Runs `close` when this node no longer follows the leader of `term`. A machine that has lost power closes nothing itself.
  func watch(_ channel: any Channel, of term: Term, close: @escaping () -> Void) {
    guard !isStopped else { return close() }
    lastConnection += 1
    let number = lastConnection
    connections[number] = TermConnection(term: term, close: close)
    channel.closeFuture.hop(to: eventLoop).assumeIsolated().whenComplete { _ in self.connections[number] = nil }
    if checkTimer == nil { checkConnections() }
  }

  private func checkConnections() {
    metrics.bytes.record(budget.bytes)
    checkTimer = nil
    guard !connections.isEmpty, !PlantedNodeFault.forwardedCallOutlivesTerm.isPlanted else { return }
    checkTimer = eventLoop.assumeIsolated().scheduleTask(in: checkInterval) { self.checkConnections() }
    let status = broker.leaderStatus
    let followed = status.leaderlessSince == nil ? status.term : nil
    let doubtful = connections.filter { $0.value.term != followed || $0.value.closesAt != nil }
    for (number, connection) in doubtful.sorted(by: { $0.key < $1.key }) {
      if connection.term == followed {
        connections[number]?.closesAt = nil
      } else if let time = connection.closesAt {
        if now >= time { connections.removeValue(forKey: number)?.close() }
      } else {
        connections[number]?.closesAt = now + checkInterval * Self.graceChecks
      }
    }
  }

  /// Ends all calls and connections. Later calls are left to this node's own handlers.
  package func stop() {
    isStopped = true
    checkTimer.take()?.cancel()
    for (_, connection) in exchange(&connections, with: [:]).sorted(by: { $0.key < $1.key }) { connection.close() }
    dispatch()
  }
}
