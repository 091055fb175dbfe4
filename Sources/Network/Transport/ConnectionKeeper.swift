package import Basics
import CoreMetrics
package import Logging
package import NIOCore
import Synchronization

/// Carries out what a node's one ``ConnectionTable`` decides, for all its ports. Any thread may call it.
package final class ConnectionKeeper: Sendable {
  package typealias Port = ConnectionTable.Port

  private enum Report: Hashable {
    case displaced
    case refused
    case notAccepted
  }

  private struct State {
    var table: ConnectionTable
    /// A connection is missing here while it moves to another channel.
    var channels: [Int: any Channel] = [:]
    /// The open sockets that the table does not count, by the port that accepted them or took their place.
    var unsettled: [Port: Set<ObjectIdentifier>] = [:]
    var throttles: [Report: LogThrottle] = [:]
  }

  private static let remedy: Logger.MetadataValue =
    "close connections that are not needed, or raise the limit on open files: see docs/operating/sizing.md#file-descriptors"

  package let budget: DescriptorBudget
  private let state: Mutex<State>
  private let logger: Logger
  private let proxyProtocol: ProxyProtocol
  private let displaced = counters(for: Port.listening) {
    Counter(label: "proglog_connections_displaced_total", dimensions: $0)
  }
  private let refused = counters(for: Port.allCases) {
    Counter(label: "proglog_connections_refused_total", dimensions: $0)
  }
  private let acceptFailures = Counter(label: "proglog_connections_failed_accepts_total")

  /// - Parameters:
  ///   - memoryBytes: the limit of the process, if it has one.
  ///   - balancers: the addresses that may name their clients with the PROXY protocol.
  package init(budget: DescriptorBudget, memoryBytes: Int? = nil, balancers: [IPNetwork] = [], logger: Logger) {
    self.budget = budget
    self.logger = logger
    proxyProtocol = ProxyProtocol(balancers: balancers, logger: logger)
    state = Mutex(State(table: ConnectionTable(capacity: budget.connections, memoryBytes: memoryBytes)))
  }

  private static func counters(for ports: [Port], _ make: ([(String, String)]) -> Counter) -> [Port: Counter] {
    Dictionary(uniqueKeysWithValues: ports.map { ($0, make([("port", $0.rawValue)])) })
  }

  package var table: ConnectionTable { state.withLock { $0.table } }
  /// The connections of clients.
  package var channels: [any Channel] { state.withLock { Array($0.channels.values) } }

  /// Makes a listening channel pause instead of running out of descriptors. Call it on the channel's event loop.
  ///
  /// - Parameter port: nil if the listener bounds its connections itself, as gossip's does.
  package func pace(_ listener: any Channel, of port: Port?) throws {
    if port != nil { try listener.syncOptions?.setOption(.maxMessagesPerRead, value: UInt(budget.acceptedAtOnce)) }
    try listener.pipeline.syncOperations.addHandler(AcceptPacer(keeper: self, port: port), position: .first)
  }

  /// Admits a socket that a listener has accepted, and reads its PROXY header. Call it on the socket's loop, before adding handlers.
  package func accept(_ socket: any Channel, on port: Port) throws -> ConnectionLease {
    let lease = admit(socket, on: port)
    try socket.pipeline.syncOperations.addHandler(ProxyHeaderHandler(proxyProtocol, lease: lease))
    return lease
  }

  /// Counts an accepted connection until it closes, and closes another if the table is full.
  package func admit(_ channel: any Channel, on port: Port) -> ConnectionLease {
    let origin = ConnectionLease.Origin(channel.remoteAddress)
    let (id, victim) = state.withLock { state -> (Int, (channel: (any Channel)?, port: Port)?) in
      state.unsettled[port]?.remove(ObjectIdentifier(channel))
      let (id, displaced) = state.table.open(on: port, from: origin.host)
      state.channels[id] = channel
      return (id, displaced.map { (state.channels.removeValue(forKey: $0.id), $0.port) })
    }
    release(id, whenClosed: channel)
    if let victim { displace(victim.channel, of: victim.port, for: port) }
    return ConnectionLease(keeper: self, id: id, port: port, origin: origin)
  }

  private func displace(_ channel: (any Channel)?, of port: Port, for newcomer: Port) {
    displaced[port]?.increment()
    report(.displaced, "closed a waiting connection to accept a new one") {
      ["port": "\(port)", "peer": "\(channel?.remoteAddress.map { "\($0)" } ?? "unknown")"]
    }
    guard let channel else { return }
    noteUnsettled(channel, on: newcomer)
    // TLS would wait five seconds for the client's goodbye, and the port would accept nobody meanwhile.
    if channel.isActive { channel.closeAtOnce() } else { channel.close(promise: nil) }
  }

  private func release(_ id: Int, whenClosed channel: any Channel) {
    channel.closeFuture.whenComplete { _ in
      self.state.withLock { state in
        guard state.channels[id] === channel else { return }
        state.channels[id] = nil
        state.table.close(id)
      }
    }
  }

  private func report(_ kind: Report, _ message: Logger.Message, _ details: () -> Logger.Metadata) {
    guard let leftOut = state.withLock({ $0.throttles[kind, default: LogThrottle()].admit(at: .now()) }) else { return }
    let common: Logger.Metadata = ["limit": "\(budget.limit)", "left_out": "\(leftOut)", "what_to_do": Self.remedy]
    logger.warning(message, metadata: details().merging(common) { $1 })
  }

  // MARK: For listeners

  func noteUnsettled(_ channel: any Channel, on port: Port) {
    let key = ObjectIdentifier(channel)
    state.withLock { _ = $0.unsettled[port, default: []].insert(key) }
    channel.closeFuture.whenComplete { _ in self.state.withLock { _ = $0.unsettled[port]?.remove(key) } }
  }

  func mayAccept(on port: Port) -> Bool {
    state.withLock { $0.unsettled[port]?.count ?? 0 } < budget.unsettledPerPort
  }

  func acceptFailed(_ error: IOError) {
    acceptFailures.increment()
    report(.notAccepted, "cannot accept connections") { ["error": "\(error)"] }
  }

  // MARK: For leases

  fileprivate func activate(_ id: Int, on port: Port, for owner: ConnectionTable.Owner) -> ConnectionTable.Refusal? {
    let refusal = state.withLock { state -> ConnectionTable.Refusal? in
      do throws(ConnectionTable.Refusal) { try state.table.activate(id, on: port, for: owner) } catch { return error }
      return nil
    }
    guard let refusal else { return nil }
    refused[port]?.increment()
    report(.refused, "refused a client that is over its share of connections") {
      ["port": "\(port)", "caller": "\(owner)", "reason": "\(refusal)"]
    }
    return refusal
  }

  fileprivate func owner(of id: Int) -> ConnectionTable.Owner? { state.withLock { $0.table.owner(of: id) } }

  fileprivate func move(_ id: Int, to host: String) { state.withLock { $0.table.move(id, to: host) } }

  fileprivate func rest(_ id: Int) { state.withLock { $0.table.rest(id) } }

  fileprivate func release(_ id: Int) {
    state.withLock { state in
      state.channels[id] = nil
      state.table.close(id)
    }
  }

  fileprivate func detach(_ id: Int) { state.withLock { $0.channels[id] = nil } }

  fileprivate func attach(_ id: Int, to channel: any Channel) -> Bool {
    let isKept = state.withLock { state in
      guard state.table.contains(id) else { return false }
      state.channels[id] = channel
      return true
    }
    if isKept { release(id, whenClosed: channel) }
    return isKept
  }
}

/// The slot of one connection in the node's ``ConnectionTable``.
package final class ConnectionLease: Sendable {
  fileprivate struct Origin {
    let client: SocketAddress?
    let host: String

    init(_ client: SocketAddress?) {
      self.client = client
      host = client?.ipAddress ?? "unknown"
    }
  }

  fileprivate let keeper: ConnectionKeeper
  fileprivate let id: Int
  let port: ConnectionTable.Port
  private let origin: Mutex<Origin>

  fileprivate init(keeper: ConnectionKeeper, id: Int, port: ConnectionTable.Port, origin: Origin) {
    self.keeper = keeper
    self.id = id
    self.port = port
    self.origin = Mutex(origin)
  }

  /// The address that rights, shares and log lines go by. Behind a load balancer it is not the socket's, and is known once the
  /// client's first byte has arrived.
  package var client: SocketAddress? { origin.withLock { $0.client } }

  private var address: String { origin.withLock { $0.host } }

  /// Names the client on whose behalf the connection was made.
  package func attribute(to client: SocketAddress) {
    origin.withLock { $0 = Origin(client) }
    keeper.move(id, to: address)
  }

  /// Until the connection is active, its address stands for the caller.
  package var owner: ConnectionTable.Owner { keeper.owner(of: id) ?? .address(address, port) }

  /// Counts the connection against its caller's share, after which no other displaces it.
  ///
  /// - Parameter user: nil on a node without logins.
  /// - Returns: why the request must be refused; nil if it may be served.
  package func activate(user: String?) -> ConnectionTable.Refusal? {
    keeper.activate(id, on: port, for: .init(user: user, address: address, port: port))
  }

  /// As ``activate(user:)``, for an event stream of one of `team`'s topics.
  package func activateStream(user: String?, team: String) -> ConnectionTable.Refusal? {
    keeper.activate(id, on: .streams, for: .init(user: user, address: address, port: .streams, team: team))
  }

  /// Lets the connection be displaced again, because it has no request.
  package func rest() { keeper.rest(id) }

  /// Gives up the slot, for a connection that another part of the budget counts from now on.
  package func release() { keeper.release(id) }

  /// Keeps the slot when the channel closes, because its socket goes on in another. ``attach(to:)`` or ``release()`` must follow.
  package func detach() { keeper.detach(id) }

  /// - Returns: false if the connection was displaced meanwhile, and must be closed.
  package func attach(to channel: any Channel) -> Bool { keeper.attach(id, to: channel) }
}
