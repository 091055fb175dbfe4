import KubernetesClient
import ProgLogClient

/// Volumes that are smaller than their claims ask for.
extension Situation {
  /// Cloud disks grow within a few minutes. In seconds.
  private static let resizeTimeout: Int64 = 600
  /// A claim also waits for its file system when that can grow in use, until the kubelet's next round. In seconds.
  private static let remountDelay: Int64 = 300

  /// Whether a pod must be restarted for its file system. A pod that is newer than the wait has been restarted already.
  func needsRemount(_ ordinal: Int) -> Bool {
    guard let claim = claim(ordinal), let pending = claim.condition("FileSystemResizePending"),
      pending["status"] == "True", !claim.isBeingDeleted, let since = pending.transitionSeconds,
      let created = pod(ordinal)?.creationSeconds
    else { return false }
    return created <= since && observation.time - since >= Self.remountDelay
  }

  /// The condition `Resizing`. Its transition time is the only record of when the request was made.
  var resizingCondition: Condition? {
    let shortfalls = wanted.compactMap { ordinal in
      shortfall(ordinal).map { "\(Names.claim(name, ordinal)) \($0)" }
    }
    return shortfalls.isEmpty ? nil : Condition(.resizing, true, "VolumeGrowing", shortfalls.joined(separator: "; "))
  }

  /// The finding for the first volume whose growth has failed or is overdue.
  var stalledResize: Step? {
    for ordinal in wanted {
      guard let claim = claim(ordinal), let shortfall = shortfall(ordinal),
        claim.hasFailedResize || hasLasted(.resizing, for: Self.resizeTimeout)
      else { continue }
      // The driver's own message is left to `kubectl describe`, because it changes with each attempt.
      var because = "it \(shortfall), and "
      if !claim.hasFailedResize, needsRemount(ordinal) {
        because += "its file system grows only when it is mounted again: status.plan says what the restart waits for"
      } else {
        because += adviceOnResize(claim, ordinal)
      }
      let reference = ObjectReference(type: .persistentVolumeClaim, name: claim.name)
      return Step(action: .refuse, object: reference, reason: .volumeNotGrowing, because: because)
    }
    return nil
  }

  private func adviceOnResize(_ claim: KubernetesObject, _ ordinal: Int) -> String {
    let see = "see 'kubectl describe pvc \(claim.name)'"
    let replace = spec.replicas > 1 ? ", or get a new volume with 'kubectl proglog replace \(podName(ordinal))'" : ""
    if claim.requestedBytes > max(spec.storage.sizeBytes, volumeSizes.automatic), claim.hasFailedResize {
      return "spec.storage does not ask for that: lower the request, which needs Kubernetes 1.32\(replace)"
    }
    guard claim.hasFailedResize else { return "has not grown in \(Self.resizeTimeout / 60) minutes: \(see)\(replace)" }
    let field = claim.requestedBytes > spec.storage.sizeBytes ? "spec.storage.growTo" : "spec.storage.size"
    return claim.isSizeInfeasible
      ? "the storage provider refuses that: \(see), and lower \(field)"
      : "its resize has failed, and Kubernetes tries again: \(see), and lower \(field) if the size is the cause"
  }

  private func shortfall(_ ordinal: Int) -> String? {
    // No file system grows while it is not mounted.
    guard !spec.isHibernated, let claim = claim(ordinal), !claim.isBeingDeleted,
      let capacity = claim.capacityBytes, let request = claim.requestedSize
    else { return nil }
    if capacity < claim.requestedBytes { return "asks for \(request) but has \(Quantity.text(bytes: capacity))" }
    // Some drivers report success too early. A folder on a small disk looks the same, and is no problem until it fills.
    guard let volume = measuredVolume(ordinal), volume.hasSmallerFileSystem, volume.isTight else { return nil }
    return "asks for \(request) but has a much smaller file system"
  }
}

extension KubernetesObject {
  /// Versions of Kubernetes differ in how a claim reports this.
  fileprivate var hasFailedResize: Bool {
    hasTerminalResizeError
      || ["ControllerResizeError", "NodeResizeError"].contains { condition($0)?["status"] == "True" }
  }
}
