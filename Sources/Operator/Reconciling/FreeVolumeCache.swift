import KubernetesClient
import Synchronization

/// The PersistentVolumes that no claim has, shared by all logs. No selector finds them, so all volumes are listed.
final class FreeVolumeCache: Sendable {
  /// A replacement that waits for a volume notices a new one within this time. In seconds.
  private static let lifetime: Int64 = 30

  private let last = Mutex<(time: Int64, volumes: [KubernetesObject])?>(nil)

  func all(at time: Int64, from api: any KubernetesAPI) async throws(KubernetesError) -> [KubernetesObject] {
    if let last = last.withLock({ $0 }), (0..<Self.lifetime).contains(time - last.time) { return last.volumes }
    let volumes = try await api.list(.persistentVolume, namespace: nil, labelSelector: nil).items.filter {
      $0.status["phase"] == "Available" && $0.spec["claimRef"]?.object == nil
    }
    last.withLock { $0 = (time, volumes) }
    return volumes
  }
}
