import KubernetesClient
import Logging

/// Serves the ProgLogTopics and ProgLogUsers in teams' namespaces. Users' certificates and rules are part of the log's
/// own plan; topics are not, because the log is healthy without them.
extension Reconciler {
  /// Writes the status of each user.
  /// - Parameter steps: what is still to be done for the log itself.
  func serveUsers(_ assessment: Assessment, _ steps: [Step], logger: Logger) async throws(KubernetesError) {
    let observation = assessment.observation
    guard observation.capabilities.hasTeams, let situation = assessment.valid?.situation,
      !observation.resource.isPaused
    else { return }
    for user in observation.ofTeams(.progLogUser) where !user.isBeingDeleted {
      try await write(
        TeamStatus.status(ofUser: user, situation, steps, now: now()), of: user, .progLogUser, logger: logger)
    }
  }

  /// Tells those who name a log that does not exist.
  func refuseTeams(of log: ObjectKey, logger: Logger) async throws(KubernetesError) {
    let refusal = TeamRefusal(.logMissing, "there is no ProgLog \(log): create it, or correct spec.log")
    for type in [ResourceType.progLogTopic, .progLogUser, .progLogQueue] {
      try await refuse(type, of: log, refusal, logger: logger)
    }
  }

  func refuse(
    _ type: ResourceType, of log: ObjectKey, _ refusal: TeamRefusal, logger: Logger
  ) async throws(KubernetesError) {
    for resource in observer.view.children(type, of: log) where !resource.isBeingDeleted {
      try await write(TeamStatus.status(of: resource, refusal, now: now()), of: resource, type, logger: logger)
    }
  }

  func write(
    _ status: JSONValue, of resource: KubernetesObject, _ type: ResourceType, logger: Logger
  ) async throws(KubernetesError) {
    guard status != resource.status else { return }
    let object = KubernetesObject([
      "apiVersion": .string(type.apiVersion), "kind": .string(type.kind),
      "metadata": ["name": .string(resource.name), "namespace": .string(resource.namespace)], "status": status,
    ])
    let stored: KubernetesObject
    do {
      stored = try await observer.api.applyStatus(object, as: type, fieldManager: Names.fieldManager)
    } catch  where error.isNotFound {
      return  // Deleted meanwhile.
    }
    observer.view.expectations.wrote(stored, as: type)
    if let loss = TopicStatus(of: stored).lastLoss, loss != TopicStatus(of: resource).lastLoss,
      let message = loss.message
    {
      logger.warning("\(type.kind) \(resource.key): \(message)", metadata: ["reason": "TopicLost"])
      await events.record(.warning, reason: "TopicLost", message, about: stored)
    }
    let previous = CommonStatus(of: resource).ready
    guard let ready = CommonStatus(of: stored).ready, ready.reason != previous?.reason else { return }
    let reason = ready.reason
    let message = ready.message
    let severity = TeamStatus.severity(of: ready, after: previous)
    let isPassing = TeamStatus.isPassing(ready, after: previous)
    logger.log(
      level: severity == .warning ? .warning : isPassing ? .debug : .info, "\(type.kind) \(resource.key): \(message)",
      metadata: ["reason": "\(reason)"])
    await events.record(severity, reason: reason, message, about: stored)
  }
}
