import Authorization
import Basics
import Broker
import Certificates
import FoundationEssentials
import Logging
import NIOPosix
import Transport

/// Takes up new certificates and new rules while the node runs. Open connections keep their certificates while those are
/// accepted; rules are for every call from then on. What is wrong changes nothing.
struct SecurityReloader {
  private let security: NodeSecurity
  /// Threads that may wait for the disk.
  private let readers: NIOThreadPool
  private let logger: Logger
  private var sets: [(files: ReloadableTLS, use: String, metrics: ExpiryMetrics)]
  private let validCertificates: EditedFileReloader?

  init(security: NodeSecurity, readers: NIOThreadPool, logger: Logger) {
    self.security = security
    self.readers = readers
    self.logger = logger
    validCertificates = security.access.validCertificates.map { file in
      EditedFileReloader(
        file, "valid certificates", failures: "proglog_valid_certificates_failed_reloads_total", readers: readers,
        logger: logger
      ) { ["subjects": "\($0.count)"] }
    }
    sets = [
      (files: security.tls.server, use: "server", metrics: ExpiryMetrics(use: "server")),
      (files: security.tls.peer, use: "peer", metrics: ExpiryMetrics(use: "peer")),
    ]
    for index in sets.indices { sets[index].metrics.record(sets[index].files.current.material.expiry) }
  }

  mutating func reloadIfChanged(_ trigger: ReloadTrigger) async {
    for index in sets.indices {
      let outcome = await sets[index].files.reload(trigger)
      if case .replaced(let contexts) = outcome { sets[index].metrics.record(contexts.material.expiry) }
      report(outcome, sets[index].use, trigger)
    }
    for listener in security.tls.listeners.values { await listener.reload(trigger) }
    // Before the rules, so that a revoked certificate never has those of a new user of the same name.
    await validCertificates?.reloadIfChanged(trigger)
    security.tls.watch.review()
    await reloadRules(trigger)
  }

  private func report(_ outcome: ReloadOutcome, _ use: String, _ trigger: ReloadTrigger) {
    switch outcome {
    case .replaced(let contexts):
      logger.notice(
        "certificates replaced: new connections use them",
        metadata: ["use": "\(use)", "valid_until": "\(contexts.material.expiry.leaf.formatted(.iso8601))"])
    case .failed(let error):
      logger.error(
        "certificates not replaced: keeping the current ones", metadata: ["use": "\(use)", "error": "\(error)"])
    case .unchanged where trigger == .asked:
      logger.info("certificates unchanged", metadata: ["use": "\(use)"])
    case .unchanged, .settling: break
    }
  }

  private func reloadRules(_ trigger: ReloadTrigger) async {
    guard let policy = security.access.policy else { return }
    switch try? await readers.runIfActive({ policy.reload() }) {
    case .loaded(let rules, let hash):
      logger.notice(
        "rules replaced: they apply to every call from now on",
        metadata: ["rules": "\(rules.ruleCount)", "roles": "\(rules.roleCount)", "hash": "\(hash)"])
      rules.report(to: logger)
    case .rejected(let error):
      logger.error("rules not replaced: keeping the current ones", metadata: ["error": "\(error)"])
    case .unchanged where trigger == .asked: logger.info("rules unchanged")
    case .unchanged, nil: break
    }
  }
}
