import KubernetesClient
import ProgLogAPI
import ProgLogClient

@testable import Operator

/// The records of a trace in bytes, and the storage driver that enlarges their volumes.
struct TraceSpace {
  enum Driver: CaseIterable {
    /// The file system grows in use, `kubeletDelay` after the disk.
    case online
    case needsRemount
    /// The claim waits for its file system even after a restart.
    case neverFinishes
    /// The claim reports the new capacity, and the file system stays as it is.
    case skipsFileSystem
    case refuses
  }

  static let requiredBytes: UInt64 = 128 << 20

  var driver = Driver.online
  /// In seconds.
  var kubeletDelay: Int64 = 2
  /// The provider makes no smaller volume.
  var leastBytes: UInt64 = 0
  var storedBytes: UInt64 = 0
  var bytesPerTick: UInt64 = 0
  /// Whether the spec was lowered to a size that fits the records.
  var mayShrink = false
  /// The sizes of the file systems, by the UIDs of their claims.
  var fileSystems: [String: UInt64] = [:]
  /// The pod that used each claim when it began to wait for its file system.
  var mounts: [String: String] = [:]
}

extension TraceWorld {
  var serverClaims: [KubernetesObject] { (0..<spec.servers).compactMap { claim(ofPod: Names.pod(Self.name, $0)) } }

  var templateBytes: UInt64? {
    statefulSet?.spec["volumeClaimTemplates"]?.array?.first.map { KubernetesObject($0).requestedBytes }
  }

  /// Only volumes that fill may be larger than the spec says.
  func hasSize(_ claim: KubernetesObject, for storage: ProgLogSpec.Storage) -> Bool {
    space?.mayShrink != false && !(changesClaims && claim.requestedSize == TraceAdmission.leastSize)
      ? claim.requestedSize == storage.size : claim.requestedBytes >= storage.sizeBytes
  }

  mutating func setStorage(_ patch: JSONValue) {
    edit(.progLog, Self.name) { $0 = $0.patched(with: ["spec": ["storage": patch]]) }
    tell("spec.storage gets \(patch)")
  }

  /// Raises a request as a person or another tool would.
  mutating func enlarge(_ claim: String, to bytes: UInt64) {
    edit(.persistentVolumeClaim, claim) { $0["spec"]?["resources"] = ["requests": Self.amount(bytes)] }
    tell("somebody enlarges \(claim) to \(bytes >> 20)Mi")
  }

  private static func amount(_ bytes: UInt64) -> JSONValue { ["storage": .string("\(bytes >> 20)Mi")] }

  mutating func runSpace() {
    guard let space else { return }
    for (_, claim) in (objects[.persistentVolumeClaim] ?? [:]).sorted(by: { $0.key < $1.key }) where !claim.isPending {
      resize(claim, space)
    }
    if raft?.leader != nil, !refusesProducers { self.space?.storedBytes += space.bytesPerTick }
  }

  private mutating func resize(_ claim: KubernetesObject, _ space: TraceSpace) {
    func finish(at bytes: UInt64) {
      edit(.persistentVolumeClaim, claim.name) { $0["status"] = ["phase": "Bound", "capacity": Self.amount(bytes)] }
      if space.driver != .skipsFileSystem || claim.capacityBytes == nil { self.space?.fileSystems[claim.uid] = bytes }
    }
    func report(_ type: String) {
      let condition: JSONValue = ["type": .string(type), "status": "True", "lastTransitionTime": timestamp]
      guard claim.condition(type) == nil else { return }
      edit(.persistentVolumeClaim, claim.name) { $0["status"]?["conditions"] = [condition] }
    }
    guard let capacity = claim.capacityBytes else { return finish(at: max(claim.requestedBytes, space.leastBytes)) }
    guard capacity < claim.requestedBytes else { return finish(at: capacity) }
    guard space.driver != .refuses else { return report("ControllerResizeError") }
    guard let pod = self[.pod, claim.name.replacing("data-", with: "")] else { return }
    guard let since = claim.condition("FileSystemResizePending")?.transitionSeconds else {
      self.space?.mounts[claim.uid] = pod.uid
      return report("FileSystemResizePending")
    }
    let isDue = space.driver == .needsRemount ? pod.uid != space.mounts[claim.uid] : time - since >= space.kubeletDelay
    if isDue, space.driver != .neverFinishes { finish(at: claim.requestedBytes) }
  }

  // MARK: The servers

  private func diskReport(of pod: String) -> DiskReport? {
    guard let space, let claim = claim(ofPod: pod), let total = space.fileSystems[claim.uid] else { return nil }
    var disk = DiskReport()
    disk.totalBytes = total
    disk.logBytes = disks[claim.uid]?.clusterID == nil ? 0 : min(total, space.storedBytes)
    disk.freeBytes = total - disk.logBytes
    disk.requiredBytes = TraceSpace.requiredBytes
    return disk
  }

  /// A follower without any space takes no entries, and is not ready.
  func isFull(_ pod: String) -> Bool { diskReport(of: pod)?.freeBytes == 0 && raft?.leader?.name != pod }

  var refusesProducers: Bool {
    guard let raft else { return false }
    let short = raft.voters.compactMap { diskReport(of: $0.identity.name) }.count { $0.freeBytes < $0.requiredBytes }
    return raft.voters.count - short < raft.quorum
  }

  func describeSpace(in report: inout NodeReport) {
    guard space != nil else { return }
    report.disk = diskReport(of: report.identity.name)
    report.hasSpace = raft?.leader == report.identity ? !refusesProducers : !isFull(report.identity.name)
  }

  // MARK: Invariants

  /// Checks the condition `Degraded` of an operator that has heard the leader.
  mutating func checkSpace(_ degraded: Condition) {
    guard refusesProducers, !degraded.isTrue else { return }
    violate("the status says '\(degraded.message)' while producers are refused")
  }

  mutating func checkRequest(from old: KubernetesObject, to new: KubernetesObject, _ request: TraceRequest) {
    if new.requestedBytes < old.requestedBytes { violate("the request of \(old.name) is lowered") }
    guard let storage = (try? ProgLogSpec(of: request.resource))?.storage,
      new.requestedBytes > max(old.requestedBytes, storage.sizeBytes)
    else { return }
    // Without growTo, only a server that has yet to vote may get the size of the others.
    let votes = raft?.voters.contains { "data-\($0.identity.name)" == old.name } ?? true
    let others = votes ? [] : serverClaims.filter { $0.name != old.name }.map(\.requestedBytes)
    if new.requestedBytes > storage.growTo.flatMap({ Quantity($0)?.whole }) ?? others.max() ?? 0 {
      violate("\(old.name) grows beyond what the spec allows")
    }
    // With rounding, a step at most doubles a volume.
    if request.step.reason == .volumeTight, new.requestedBytes > 2 * (space?.fileSystems.values.max() ?? 0) {
      violate("\(old.name) takes a second step before the first shows")
    }
  }

  mutating func checkSuccessorSize() {
    guard let templateBytes,
      serverClaims.contains(where: { min($0.requestedBytes, $0.capacityBytes ?? 0) > templateBytes }),
      !volumes.contains(where: { KeptVolume(volume: $0).isReserved })
    else { return }
    violate("a server is replaced by one with a smaller volume than the others have")
  }

  mutating func checkRemount(of pod: KubernetesObject) {
    guard space?.driver == .online || claim(ofPod: pod.name).flatMap({ space?.mounts[$0.uid] }) != pod.uid else {
      return
    }
    violate("\(pod.name) is restarted for a file system that gains nothing by it")
  }
}
