import GRPCCore
import GRPCNIOTransportHTTP2Posix
import ProgLogAPI
import Synchronization

/// The connection that a node keeps to each other member, for the short calls of its ``AdminClient``s.
///
/// A request that is written to a dead connection has an unknown outcome, and must not be sent again. So a connection has to answer
/// a health check before each further call, and is replaced if it does not. That also skips gRPC's wait between attempts to connect.
package final class MemberConnections: Sendable {
  /// Calls on these connections have this metadata, so that a server that stops does not wait long for a member that hangs.
  package static let metadataKey = "proglog-member"
  /// Each takes a file descriptor of the node's reserve. A call to a further address gets a connection of its own.
  private static let maximumCount = 16

  private struct State {
    var connections: [NodeAddress: MemberConnection] = [:]
    var isClosed = false
  }

  private let checkTimeout: Duration
  private let maximumAge: Duration
  private let state = Mutex(State())

  /// - Parameters:
  ///   - checkTimeout: for the health check. A member that is slower only costs a new connection.
  ///   - maximumAge: ends connections to members that have left, and has the certificates of the others verified again. The default is
  ///     below the 15 minutes after which a server closes an idle connection.
  package init(checkTimeout: Duration = .seconds(1), maximumAge: Duration = .seconds(300)) {
    self.checkTimeout = checkTimeout
    self.maximumAge = maximumAge
  }

  /// Closes each connection once its calls have ended. Later calls get connections of their own.
  package func close() { self.state.withLock { $0 = State(isClosed: true) } }

  /// Returns a connection with the present certificates, which is new or has just answered.
  func connection(to address: NodeAddress, security: ClientSecurity) async throws -> MemberConnection {
    let material = try security.material()
    if let kept = self.state.withLock({ $0.connections[address] }) {
      if kept.material == material, await kept.answers(within: self.checkTimeout) { return kept }
      try Task.checkCancellation()
      self.discard(kept)
    }
    return try self.state.withLock { state in
      // Another call may have made one meanwhile.
      if let made = state.connections[address], made.material == material { return made }
      let made = try MemberConnection(to: address, security: security, material: material, maximumAge: self.maximumAge)
      {
        [weak self] in self?.discardExpired()
      }
      if !state.isClosed, state.connections.count < Self.maximumCount { state.connections[address] = made }
      return made
    }
  }

  /// Gives the connection to no further call. Those that are on it go on.
  func discard(_ connection: MemberConnection) {
    self.state.withLock { state in state.connections = state.connections.filter { $0.value !== connection } }
  }

  private func discardExpired() {
    self.state.withLock { state in state.connections = state.connections.filter { $0.value.expiry > .now } }
  }
}

/// A connection that stays open for as long as ``MemberConnections`` or a call holds it.
final class MemberConnection: Sendable {
  let client: Node.Connection
  /// `nil`: plaintext.
  let tls: ServerTLS?
  fileprivate let material: TLSMaterial?
  fileprivate let expiry: ContinuousClock.Instant
  private let tasks: [Task<Void, any Error>]

  fileprivate init(
    to address: NodeAddress, security: ClientSecurity, material: TLSMaterial?, maximumAge: Duration,
    onExpiry: @escaping @Sendable () -> Void
  ) throws {
    let transport = try security.transport(to: address, serverName: nil, material: material, config: .defaults)
    let client = GRPCClient(transport: transport.http2, interceptors: [Interceptor()] + security.interceptors)
    let expiry = ContinuousClock.now + maximumAge
    self.client = client
    self.tls = transport.tls
    self.material = material
    self.expiry = expiry
    // The tasks are detached because the connection outlives the call that makes it, and must not inherit its trace.
    self.tasks = [
      Task.detached { try await client.runConnections() },
      Task.detached {
        while ContinuousClock.now < expiry { try await Task.sleep(until: expiry) }
        onExpiry()
      },
    ]
  }

  deinit { for task in self.tasks { task.cancel() } }

  fileprivate func answers(within timeout: Duration) async -> Bool {
    var options = CallOptions.defaults
    options.timeout = timeout
    let health = Grpc_Health_V1_Health.Client(wrapping: self.client)
    return (try? await health.check(Grpc_Health_V1_HealthCheckRequest(), options: options)) != nil
  }

  private struct Interceptor: ClientInterceptor {
    func intercept<Input: Sendable, Output: Sendable>(
      request: StreamingClientRequest<Input>, context: ClientContext,
      next: @concurrent (StreamingClientRequest<Input>, ClientContext) async throws -> StreamingClientResponse<Output>
    ) async throws -> StreamingClientResponse<Output> {
      var request = request
      request.metadata.addString("1", forKey: MemberConnections.metadataKey)
      return try await next(request, context)
    }
  }
}
