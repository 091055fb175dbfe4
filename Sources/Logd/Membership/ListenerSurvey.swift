import Basics
import Broker
import KafkaServer
import Logging
import NIOCore
import Peers
import ProgLogAPI
import ProgLogClient
import Raft
import ReplicaInterface
import ServiceLifecycle
import Synchronization

/// Asks each member where Kafka's clients reach it. Listeners change only with a restart, so it asks once for each connection.
///
/// It calls the address in the log, and only after the member has shown its certificate in the handshake between nodes.
final class ListenerSurvey: Service, Sendable {
  /// A member as this node is connected to it.
  private struct Contact: Hashable {
    var peer: Peer
    var address: String
    var connection: UInt64
  }

  /// Kafka's clients wait at most this long for a member that hangs.
  private static let callTimeout = Duration.seconds(2)
  /// They wait this long for a new member to be dialed, which is a few round trips unless it is down.
  private static let dialPatience = Duration.seconds(1)
  /// A new connection is noticed at once, and other changes after this.
  private static let checkInterval = Duration.milliseconds(500)
  /// A member that starts opens its listeners within milliseconds.
  private static let backOff = BackOff(initial: .milliseconds(20), maximum: .seconds(5))
  /// A call fails whenever a member stops, so only this many failures in a row are worth a warning.
  private static let reportedFailures = 3

  private let control: any ClusterControl
  private let peers: NIOLoopBound<PeerHub>
  private let addresses: KafkaAddresses
  private let calls: NodeCalls
  private let logger: Logger
  private let checks = MemberChecks()
  private let contacts = Mutex<Set<Contact>>([])

  init(
    control: any ClusterControl, peers: NIOLoopBound<PeerHub>, addresses: KafkaAddresses, calls: NodeCalls,
    logger: Logger
  ) {
    self.control = control
    self.peers = peers
    self.addresses = addresses
    self.calls = calls
    self.logger = logger
  }

  func run() async throws {
    try await control.eventLoop.submit { [peers, checks] in peers.value.onLinkChange = checks.request }.get()
    do { try await cancelWhenGracefulShutdown { try await self.survey() } } catch is CancellationError {
      // As asked.
    }
  }

  private func survey() async throws {
    var firstSeen: [Peer: ContinuousClock.Instant] = [:]
    try await withThrowingDiscardingTaskGroup { tasks in
      tasks.addTask { try await self.checks.request(every: Self.checkInterval) }
      for await _ in checks.requests {
        let (status, connections) = try await control.eventLoop.submit { [control, peers] in
          (control.nodeStatus, peers.value.connectionNumbers)
        }.get()
        // A node dials only once it has its own address. Until then, an unconnected member is not one that is down.
        let members = status.address.isEmpty ? nil : status.configuration?.members.filter { $0.peer != status.peer }
        let current = (members ?? []).compactMap { member in
          connections[member.peer].map { Contact(peer: member.peer, address: member.address, connection: $0) }
        }
        let earlier = contacts.withLock { exchange(&$0, with: Set(current)) }
        for contact in current where !earlier.contains(contact) { tasks.addTask { try await self.ask(contact) } }
        firstSeen = Dictionary(uniqueKeysWithValues: status.untried.map { ($0, firstSeen[$0] ?? .now) })
        let dialed = firstSeen.filter { .now - $0.value < Self.dialPatience }.keys
        addresses.expect(members.map { _ in current.map(\.peer) + dialed }, connected: current.map(\.peer))
      }
    }
  }

  /// Returns when the member has answered, or its connection has ended.
  private func ask(_ contact: Contact) async throws {
    let name = contact.peer.id.name
    var attempt = 0
    var failures = 0
    while contacts.withLock({ $0.contains(contact) }) {
      defer { checks.request() }
      do {
        let answer = try await answer(of: contact)
        // An answer from before a restart must not replace a later one.
        guard contacts.withLock({ $0.contains(contact) }) else { return }
        if let answer { return addresses.note(answer, of: name) }
      } catch {
        try Task.checkCancellation()
        addresses.note(.failed, of: name)
        checks.request()
        failures += 1
        if failures == Self.reportedFailures {
          logger.warning(
            "a member does not say where Kafka's clients reach it",
            metadata: [
              "member": "\(name)", "why": "\(error)",
              "what_to_do": "let this node reach \(contact.address), or upgrade that member",
            ])
        }
      }
      attempt += 1
      try await Task.sleep(for: Self.backOff.pause(after: attempt))
    }
  }

  /// Returns nil if the member has not opened its listeners yet.
  private func answer(of contact: Contact) async throws -> KafkaAddresses.Answer? {
    let address = try NodeAddress(parsing: contact.address)
    let report = try await calls.call(timeout: Self.callTimeout) { try await $0.status(of: address) }
    guard report.identity == NodeIdentity(contact.peer) else {
      throw ProgLogError.protocolViolation("\(report.identity.name) answers at its address")
    }
    guard let kafka = report.kafka else { return .inGossip }
    if kafka.isStarting { return nil }
    return .advertises(
      KafkaAdvertisement(listeners: kafka.listeners.compactMapValues { HostPort($0) }, rack: kafka.rack.nonEmpty))
  }
}
