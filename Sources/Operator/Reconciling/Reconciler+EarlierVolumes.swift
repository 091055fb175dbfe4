import KubernetesClient
import Logging
import Synchronization

/// The names of logs that are gone, or may be, and may have left kept volumes. Volumes are not watched.
final class LogsWithVolumes: Sendable {
  private let keys = Mutex<Set<ObjectKey>>([])

  subscript(log: ObjectKey) -> Bool {
    get { keys.withLock { $0.contains(log) } }
    set { keys.withLock { if newValue { $0.insert(log) } else { $0.remove(log) } } }
  }
}

/// Looks after the kept volumes of a name that has no ProgLog. Those of a name that has one are part of its plan.
extension Reconciler {
  /// Finds the logs that have kept volumes, because some may have been deleted while no operator ran.
  /// - Parameter namespaces: Those that are watched, or none for all.
  func findLogsWithVolumes(in namespaces: [String]) async throws(KubernetesError) -> Set<ObjectKey> {
    let volumes = try await observer.allKeptVolumes() ?? []
    let keys = Set(volumes.compactMap(\.log).filter { namespaces.isEmpty || namespaces.contains($0.namespace) })
    for key in keys { logsWithVolumes[key] = true }
    return keys
  }

  /// - Returns: the time after which to look again. Claims that go cause a pass by themselves.
  func settleVolumes(ofDeleted key: ObjectKey, logger: Logger) async throws(KubernetesError) -> Duration? {
    guard logsWithVolumes[key] else { return nil }
    let api = observer.api
    let volumes = try await observer.allKeptVolumes()?.filter { $0.log == key } ?? []
    logsWithVolumes[key] = !volumes.isEmpty
    guard !volumes.isEmpty else { return nil }
    // No volume is given up by the claims that a cache shows.
    let selector = "\(Names.instanceLabel)=\(key.name)"
    let claims = try await api.list(.persistentVolumeClaim, namespace: key.namespace, labelSelector: selector).items
    let names = claims.map(\.name).filter { $0.hasPrefix("\(Names.dataVolume)-") }
    let steps = volumes.compactMap { $0.stepWithoutLog(claims: names) }
    for step in steps {
      guard case .patchVolume(let patch) = step.action else { preconditionFailure("\(step) is no patch of a volume") }
      _ = try await api.mergePatch(.persistentVolume, ObjectKey(namespace: "", name: step.object.name), patch)
      logger.info("\(step.title)", metadata: ["reason": "\(step.reason.rawValue)", "because": "\(step.because)"])
    }
    return steps.isEmpty ? nil : Self.nextStepInterval
  }
}
