package import Certificates
import FoundationEssentials
package import Logging
import Synchronization

/// A separate certificate for one Kafka listener, usually from a public authority. Clients' certificates are still verified
/// against the authorities of the other client ports.
///
/// The files may be missing, as before a certificate is first issued: the port then presents the node's own certificate.
package final class ListenerTLS: Sendable {
  private struct State {
    /// nil until the files were usable once.
    var files: ReloadableTLS?
    var current: TLSContexts?
    var wasAbsenceLogged = false
    var metrics: ExpiryMetrics
  }

  private let use: String
  private let server: ReloadableTLS
  private let sources: TLSSources
  private let logger: Logger
  private let state: Mutex<State>

  /// - Parameter server: the TLS of the other client ports.
  package init(listener: String, certificate: String, key: String, server: ReloadableTLS, logger: Logger) async {
    use = "kafka-\(listener)"
    state = Mutex(State(metrics: ExpiryMetrics(use: use)))
    self.server = server
    self.logger = logger
    sources = TLSSources(certificate: certificate, key: key, trust: server.sources.trust)
    await reload(.poll)
  }

  /// For the next connection; nil: the node's own certificate is used.
  var current: TLSContexts? { state.withLock { $0.current } }

  /// One call at a time, after the server's files were reloaded.
  package func reload(_ trigger: ReloadTrigger) async {
    var files = state.withLock { $0.files }
    var failure: TLSMaterialError?
    if let files {
      if case .failed(let error) = await files.reload(trigger) { failure = error }
    } else {
      do { files = try await ReloadableTLS(sources, profile: .server) } catch { failure = error }
    }
    // The last good set holds the authorities of its time. It must not keep admitting clients of one that was dropped since.
    let trusted = server.current.material.authorityFingerprints
    let usable = (files?.current).flatMap { $0.material.authorityFingerprints == trusted ? $0 : nil }
    let (previous, wasAbsenceLogged) = state.withLock { [files] state in
      let before = (state.current, state.wasAbsenceLogged)
      (state.files, state.current, state.wasAbsenceLogged) = (files, usable, usable == nil)
      if let usable { state.metrics.record(usable.material.expiry) } else { state.metrics.recordAbsence() }
      return before
    }
    var metadata: Logger.Metadata = ["use": "\(use)"]
    metadata["error"] = failure.map { "\($0)" }
    if let material = usable?.material, material.fingerprint != previous?.material.fingerprint {
      metadata["valid_until"] = "\(material.expiry.leaf.formatted(.iso8601))"
      logger.notice("certificates replaced: new connections use them", metadata: metadata)
    } else if usable != nil, failure != nil {
      logger.error("certificates not replaced: keeping the current ones", metadata: metadata)
    } else if usable == nil, !wasAbsenceLogged || trigger == .asked {
      metadata["what_to_do"] = "put a certificate into \(sources.certificate) and its key into \(sources.key)"
      logger.error("a Kafka listener presents the node's own certificate", metadata: metadata)
    }
  }
}
