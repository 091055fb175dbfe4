import GRPCCore
import GRPCNIOTransportHTTP2Posix
import GRPCProtobuf
import ProgLogAPI
import Synchronization

/// Keeps the calls of one gRPC client within the pinned cluster.
///
/// Each call names the cluster, so that the node of another one refuses it. The first call on each TCP connection also
/// waits until the node has said which cluster it is in, which is how the pin learns the ID.
///
/// A call that may be forwarded also waits until the leader has answered by that way. A leader that hangs looks like
/// one that is out of reach, and a member would pass the call on to it all the same, with an unknown outcome.
final class ClusterCheck: ClientInterceptor {
  private struct State {
    /// The client owns its interceptors.
    weak var connection: Node.Connection?
    /// The socket on which a node of the cluster has last answered.
    var verifiedSocket: String?
    /// The latest question that the leader has answered.
    var leaderCheck: (socket: String, asked: ContinuousClock.Instant)?
  }

  /// It is shorter than the time that a client waits before it detours around a leader that it has lost.
  private static let leaderCheckLifetime = Duration.seconds(1)

  /// Set during the check's own calls.
  @TaskLocal private static var isChecking = false

  private let pin: ClusterPin
  private let state = Mutex(State())

  private init(pin: ClusterPin) {
    self.pin = pin
  }

  /// The check runs before `interceptors`, so a call that it stops counts as not sent.
  static func connection(
    over transport: ServerTransport, pin: ClusterPin, interceptors: [any ClientInterceptor]
  ) -> (connection: Node.Connection, check: ClusterCheck) {
    let check = ClusterCheck(pin: pin)
    let connection = GRPCClient(transport: transport.http2, interceptors: [check] + interceptors)
    check.state.withLock { $0.connection = connection }
    return (connection, check)
  }

  func intercept<Input: Sendable, Output: Sendable>(
    request: StreamingClientRequest<Input>, context: ClientContext,
    next: @concurrent (StreamingClientRequest<Input>, ClientContext) async throws -> StreamingClientResponse<Output>
  ) async throws -> StreamingClientResponse<Output> {
    guard !Self.isChecking else { return try await next(request, context) }
    // A status names its cluster, and its caller gives that to the pin.
    if context.descriptor != Proglog_Admin_V1_Admin.Method.GetStatus.descriptor {
      // The deadline of the waiting call ends the questions too.
      if !self.isVerified(context.socket) {
        let tracker = CallTracker()
        _ = try await self.servers(options: .defaults, tracker: tracker)
        guard tracker.socket == context.socket else { throw Self.reconnected }
      }
      if CallTracker.current?.allowsForwarding == true { try await self.awaitLeader(on: context.socket) }
    }
    var request = request
    if let id = self.pin.id { request.metadata.addString(id, forKey: Destination.clusterKey) }
    return try await next(request, context)
  }

  private static let reconnected = RPCError(code: .unavailable, message: "it has closed the connection: try again")

  private func isVerified(_ socket: String?) -> Bool { self.state.withLock { $0.verifiedSocket == socket } }

  /// Sends a stream without records. It needs no right and changes nothing.
  private func awaitLeader(on socket: String) async throws {
    let now = ContinuousClock.now
    let (connection, last) = self.state.withLock { ($0.connection, $0.leaderCheck) }
    if let last, last.socket == socket, now < last.asked + Self.leaderCheckLifetime { return }
    guard let connection else { throw Self.reconnected }
    let tracker = CallTracker(allowsForwarding: true)
    do {
      try await self.checking(with: tracker) {
        try await Log_V2_Log.Client(wrapping: connection).produceStream { _ in
        } onResponse: {
          for try await _ in $0.messages {}
        }
      }
    } catch let error as RPCError where error.code == .unimplemented {
      // The first release forwards nothing, and `logctl cluster` must still reach it.
    } catch let error as RPCError where ProgLogError.info(of: error)?.reason == LogReason.leadershipLost.rawValue {
      throw RPCError(code: .unavailable, message: "it has lost its leader: try again")
    }
    guard tracker.socket == socket else { throw Self.reconnected }
    self.state.withLock { $0.leaderCheck = (socket, now) }
  }

  private func checking<Result>(with tracker: CallTracker, _ call: () async throws -> Result) async throws -> Result {
    try await Self.$isChecking.withValue(true) {
      try await CallTracker.$current.withValue(tracker) { try await call() }
    }
  }

  /// Asks the node for its cluster's servers.
  ///
  /// - Throws: gRPC's errors, also if it is in another cluster.
  func servers(options: CallOptions, tracker: CallTracker) async throws -> [ClusterServer] {
    try await self.checking(with: tracker) { try await self.identify(options, tracker) }
  }

  private func identify(_ options: CallOptions, _ tracker: CallTracker) async throws -> [ClusterServer] {
    guard let connection = self.state.withLock({ $0.connection }) else { throw Self.reconnected }
    let response = try await Log_V1_Log.Client(wrapping: connection).getServers(.init(), options: options) { $0 }
    let servers = try response.message.servers.map {
      ClusterServer(id: $0.id, address: $0.rpcAddr, isLeader: $0.isLeader)
    }
    let id = Array(response.metadata[stringValues: Destination.clusterKey]).first
    try self.pin.admit(id, hasMembers: !servers.isEmpty)
    let socket = tracker.socket
    // A node in no cluster may yet join another one.
    if !servers.isEmpty { self.state.withLock { $0.verifiedSocket = socket } }
    return servers
  }
}

extension ClientContext {
  /// Tells the TCP connections of one gRPC client apart.
  var socket: String { self.localPeer }
}
