import Broker
import Logging
import NIOCore
import ProgLogAPI
import ProgLogClient
import Raft
import ReplicaInterface
import ServiceLifecycle
import SwiftProtobuf

/// Makes a node a member of its cluster, and keeps its address and role there as it wants them. It asks the nodes that it
/// knows, and whom they name as the leader, one step at a time.
///
/// The node asks, and the leader does not act on gossip, because a call shows the node's certificate.
struct Joiner: Service {
  /// The timeout of one call. A change needs two flushes on a quorum; if it is not committed in time, it continues
  /// without the call.
  private static let callTimeout = Duration.seconds(5)
  /// A cluster that starts is there in a moment; one that is down is not asked more than it can bear when it comes
  /// back.
  private static let backOff = BackOff(initial: .milliseconds(100), maximum: .seconds(5))
  /// Between looks at what the node knows.
  private static let lookInterval = Duration.milliseconds(100)
  /// Between looks once it has nothing to ask for.
  private static let restInterval = Duration.seconds(1)
  /// Nodes of a cluster that start together miss each other at first. From then on it is worth a warning.
  private static let quietPeriod = Duration.seconds(10)
  /// The minimum interval between log lines about joining, which often say the same in different words.
  private static let reportInterval = Duration.seconds(10)

  let control: any ClusterControl
  /// The addresses to join, of gossip or RPC. This node's own may be among them.
  let addresses: [NodeAddress]
  /// The role that this node is to have.
  var role = Member.Role.voter
  var mode = MembershipMode.auto
  var calls = NodeCalls()
  /// Returns the nodes that are alive in gossip.
  var seen: @Sendable () -> [JoinRequest] = { [] }
  let logger: Logger

  func run() async throws {
    do { try await cancelWhenGracefulShutdown { try await join() } } catch is CancellationError {
      // As asked.
    }
  }

  /// Ends with its task.
  private func join() async throws {
    var state = JoinState(role: role, mode: mode)
    var search: LeaderSearch?
    var reports = Reports(interval: Self.reportInterval)
    let start = ContinuousClock.now
    var isAsking = false
    func contacts(_ status: NodeStatus) -> [NodeAddress] {
      state.contacts(seen: seen(), given: addresses.map(\.description), status, elapsed: .now - start)
        .compactMap { try? NodeAddress(parsing: $0) }
    }
    while true {
      let status = try await status()
      let step = state.next(status, elapsed: .now - start)
      guard case .ask(let wasMember) = step else {
        // A member that comes back is nothing to speak of.
        if step == .rest, exchange(&isAsking, with: false) {
          reportMembership(status.clusterID, status.configuration?[status.peer].map { "\($0.role)" })
        }
        search = nil
        try await Task.sleep(for: step == .rest ? Self.restInterval : Self.lookInterval)
        continue
      }
      let seeds = contacts(status)
      if seeds != search?.seeds { search = seeds.isEmpty ? nil : LeaderSearch(seeds: seeds, backOff: Self.backOff) }
      guard var current = search else {
        try await Task.sleep(for: Self.lookInterval)
        continue
      }
      let outcome = try await ask(current.address, status, as: state.role, wasMember: wasMember)
      let pause = take(outcome, isEarly: .now - start < Self.quietPeriod, &state, &current, &reports)
      search = current
      isAsking = pause != nil
      if pause == nil { state.settle(status) }
      // A node that has long found no cluster pauses for seconds, but joins at once when gossip shows one.
      let end = ContinuousClock.now + (pause ?? .zero)
      while .now < end, contacts(status) == seeds { try await Task.sleep(until: min(end, .now + Self.lookInterval)) }
    }
  }

  private func status() async throws -> NodeStatus {
    try await control.eventLoop.submit { [control] in control.nodeStatus }.get()
  }

  private func ask(
    _ address: NodeAddress, _ status: NodeStatus, as role: Member.Role, wasMember: Bool
  ) async throws -> Result<Proglog_Admin_V1_JoinResponse, AdminError> {
    let question = Proglog_Admin_V1_JoinRequest.with {
      $0.node = NodeIdentity(status.peer).message
      $0.rpcAddr = status.address
      $0.role = role == .voter ? .voter : .learner
      $0.clusterID = status.clusterID ?? ""
      $0.isMember = wasMember
    }
    do {
      return .success(try await calls.call(timeout: Self.callTimeout) { try await $0.join(question, at: address) })
    } catch let error as AdminError {
      return .failure(error)
    }
  }

  private func reportMembership(_ cluster: String?, _ role: String?) {
    logger.notice(
      "member of the cluster", metadata: ["cluster": "\(cluster ?? "unknown")", "role": "\(role ?? "unknown")"])
  }

  /// - Returns: how long to wait before the next look; nil when the answer is final.
  private func take(
    _ outcome: Result<Proglog_Admin_V1_JoinResponse, AdminError>, isEarly: Bool, _ state: inout JoinState,
    _ search: inout LeaderSearch, _ reports: inout Reports
  ) -> Duration? {
    switch outcome {
    case .success(let answer):
      let role = ClusterMember.Role(answer.role)
      if role != nil { state.toldMember() }
      switch answer.step {
      case .done:
        reportMembership(answer.clusterID, role?.rawValue)
        return nil
      case .changed:
        search.succeeded()
        return search.pauseAfterAnswer()
      // The client refuses a step that it does not know.
      case .wait, .unspecified, .UNRECOGNIZED:
        if reports.isDue(answer.reason, at: .now) {
          logger.info("joining the cluster: waiting", metadata: ["for": "\(answer.reason)"])
        }
        return search.pauseAfterAnswer()
      }
    case .failure(let error) where error.reason == .unknownMember:
      logger.error(
        "this node was removed from the cluster, and will not rejoin by itself",
        metadata: [
          "what_to_do":
            "add it with 'logctl cluster add', or start it with an empty data directory to join as a new node",
          "answer": "\(error)",
        ])
      return nil
    case .failure(let error):
      if reports.isDue("\(error)", at: .now) {
        logger.log(level: isEarly ? .info : .warning, "still trying to join the cluster", metadata: ["why": "\(error)"])
      }
      return search.pause(after: error)
    }
  }
}

extension NodeIdentity {
  init(_ peer: Peer) { self.init(name: peer.id.name, incarnation: peer.incarnation.hexadecimal) }
}

/// Keeps a log from saying the same again and again.
private struct Reports {
  let interval: Duration
  private var last: (text: String, time: ContinuousClock.Instant)?

  init(interval: Duration) {
    self.interval = interval
  }

  mutating func isDue(_ text: String, at now: ContinuousClock.Instant) -> Bool {
    if let last, last.text == text || now - last.time < interval { return false }
    last = (text, now)
    return true
  }
}
