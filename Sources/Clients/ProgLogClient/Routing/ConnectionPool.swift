import GRPCCore
import GRPCNIOTransportHTTP2Posix
import ProgLogAPI
import Synchronization

/// A server and the connection to it.
struct Node: Sendable {
  typealias Connection = GRPCClient<HTTP2ClientTransport.Posix>

  let address: NodeAddress
  let connection: Connection
  /// `nil`: plaintext.
  let tls: ServerTLS?
  let check: ClusterCheck
  let link: Link
  /// The server was not chosen for its role, but because it is within reach.
  var isDetour = false
  /// The address may be a balancer's, so another connection may reach another member.
  var mayBeAnyMember = false
  /// Whether it may pass calls on to the leader.
  var allowsForwarding = false

  var log: Log_V1_Log.Client<HTTP2ClientTransport.Posix> { Log_V1_Log.Client(wrapping: self.connection) }
  /// Records of topics.
  var topics: Log_V2_Log.Client<HTTP2ClientTransport.Posix> { Log_V2_Log.Client(wrapping: self.connection) }
  var members: Log_V2_Groups.Client<HTTP2ClientTransport.Posix> { .init(wrapping: self.connection) }
  var groups: Proglog_Admin_V1_Groups.Client<HTTP2ClientTransport.Posix> { .init(wrapping: self.connection) }
  var queues: Log_V2_Queues.Client<HTTP2ClientTransport.Posix> { .init(wrapping: self.connection) }
  var queueAdministration: Proglog_Admin_V1_Queues.Client<HTTP2ClientTransport.Posix> {
    .init(wrapping: self.connection)
  }
  var topicAdministration: Proglog_Admin_V1_Topics.Client<HTTP2ClientTransport.Posix> {
    Proglog_Admin_V1_Topics.Client(wrapping: self.connection)
  }
}

/// One connection for each server, made when it is first needed; others for those who read many partitions.
final class ConnectionPool: Sendable {
  /// Where a connection goes, and the name that the server is to have.
  struct Target: Sendable, Hashable {
    var address: NodeAddress
    /// `nil`: the address's host.
    var serverName: String?
    /// The connection group, for streams that read partitions; other calls use 0. See ``PartitionStreams``.
    var group = 0

    /// The group of a connection that carries only questions about the servers.
    static let questionGroup = -1
    /// The group of calls that cannot be repeated. Their connection outlasts a pause, and would then deliver other calls
    /// that have long been repeated elsewhere.
    static let unrepeatableGroup = -2
  }

  private struct State {
    var nodes: [Target: Node] = [:]
    var material: TLSMaterial?
    var isShutDown = false
  }

  let pin: ClusterPin
  private let security: ClientSecurity
  private let transport: HTTP2ClientTransport.Posix.Config
  private let closesWhenSilent: Bool
  private let maximumMessageBytes: Int
  private let run: @Sendable (Node.Connection) -> Void
  private let state: Mutex<State>

  /// - Parameter run: is given each new connection, to run it until it has ended.
  /// - Throws: ``ProgLogError/invalidTLS(file:reason:)``.
  init(
    _ configuration: ClientConfiguration, transport: HTTP2ClientTransport.Posix.Config,
    run: @escaping @Sendable (Node.Connection) -> Void
  ) throws(ProgLogError) {
    self.security = configuration.security
    self.transport = transport
    self.closesWhenSilent = configuration.closesWhenSilent
    self.maximumMessageBytes = configuration.maximumMessageBytes
    self.pin = configuration.pin ?? ClusterPin()
    self.run = run
    self.state = Mutex(State(material: try configuration.security.material()))
  }

  /// - Throws: ``ProgLogError/invalidTLS(file:reason:)``, or ``ProgLogError/closed``.
  func node(at target: Target) throws(ProgLogError) -> Node {
    let result = self.state.withLock { state -> Result<(Node, isNew: Bool), ProgLogError> in
      if let node = state.nodes[target] { return .success((node, false)) }
      if state.isShutDown { return .failure(.closed) }
      var config = self.transport
      if target.group > 0 {
        config.http2.targetWindowSize = min(
          config.http2.targetWindowSize, PartitionStreams.windowBytes(of: target.group))
      }
      let link = Link(maximumBytes: self.maximumMessageBytes + self.transport.http2.targetWindowSize)
      let isSecure = state.material != nil
      config.channelDebuggingCallbacks.onCreateTCPConnection = { [weak self, closesWhenSilent] in
        // gRPC connects again by itself when a server asks for that, as it does before a certificate ends.
        if isSecure { self?.reloadMaterial() }
        return link.attach(to: $0, isSecure: isSecure, closesWhenSilent: closesWhenSilent)
      }
      do throws(ProgLogError) {
        let transport = try self.security.transport(
          to: target.address, serverName: target.serverName, material: state.material, config: config,
          closesWhenSilent: false)
        let (connection, check) = ClusterCheck.connection(
          over: transport, pin: self.pin, interceptors: self.security.interceptors)
        let node = Node(address: target.address, connection: connection, tls: transport.tls, check: check, link: link)
        state.nodes[target] = node
        return .success((node, true))
      } catch {
        return .failure(error)
      }
    }
    let (node, isNew) = try result.get()
    if isNew { self.run(node.connection) }
    guard node.link.isGivenUp else { return node }
    self.discard(node)
    return try self.node(at: target)
  }

  /// The usual connection, or a second one while that is busy. A question would wait behind the records there until another server's
  /// answer cancels it, and SwiftNIO can then take its late answer for an error of the whole connection.
  func nodeForQuestion(at target: Target) throws(ProgLogError) -> Node {
    let usual = try self.node(at: target)
    guard usual.link.isBusy else { return usual }
    return try self.node(
      at: Target(address: target.address, serverName: target.serverName, group: Target.questionGroup))
  }

  /// Gives up a connection on which nothing came: one whose peer is gone without a word would swallow the next calls too.
  /// Calls that are still on it end by themselves.
  func discard(_ node: Node) {
    let dropped = self.state.withLock { state in
      let targets = state.nodes.filter { $0.value.connection === node.connection }.keys
      return targets.compactMap { state.nodes.removeValue(forKey: $0) }
    }
    for node in dropped { node.connection.beginGracefulShutdown() }
  }

  func holds(_ node: Node) -> Bool {
    self.state.withLock { $0.nodes.values.contains { $0.connection === node.connection } }
  }

  /// Lets go of connections to servers that are none any more, once their calls have ended.
  func keepOnly(_ addresses: Set<NodeAddress>) {
    let dropped = self.state.withLock { state in
      let targets = state.nodes.keys.filter { !addresses.contains($0.address) }
      return targets.compactMap { state.nodes.removeValue(forKey: $0) }
    }
    for node in dropped { node.connection.beginGracefulShutdown() }
  }

  /// Looks whether the files of TLS are others, and makes connections anew then. Files that do not fit together, as when only
  /// one of them has been written yet, change nothing.
  func reloadMaterial() {
    guard let material = try? self.security.material() else { return }
    let dropped = self.state.withLock { state -> [Node] in
      guard material != state.material else { return [] }
      let probe = NodeAddress(host: "127.0.0.1", port: 1)
      let isUsable =
        (try? self.security.transport(
          to: probe, serverName: nil, material: material, config: self.transport)) != nil
      guard isUsable else { return [] }
      state.material = material
      defer { state.nodes = [:] }
      return Array(state.nodes.values)
    }
    for node in dropped { node.connection.beginGracefulShutdown() }
  }

  /// Lets calls come to their end, and takes no others.
  func shutDown() {
    let nodes = self.state.withLock { state in
      state.isShutDown = true
      defer { state.nodes = [:] }
      return Array(state.nodes.values)
    }
    for node in nodes { node.connection.beginGracefulShutdown() }
  }
}
