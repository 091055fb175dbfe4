import Authorization
import BearerTokens
package import Broker
import Certificates
import ConfigFiles
import KafkaServer
import Logging
package import Transport

/// The TLS and access control that protect a node's APIs. A node has both or neither.
package struct NodeSecurity: Sendable {
  package let tls: NodeTLS
  package let access: AccessControl
  /// nil: no tokens are accepted.
  var tokens: TokenVerifier?

  package init(tls: NodeTLS, access: AccessControl) {
    self.tls = tls
    self.access = access
  }

  /// Reads the files that the settings name. Blocks on the disk.
  ///
  /// - Returns: nil for a node without TLS.
  /// - Throws: what is wrong with a file: a node does not start half protected.
  static func load(_ configuration: NodeConfiguration, logger: Logger) async throws -> NodeSecurity? {
    guard let server = configuration.serverTLS, let peer = configuration.peerTLS else { return nil }
    let policy = try configuration.access.map {
      try ReloadablePolicy(PolicyFiles(modelPath: $0.model, policyPath: $0.policy))
    }
    policy?.current.report(to: logger)
    if policy == nil {
      logger.warning(
        "there are no access rules: clients are denied everything",
        metadata: ["what_to_do": "set --acl-model-file and --acl-policy-file"])
    }
    let subject: SubjectSource = configuration.accessSubject == .uri ? .uri : .commonName
    let access = AccessControl(policy: policy, subject: subject, logger: logger)
    switch access.validCertificates?.reload() {
    case .failed(let error, _): throw error
    case .replaced(let valid):
      logger.info("valid certificates are restricted", metadata: ["subjects": "\(valid.count)"])
    case .unchanged, nil: break
    }
    let watch = CertificateWatch(logger: logger) { access.revocation(ofNode: $0) }
    var tls = try await NodeTLS(server: server, peer: peer, watch: watch, reports: HandshakeReports(logger: logger))
    for listener in configuration.kafkaListeners {
      guard let files = listener.certificate else { continue }
      tls.listeners[listener.name] = await ListenerTLS(
        listener: listener.name, certificate: files.chain, key: files.key, server: tls.server, logger: logger)
    }
    let tokens = try await configuration.tokens.verifier(logger: logger)
    tls.takesTokens = tokens != nil
    var security = NodeSecurity(tls: tls, access: access)
    security.tokens = tokens
    return security
  }
}
