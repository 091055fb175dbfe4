import Broker
import GRPCServices
import Gossip
import KafkaServer
import Logging
import NIOCore
import NIOPosix
import RPCServer
import Raft
import ReplicaInterface
import ServiceLifecycle

/// A node among others: tells them of itself, finds out who is there, and, where it leads, makes members of them.
///
/// It is the shell of `Discovery` and `MembershipState`.
struct MembershipService: Service {
  /// Between checks of the members, besides those that gossip asks for.
  private static let checkInterval = Duration.milliseconds(500)
  /// The timeout for leaving. Most members hear of the leave within it, and a shutdown waits no longer.
  private static let leaveTimeout = TimeAmount.seconds(3)

  let control: any ClusterControl
  let gossip: GossipNode
  let checks: MemberChecks
  let mode: MembershipMode
  var role = Member.Role.voter
  let seeds: GossipSeeds
  let kafkaAddresses: KafkaAddresses
  /// Told where others reach it.
  let didStart: @Sendable (GossipAddress) -> Void
  let logger: Logger

  func run() async throws {
    didStart(try await gossip.start())
    do {
      try await cancelWhenGracefulShutdown { try await work() }
    } catch is CancellationError {
      // As asked.
    }
    // Quietly: a node that stops stays a member of the cluster, and is not taken for one that failed.
    _ = try? await gossip.leave(within: Self.leaveTimeout)
    await gossip.shutdown()
  }

  private func work() async throws {
    try await withThrowingTaskGroup(of: Void.self) { tasks in
      tasks.addTask {
        try await seeds.join(gossip, logger: logger) {
          noteKafkaAddresses(of: await gossip.members())
          kafkaAddresses.noteGossipWasAsked()
        }
      }
      tasks.addTask {
        while true {
          try await Task.sleep(for: Self.checkInterval)
          checks.request()
        }
      }
      tasks.addTask { try await updateMembers() }
      for try await _ in tasks {}
    }
  }

  private func updateMembers() async throws {
    var state = MembershipState()
    var told: [String: String]?
    var reports = FindingReports(logger: logger)
    var comparison = SettingsComparison()
    for await _ in checks.requests {
      let status = try await control.eventLoop.submit { [control] in control.nodeStatus }.get()
      guard let request = state.request(status, role: role) else { continue }
      let tags = MemberTags(request).encoded
      let more = kafkaAddresses.tags
      if tags.merging(more, uniquingKeysWith: { $1 }) != told {
        try await tell(tags, more, settings: status.settings)
        told = tags.merging(more) { $1 }
      }
      let alive = await gossip.members().filter { $0.status == .alive }
      let seen = alive.compactMap { MemberTags($0)?.request }
      noteKafkaAddresses(of: alive)
      let addresses = Discovery.addresses(of: seen)
      try await control.eventLoop.submit { [control] in control.reported(addresses) }.get()
      report(comparison.newDifferences(in: alive.map(\.tags), status))
      let outcome = Discovery.evaluate(seen, status, mode: mode)
      reports.report(outcome.findings, status)
      if let (peer, change) = outcome.change { try await carryOut(change, for: peer, status, &reports) }
    }
  }

  private func noteKafkaAddresses(of members: [MemberView]) {
    let alive = members.filter { $0.status == .alive }
    kafkaAddresses.update(
      alive.compactMap { member in MemberTags(member).map { ($0.request.peer.id.name, member.tags) } })
  }

  /// Publishes `tags`, and the optional ones if they fit: the settings' digest is dropped first.
  private func tell(_ tags: [String: String], _ more: [String: String], settings: SharedSettings) async throws {
    for extra in [more.merging(SettingsComparison.tag(settings)) { $1 }, more] {
      do { return try await gossip.update(tags: tags.merging(extra) { own, _ in own }) } catch is TagsTooLong {}
    }
    if !more.isEmpty {
      logger.warning(
        "this node's Kafka addresses do not fit into gossip, so other members miss some of its listeners",
        metadata: ["what_to_do": "use shorter names, or give the listeners an addresses-file"])
    }
    let essential = KafkaAddresses.essential(of: more)
    do { return try await gossip.update(tags: tags.merging(essential) { own, _ in own }) } catch is TagsTooLong {}
    try await gossip.update(tags: tags)
  }

  private func report(_ differences: [SettingsComparison.Difference]) {
    for difference in differences {
      logger.notice(
        "a member's settings differ from this node's: clients will see different limits when the leader changes",
        metadata: [
          "member": "\(difference.member)", "settings": "\(difference.settings.joined(separator: ", "))",
          "what_to_do": "'logctl cluster status' shows both; give all nodes the same settings",
        ])
    }
  }

  /// Returns when it is committed or refused: one change at a time.
  private func carryOut(
    _ change: MembershipChange, for peer: Peer, _ status: NodeStatus, _ reports: inout FindingReports
  ) async throws {
    let result = try await control.eventLoop.flatSubmit { [control] in
      let promise = control.eventLoop.makePromise(of: Result<Void, ChangeRefusal>.self)
      control.change(change) { promise.succeed($0) }
      return promise.futureResult
    }.get()
    switch result {
    case .success:
      logger.notice("\(change.text), as seen in gossip", metadata: ["node": "\(peer)"])
      checks.request()
    case .failure(let refusal): reports.report([.init(peer: peer, plan: .after(refusal))], status)
    }
  }
}

/// Requests to compare gossip's members with the cluster's. Those that are waiting count as one.
package final class MemberChecks: Sendable {
  let requests: AsyncStream<Void>
  private let continuation: AsyncStream<Void>.Continuation

  package init() { (requests, continuation) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1)) }

  func request() { continuation.yield() }
}

/// Tells why a node that is there is not made a member, once for each reason.
private struct FindingReports {
  /// Nodes that were told of: more than a cluster has, so that one who takes name after name costs no memory.
  private static let maximumNodes = 256

  let logger: Logger
  private var last: [Peer: JoinPlan] = [:]

  init(logger: Logger) { self.logger = logger }

  /// - Parameter status: of this node, which made the plans.
  mutating func report(_ findings: [Discovery.Finding], _ status: NodeStatus) {
    if last.count > Self.maximumNodes { last = [:] }
    for finding in findings where last[finding.peer] != finding.plan {
      last[finding.peer] = finding.plan
      switch finding.plan {
      case .wait(let reason):
        logger.debug("a node is waiting to become a member", metadata: ["node": "\(finding.peer)", "for": "\(reason)"])
      case .refused(let refusal):
        logger.notice(
          "a node seen in gossip is not being added as a member",
          metadata: ["node": "\(finding.peer)", "why": "\(RPCStatus(refusal, status).message)"])
      case .done, .change: break
      }
    }
  }
}
