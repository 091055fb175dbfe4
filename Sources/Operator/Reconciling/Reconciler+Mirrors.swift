import KubernetesClient
import Logging
import ProgLogClient

/// ProgLogMirrors are served in their log's pass, which knows the leader and whether the log is ours.
extension Reconciler {
  /// No watch tells of reports, nor of the copier's objects and the source's Secret, which lack the log's labels.
  static let mirrorInterval = Duration.seconds(15)

  /// - Returns: when to look again; nil: the log has no mirrors.
  func serveMirrors(_ assessment: Assessment, logger: Logger) async throws(KubernetesError) -> Duration? {
    let key = assessment.observation.resource.key
    guard let log = assessment.valid?.situation else {
      try await refuseMirrors(of: key, MirrorHealth(.logUnavailable, "the log's spec is invalid"), logger: logger)
      return nil
    }
    let resources = mirrors(of: key)
    for resource in resources {
      var seen = MirrorObservation(resource: resource)
      let health: MirrorHealth
      do {
        try await observe(&seen, log)
        health = try await converge(seen, log, logger: logger)
      } catch {
        // Said in the status, which would otherwise go on saying what was true before.
        health = MirrorHealth(.refused, "\(error)")
      }
      try await write(health.status(of: seen, now: now()), of: resource, .progLogMirror, logger: logger)
    }
    return resources.isEmpty ? nil : Self.mirrorInterval
  }

  /// Tells the mirrors of a log that cannot serve them.
  func refuseMirrors(of log: ObjectKey, _ health: MirrorHealth, logger: Logger) async throws(KubernetesError) {
    for resource in mirrors(of: log) {
      let status = health.status(of: MirrorObservation(resource: resource), now: now())
      try await write(status, of: resource, .progLogMirror, logger: logger)
    }
  }

  func mirrors(of log: ObjectKey) -> [KubernetesObject] {
    observer.view.children(.progLogMirror, of: log).filter { !$0.isBeingDeleted }
  }

  private func observe(_ seen: inout MirrorObservation, _ log: Situation) async throws(KubernetesError) {
    // Nothing is looked up for an invalid one, such as one of another namespace.
    guard let spec = try? MirrorSpec(of: seen.resource) else { return }
    let (api, name, identity) = (observer.api, seen.resource.name, log.observation.identity)
    if let secret = spec.secret { seen.sourceSecret = try await api.get(.secret, identity.key(secret)) }
    seen.clientSecret = try await api.get(.secret, identity.key(CopierObjects.secretName(name)))
    seen.deployment = try await api.get(.deployment, identity.key(CopierObjects.deploymentName(name)))
    let selector = "\(Names.mirrorLabel)=\(name)"
    seen.pods = try await api.list(.pod, namespace: identity.namespace, labelSelector: selector).items
    guard let mirrorClient, let pod = log.cluster.leaderPod, let leader = try? observer.endpoint(ofPod: pod, log)
    else { return }
    seen.answer = await mirrorClient.describe(mirror: name, at: leader)
  }

  private func converge(
    _ seen: MirrorObservation, _ log: Situation, logger: Logger
  ) async throws(KubernetesError) -> MirrorHealth {
    let credentials = Result { () throws(CertificateIssuerError) in
      try CopierCredentials.current(in: seen.clientSecret, log)
    }
    let plan = MirrorPlan(seen, log, credentials: credentials)
    for desired in plan.writes {
      let stored = try await observer.api.apply(desired.object, as: desired.type, fieldManager: Names.fieldManager)
      if let acceptance = desired.acceptance(of: stored) {
        _ = try await observer.api.mergePatch(desired.type, stored.key, acceptance)
      }
      logger.info("apply \(desired.reference)", metadata: ["mirror": "\(seen.resource.name)"])
    }
    return plan.health
  }
}
