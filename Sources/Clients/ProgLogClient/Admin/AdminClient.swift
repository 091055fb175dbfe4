import Basics
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import NIOCore
package import ProgLogAPI

/// Asks nodes about their cluster, and asks for changes of it.
///
/// Unless it is given ``connections``, it makes a connection for each call: a tool's calls are rare, and whom to ask changes. Every
/// call throws ``AdminError``, or `CancellationError`.
package struct AdminClient: Sendable {
  typealias Stub = Proglog_Admin_V1_Admin.Client<HTTP2ClientTransport.Posix>

  /// A lost SYN is sent again after one second and after three (RFC 6298 §2.1, §5.5), and a machine that is gone answers none.
  package static let defaultConnectionTimeout = Duration.seconds(5)

  /// For one call and its connection.
  package var timeout: Duration
  /// For the connection, so that a node that is gone does not use up the time of those that are asked after it.
  package var connectionTimeout: Duration
  package var security: ClientSecurity
  /// `nil`: each call has a connection of its own.
  package var connections: MemberConnections?
  /// Set by a search for the leader, which need not wait for a node that hangs.
  var bypass: Bypass?
  /// `nil`: it talks to nodes of any cluster. Calls on ``connections`` are not checked either.
  package var pin: ClusterPin?
  /// An advertised address that may be out of reach, and the shorter time in which it must take a call.
  var trial: (address: NodeAddress, timeout: Duration)?
  var allowsForwarding = false
  /// Whether a change waits for its timeout on a silent connection. Nodes and the operator would rather look again soon.
  var changesOutlastPauses = false
  var addressee: Addressee?
  /// See ``NodeCalls``. It does not apply to ``connections``.
  var firstByte: UInt8?

  package init(
    timeout: Duration, connectionTimeout: Duration = AdminClient.defaultConnectionTimeout,
    security: ClientSecurity = .plaintext, connections: MemberConnections? = nil, pin: ClusterPin? = .current
  ) {
    self.pin = pin
    self.connections = connections
    self.timeout = timeout
    self.security = security
    self.connectionTimeout = min(connectionTimeout, timeout)
  }

  package func status(of address: NodeAddress) async throws -> NodeReport {
    try await self.call(address, changes: false) { admin, options in
      let report = try NodeReport(try await admin.getStatus(Proglog_Admin_V1_GetStatusRequest(), options: options))
      try self.pin?.admit(report.clusterID, hasMembers: !report.members.isEmpty)
      return report
    }
  }

  /// Begins a cluster of that node alone, and returns its id.
  ///
  /// - Parameter clusterID: `nil`: the node makes one.
  package func bootstrap(_ address: NodeAddress, clusterID: String?) async throws -> String {
    var request = Proglog_Admin_V1_BootstrapRequest()
    request.clusterID = clusterID ?? ""
    let message = request
    return try await self.call(address, changes: true) { admin, options in
      try await admin.bootstrap(message, options: options).clusterID
    }
  }

  /// A node repeats this request until it is a member.
  package func join(
    _ request: Proglog_Admin_V1_JoinRequest, at address: NodeAddress
  ) async throws -> Proglog_Admin_V1_JoinResponse {
    try await self.call(address, changes: true) { admin, options in
      let response = try await admin.join(request, options: options)
      guard [.done, .changed, .wait].contains(response.step) else {
        throw ProgLogError.protocolViolation("it answered a Join with a step that this program does not know")
      }
      return response
    }
  }

  /// Adds a learner.
  ///
  /// - Returns: the members as they are then; so do the other changes.
  package func add(
    _ node: NodeIdentity, memberAddress: String, at address: NodeAddress
  ) async throws
    -> [ClusterMember]
  {
    var request = Proglog_Admin_V1_AddMemberRequest()
    request.node = node.message
    request.rpcAddr = memberAddress
    let message = request
    return try await self.change(address) { admin, options in try await admin.addMember(message, options: options) }
  }

  package func promote(_ name: String, at address: NodeAddress) async throws -> [ClusterMember] {
    var request = Proglog_Admin_V1_PromoteMemberRequest()
    request.id = name
    let message = request
    return try await self.change(address) { admin, options in
      try await admin.promoteMember(message, options: options)
    }
  }

  package func demote(_ name: String, at address: NodeAddress) async throws -> [ClusterMember] {
    var request = Proglog_Admin_V1_DemoteMemberRequest()
    request.id = name
    let message = request
    return try await self.change(address) { admin, options in try await admin.demoteMember(message, options: options) }
  }

  package func remove(_ name: String, at address: NodeAddress) async throws -> [ClusterMember] {
    var request = Proglog_Admin_V1_RemoveMemberRequest()
    request.id = name
    let message = request
    return try await self.change(address) { admin, options in try await admin.removeMember(message, options: options) }
  }

  /// Hands leadership over, and returns the name of who leads then.
  ///
  /// - Parameter name: `nil`: to whoever is the most caught up.
  package func transferLeadership(to name: String?, at address: NodeAddress) async throws -> String {
    var request = Proglog_Admin_V1_TransferLeadershipRequest()
    request.id = name ?? ""
    let message = request
    return try await self.call(address, changes: true) { admin, options in
      try await admin.transferLeadership(message, options: options).leaderID
    }
  }

  /// Has a node that hears no leader go on alone, as another cluster with its log.
  ///
  /// - Parameters:
  ///   - clusterID: that is given up.
  ///   - newClusterID: `nil`: the node makes one. With one, the same call may be made again.
  ///   - lastIndex: the end of the node's log, as its status showed it.
  package func recover(
    _ address: NodeAddress, abandoning clusterID: String, newClusterID: String?, lastIndex: UInt64,
    usesArchive: Bool = true
  ) async throws -> Proglog_Admin_V1_RecoverResponse {
    var request = Proglog_Admin_V1_RecoverRequest()
    request.clusterID = clusterID
    request.newClusterID = newClusterID ?? ""
    request.lastIndex = lastIndex
    request.useArchive = usesArchive
    let message = request
    return try await self.call(address, changes: true) { admin, options in
      try await admin.recover(message, options: options)
    }
  }

  private func change(
    _ address: NodeAddress,
    _ body: @escaping @Sendable (Stub, CallOptions) async throws -> Proglog_Admin_V1_ChangeResponse
  ) async throws -> [ClusterMember] {
    try await self.call(address, changes: true) { admin, options in
      try ClusterMember.list(try await body(admin, options).members)
    }
  }

  func call<Result: Sendable>(
    _ address: NodeAddress, changes: Bool, _ body: @escaping @Sendable (Stub, CallOptions) async throws -> Result
  ) async throws -> Result {
    try await self.connect(address, changes: changes) { connection, options in
      try await body(Stub(wrapping: connection), options)
    }
  }

  /// Runs `body` once, with a connection.
  ///
  /// - Parameter changes: whether something may have been done when no answer comes, so that the call is not to be
  ///   repeated.
  func connect<Result: Sendable>(
    _ address: NodeAddress, changes: Bool,
    _ body: @escaping @Sendable (Node.Connection, CallOptions) async throws -> Result
  ) async throws -> Result {
    guard let tracer = CallSpan.programTracer else {
      return try await self.connect(
        address, CallTracker(allowsForwarding: self.allowsForwarding), changes: changes, body)
    }
    return try await CallSpan.following(address, with: tracer) { span in
      try await self.connect(
        address, CallTracker(span: span, allowsForwarding: self.allowsForwarding), changes: changes, body)
    }
  }

  /// `withGRPCClient` cancels the connection together with the call, and grpc-swift then never resumes a call that was about to
  /// wait for it. The connection has a task of its own, so that it outlasts the call.
  private static func whileConnected<Result>(
    _ client: Node.Connection, _ call: () async throws -> Result
  ) async throws -> Result {
    let connection = Task { try await client.runConnections() }
    defer { connection.cancel() }
    let result = try await call()
    client.beginGracefulShutdown()
    await withTaskCancellationHandler {
      _ = await connection.result
    } onCancel: {
      connection.cancel()
    }
    return result
  }

  private func connect<Result: Sendable>(
    _ address: NodeAddress, _ tracker: CallTracker, changes: Bool,
    _ body: @escaping @Sendable (Node.Connection, CallOptions) async throws -> Result
  ) async throws -> Result {
    var tls: ServerTLS?
    var shared: MemberConnection?
    let trial = self.trial.flatMap { $0.address == address ? $0.timeout : nil }
    let connectionTimeout = min(trial ?? self.connectionTimeout, self.connectionTimeout)
    // A connection that was discarded meanwhile closes with its last reference.
    defer { withExtendedLifetime(shared) {} }
    do {
      let call: @Sendable () async throws -> Result
      shared = try await self.connections?.connection(to: address, security: self.security)
      if let shared {
        tls = shared.tls
        call = { try await self.run(body, on: shared.client, tracker) }
      } else {
        var config = HTTP2ClientTransport.Posix.Config.defaults
        let isAwaited = changes && self.changesOutlastPauses
        config.channelDebuggingCallbacks.onCreateTCPConnection = { [firstByte] channel in
          let watched = channel.closeWhenSilent(.grpc) { isAwaited }
          guard let firstByte else { return watched }
          return watched.flatMap { channel.pipeline.addHandler(FirstByteWriter(firstByte), position: .first) }
        }
        let transport = try self.security.transport(
          to: address, serverName: nil, material: try self.security.material(), config: config,
          closesWhenSilent: false)
        tls = transport.tls
        call = {
          let client = self.connection(over: transport)
          return try await Self.whileConnected(client) { try await self.run(body, on: client, tracker) }
        }
      }
      return try await withThrowingTaskGroup(of: Result?.self) { group in
        group.addTask { try await call() }
        group.addTask {
          try await Task.sleep(for: connectionTimeout)
          guard tracker.giveUp() else { return nil }
          throw RPCError(code: .unavailable, message: "no connection within \(connectionTimeout)")
        }
        if let bypass = self.bypass, bypass.address == address {
          group.addTask {
            guard let leader = await self.successor(bypass, unlessOpened: tracker), tracker.giveUp() else { return nil }
            throw Bypassed(leader: leader)
          }
        }
        defer { group.cancelAll() }
        while let answer = try await group.next() {
          if let answer { return answer }
        }
        preconditionFailure("a call to \(address) ended without an answer and without an error")
      }
    } catch {
      if let shared { self.connections?.discard(shared) }
      if Task.isCancelled { throw CancellationError() }
      if let bypassed = error as? Bypassed {
        throw AdminError.notLeader(address: address.description, leader: bypassed.leader)
      }
      // The node of another cluster may refuse this caller before it says which cluster it is in.
      if trial != nil, !tracker.wasOpened, let refusal = error as? RPCError, refusal.code == .unauthenticated {
        throw AdminError.failed(.unreachable(address: address.description, cause: refusal.message))
      }
      throw AdminError(
        error, address: address, tls: tls, wasOpened: tracker.wasOpened, changes: changes, timeout: self.timeout)
    }
  }

  private func connection(over transport: ServerTransport) -> Node.Connection {
    let interceptors = (self.addressee.map { [$0] } ?? []) + self.security.interceptors
    guard let pin else { return GRPCClient(transport: transport.http2, interceptors: interceptors) }
    return ClusterCheck.connection(over: transport, pin: pin, interceptors: interceptors).connection
  }

  private func run<Result: Sendable>(
    _ body: @Sendable (Node.Connection, CallOptions) async throws -> Result, on client: Node.Connection,
    _ tracker: CallTracker
  ) async throws -> Result {
    var options = CallOptions.defaults
    options.timeout = self.timeout
    return try await tracker.ensuringCancellation(
      by: { client.beginGracefulShutdown() },
      { try await CallTracker.$current.withValue(tracker) { try await body(client, options) } })
  }
}
