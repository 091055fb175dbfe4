import KubernetesClient
import Logging

/// Two installations that serve the same ProgLog would undo each other's work for ever.
extension Reconciler {
  /// The ProgLog, marked as ours; nil when another installation serves it: then nothing of it is written.
  func take(_ resource: KubernetesObject, logger: Logger) async throws(KubernetesError) -> KubernetesObject? {
    let holder = Installation(serving: resource)
    var whyAlive: String?
    let marking = isElected ? installation : nil
    if let holder, holder != marking {
      whyAlive = try await neighbours.whyAlive(holder, isOurs: holder == installation, observer.api)
    }
    switch Custody(heldBy: holder, for: marking, whyAlive: whyAlive) {
    case .ours: return resource
    case .free:
      if let holder { logger.notice("taking over from an operator that is gone", metadata: ["operator": "\(holder)"]) }
      // Whatever is left of one that is being deleted is the garbage collector's.
      return resource.isBeingDeleted || !neighbours.keepsMarks ? resource : try await mark(resource, logger: logger)
    case .others(let holder, let why):
      await leave(resource, to: holder, because: why, logger: logger)
      return nil
    }
  }

  /// Marks the ProgLog as ours. If two installations do so at once, one is refused, because the write names the
  /// resource version that was seen.
  private func mark(_ resource: KubernetesObject, logger: Logger) async throws(KubernetesError) -> KubernetesObject {
    var status = LogStatus(of: resource)
    status.installation = installation?.description
    let marked = KubernetesObject([
      "apiVersion": .string(ResourceType.progLog.apiVersion), "kind": .string(ResourceType.progLog.kind),
      "metadata": [
        "name": .string(resource.name), "namespace": .string(resource.namespace),
        "resourceVersion": .string(resource.resourceVersion),
      ], "status": status.json,
    ])
    let stored = try await observer.api.applyStatus(marked, as: .progLog, fieldManager: Names.fieldManager)
    observer.view.expectations.wrote(stored, as: .progLog)
    if Installation(serving: stored) != installation {
      neighbours.markLost()
      logger.warning(
        """
        the resource definition of ProgLogs lacks status.\(Installation.statusField), which tells other operators that \
        this one serves them: apply the definition of this release (manifests/crd)
        """)
    }
    return stored
  }

  /// Says so once, where a person looks: in the log and beside the ProgLog. A status would be written by two in turns.
  private func leave(
    _ resource: KubernetesObject, to holder: Installation, because why: String, logger: Logger
  ) async {
    let key = resource.key
    let isReported = states[key]?.otherInstallation == holder
    forget(key)
    states[key] = LogState(uid: resource.uid, otherInstallation: holder)
    guard !isReported else { return }
    var message = "the operator with the Lease \(holder) serves this log, so this one leaves it alone; \(why)"
    if let installation, isElected {
      message += """
        ; to hand it over to this one: kubectl patch plog \(key.name) -n \(key.namespace) --subresource=status \
        --type=merge -p '{"status":{"\(Installation.statusField)":"\(installation)"}}'
        """
    }
    logger.warning("another operator serves this log", metadata: ["operator": "\(holder)", "because": "\(message)"])
    await events.record(.warning, reason: "ServedByAnother", message, about: resource)
  }
}
