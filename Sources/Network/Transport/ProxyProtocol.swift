import Basics
import CoreMetrics
import Logging
import NIOCore
import Synchronization

/// Decides whose ``ProxyHeader`` a node believes, and reports the outcomes. Any thread may call it.
///
/// A listed address may leave the header out. Members, probes and the operator can share a balancer's machine or network, and a
/// balancer can begin to send headers only after every member accepts them.
final class ProxyProtocol: Sendable {
  enum Outcome: String, CaseIterable {
    case accepted, absent, invalid, unlisted
  }

  /// Members that share a balancer's address cause the same warning, so it must be rare.
  private static let absenceInterval = TimeAmount.hours(1)

  private let balancers: [IPNetwork]
  private let logger: Logger
  private let throttle = Mutex(LogThrottle())
  private let absenceThrottles = Mutex<[ConnectionTable.Port: LogThrottle]>([:])
  private let counters = Dictionary(
    uniqueKeysWithValues: Outcome.allCases.map {
      ($0, Counter(label: "proglog_connections_proxy_headers_total", dimensions: [("outcome", $0.rawValue)]))
    })

  init(balancers: [IPNetwork], logger: Logger) {
    self.balancers = balancers
    self.logger = logger
  }

  func lists(_ peer: SocketAddress?) -> Bool { balancers.contains { peer?.ipAddress.map($0.contains) ?? false } }

  func count(_ outcome: Outcome) { counters[outcome]?.increment() }

  /// A balancer that sends no header lets its clients send their own, which no server can tell from the balancer's.
  func reportAbsence(on port: ConnectionTable.Port, of peer: SocketAddress?) {
    count(.absent)
    // No rights depend on the address of a probe.
    guard port != .ops, let peer else { return }
    let leftOut = absenceThrottles.withLock {
      $0[port, default: LogThrottle(interval: Self.absenceInterval)].admit(at: .now())
    }
    guard let leftOut else { return }
    logger.warning(
      "an address in --proxy-protocol-from sent no PROXY header",
      metadata: [
        "peer": "\(peer)", "port": "\(port)", "left_out": "\(leftOut)",
        "what_to_do": "if that is a load balancer, make it send the header, or its clients can claim any address",
      ])
  }

  func reportRefusal(_ outcome: Outcome, of peer: SocketAddress?, because reason: String) {
    // A socket has no address once it was reset, which health checks do at once.
    guard let peer else { return }
    count(outcome)
    guard let leftOut = throttle.withLock({ $0.admit(at: .now()) }) else { return }
    let remedy =
      outcome == .unlisted
      ? "if that is your load balancer, add its address to --proxy-protocol-from" : "check the load balancer's settings"
    logger.warning(
      "refused a PROXY header",
      metadata: ["peer": "\(peer)", "why": "\(reason)", "what_to_do": "\(remedy)", "left_out": "\(leftOut)"])
  }
}
