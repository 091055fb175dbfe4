package import Certificates
import FoundationEssentials
package import NIOCore

/// Gives connections their TLS: one set of files for clients, another for nodes. Each can be replaced while the node runs.
package struct NodeTLS: Sendable {
  package let server: ReloadableTLS
  package let peer: ReloadableTLS
  package let watch: CertificateWatch
  let reports: HandshakeReports
  /// The certificates that Kafka's listeners have of their own, by the listeners' names.
  package var listeners: [String: ListenerTLS] = [:]
  /// Whether callers of gRPC and HTTP may show a token in place of a certificate. Nodes never may.
  package var takesTokens = false

  /// - Throws: `TLSMaterialError` for files that are wrong.
  package init(
    server: NodeTLSFiles, peer: NodeTLSFiles, watch: CertificateWatch, reports: HandshakeReports
  ) async throws {
    self.watch = watch
    self.server = try await ReloadableTLS(server.sources, profile: .server)
    self.peer = try await ReloadableTLS(peer.sources, profile: .node)
    self.reports = reports
  }

  /// The fingerprints of the certificates that new connections currently use.
  package var fingerprints: NodeFingerprints {
    var fingerprints = NodeFingerprints(server: .init(server.current.material), peer: .init(peer.current.material))
    fingerprints.areListenersLoaded = listeners.mapValues { $0.current != nil }
    return fingerprints
  }

  /// For one who calls the gRPC API.
  ///
  /// - Parameters:
  ///   - isNode: whether both sides use the certificates of nodes.
  ///   - onEnding: gets the event in place of the pipeline, on any thread.
  /// - Returns: who that is, once the handshake is through.
  package func secureClient(
    _ channel: any Channel, lease: ConnectionLease, isNode: Bool,
    onEnding: @escaping @Sendable (ConnectionEnding) -> Void
  ) throws -> () -> CertificateIdentity? {
    if isNode { return try secure(channel, peer.current, for: .node, port: .peer, lease: lease, onEnding: onEnding) }
    return try secure(
      channel, server.current, for: takesTokens ? .guest : .client, port: .rpc, lease: lease, onEnding: onEnding)
  }

  /// For a client of Kafka.
  ///
  /// - Returns: who that is, once the handshake is through.
  package func secureKafkaClient(
    _ channel: any Channel, lease: ConnectionLease, on listener: String, as caller: TLSContexts.Caller
  ) throws -> () -> CertificateIdentity? {
    try secure(
      channel, listeners[listener]?.current ?? server.current, for: caller, port: .kafka, listener: listener,
      lease: lease)
  }

  /// For one who calls the HTTP API.
  package func secureHTTPClient(_ channel: any Channel, lease: ConnectionLease, takesPasswords: Bool = false) throws {
    _ = try secure(
      channel, server.current, for: takesPasswords || takesTokens ? .httpGuest : .httpClient,
      port: takesPasswords ? .registry : .http, lease: lease)
  }

  /// For a node that calls.
  ///
  /// - Returns: who that is, once the handshake is through.
  package func securePeer(_ channel: any Channel) throws -> () -> CertificateIdentity? {
    try secure(channel, peer.current, for: .node, port: .peer)
  }

  /// For a node that is called.
  ///
  /// - Parameter host: what its certificate has to name.
  /// - Returns: who that is, once the handshake is through.
  package func secureDialed(_ channel: any Channel, host: String) throws -> () -> CertificateIdentity? {
    let contexts = peer.current
    try contexts.addClientHandlers(
      to: channel.pipeline.syncOperations, serverName: host, requiring: .node, revocation: watch.revocation)
    return try follow(channel, contexts, .dialed)
  }

  private func secure(
    _ channel: any Channel, _ contexts: TLSContexts, for caller: TLSContexts.Caller, port: HandshakeReports.Port,
    listener: String? = nil, lease: ConnectionLease? = nil, onEnding: (@Sendable (ConnectionEnding) -> Void)? = nil
  ) throws -> () -> CertificateIdentity? {
    let pipeline = channel.pipeline.syncOperations
    try contexts.addServerHandlers(to: pipeline, for: caller, revocation: watch.revocation)
    // Members have few connections, and large writes are their usual work.
    if port != .peer { try pipeline.addHandler(PiecewiseFlushHandler()) }
    return try follow(channel, contexts, port, listener: listener, lease: lease, onEnding: onEnding)
  }

  private func follow(
    _ channel: any Channel, _ contexts: TLSContexts, _ port: HandshakeReports.Port, listener: String? = nil,
    lease: ConnectionLease? = nil, onEnding: (@Sendable (ConnectionEnding) -> Void)? = nil
  ) throws -> () -> CertificateIdentity? {
    let pipeline = channel.pipeline.syncOperations
    let admission = try pipeline.handler(type: PeerAdmissionHandler.self)
    let watcher = HandshakeWatcher(port: port, listener: listener, reports: reports, lease: lease) {
      guard let (identity, validity) = admission.peer else { return }
      let isOfNodes = port == .peer || port == .dialed
      let connection = CertificateWatch.Connection(
        channel: channel, peer: identity, validity: validity, files: isOfNodes ? peer : server,
        onEnding: onEnding ?? { channel.pipeline.fireUserInboundEventTriggered($0) })
      // The other node ends the connection with this one's certificate, so both must prepare for that.
      watch.add(connection, until: isOfNodes ? min(validity.end, contexts.material.end) : validity.end)
    }
    try pipeline.addHandler(watcher, position: .after(admission))
    return { [weak admission] in admission?.identity }
  }
}

extension NodeTLSFiles {
  fileprivate var sources: TLSSources { TLSSources(certificate: certificate, key: key, trust: authorities) }
}
