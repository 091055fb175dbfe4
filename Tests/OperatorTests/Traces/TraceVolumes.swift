import KubernetesClient
import ProgLogClient

@testable import Operator

/// The kind of PersistentVolumes that the nodes of a trace have.
enum TraceStorage: CaseIterable {
  case local
  case zonal
  /// Claims without a class get one of the disks that a node has left.
  case `static`

  static let defaultClass = "standard"
}

/// The binding and reclaiming of PersistentVolumes, and what the operator must not do to them.
extension TraceWorld {
  var volumes: [KubernetesObject] { (objects[.persistentVolume] ?? [:]).sorted { $0.key < $1.key }.map(\.value) }

  func volume(of claim: KubernetesObject) -> KubernetesObject? {
    claim.spec["volumeName"]?.string.flatMap { self[.persistentVolume, $0] }
  }

  /// Whether a claim has a volume on a node, or can get one there.
  func isUsable(_ claim: KubernetesObject, on node: TraceNode) -> Bool {
    guard let volume = volume(of: claim) else {
      return !node.isFull && (claim.spec["storageClassName"]?.string != nil || node.freeDisks > 0)
    }
    return volume.labels["domain"] == domain(of: node).name
  }

  private func domain(of node: TraceNode) -> (label: String, name: String) {
    guard storage == .zonal, let zone = node.zone else { return (Names.hostLabel, node.name) }
    return (Names.zoneLabel, zone)
  }

  private func newVolume(on node: TraceNode) -> JSONValue {
    let (label, name) = domain(of: node)
    let term: JSONValue = ["matchExpressions": [["key": .string(label), "operator": "In", "values": [.string(name)]]]]
    let spec: JSONValue = [
      "capacity": ["storage": "3Gi"], "persistentVolumeReclaimPolicy": "Delete",
      "nodeAffinity": ["required": ["nodeSelectorTerms": [term]]],
    ]
    return ["metadata": ["labels": ["domain": .string(name)]], "spec": spec]
  }

  mutating func provide(for claim: KubernetesObject, on index: Int) {
    guard volume(of: claim) == nil else { return }
    var content = newVolume(on: nodes[index])
    content["spec"]?["storageClassName"] = claim.spec["storageClassName"]
    nodes[index].freeDisks -= 1
    bind(put(.persistentVolume, "pv-\(claim.uid)", content).name, to: claim)
  }

  private mutating func bind(_ volume: String, to claim: KubernetesObject) {
    edit(.persistentVolume, volume) {
      $0["spec"]?["claimRef"] = ["name": .string(claim.name), "uid": .string(claim.uid)]
      $0["status"] = ["phase": "Bound"]
    }
    edit(.persistentVolumeClaim, claim.name) { $0["spec"]?["volumeName"] = .string(volume) }
    if let former = lastClaims.updateValue(claim.uid, forKey: volume) { disks[claim.uid] = disks[former] }
  }

  mutating func runVolumes() {
    for volume in volumes {
      let claim = volume.spec[path: "claimRef", "name"]?.string.flatMap { self[.persistentVolumeClaim, $0] }
      guard let uid = volume.spec[path: "claimRef", "uid"]?.string else {
        if let claim, claim.spec["volumeName"]?.string == nil { bind(volume.name, to: claim) }
        continue
      }
      guard uid != claim?.uid else { continue }
      edit(.persistentVolume, volume.name) { $0["status"] = ["phase": "Released"] }
      if !volume.isRetained { remove(.persistentVolume, volume.name) }
    }
  }

  /// Adds what `Observer` reads about volumes.
  func showVolumes(in observation: inout Observation) {
    guard !nodes.isEmpty else { return }
    observation.volumeAccess = grantsVolumes ? .granted : .denied
    guard grantsVolumes else { return }
    for volume in volumes {
      observation[.persistentVolume, volume.name] = volume
      if volume.isRetained { observation.keptVolumes.append(volume) }
    }
    observation[.storageClass, TraceStorage.defaultClass] = KubernetesObject(["allowVolumeExpansion": true])
    guard storage == .static, nodes.contains(where: { $0.fault != nil }) else { return }
    observation.freeVolumes = nodes.filter { $0.freeDisks > 0 }.map { KubernetesObject(newVolume(on: $0)) }
  }

  mutating func patchVolume(_ patch: JSONValue, _ request: TraceRequest) -> TraceAnswer {
    guard let old = self[.persistentVolume, request.step.object.name],
      patch[path: "metadata", "resourceVersion"]?.string == old.resourceVersion
    else { return .refused }
    let new = put(.persistentVolume, old.name, old.content.patched(with: patch))
    let pod = KeptVolume(volume: old).pod
    let replicas = Int(request.resource.spec["replicas"]?.integer ?? 0)
    if !new.isRetained, !isExcused(request), Names.ordinal(pod, of: Self.name).map({ $0 < replicas }) == true,
      raft?.voters.contains(where: { $0.identity.name == pod && isLive($0.identity) }) != true
    {
      violate("the kept copy of \(pod) is destroyed before its successor votes")
    }
    return .done
  }

  /// A replacement leaves one of a server's volumes, unless a person asked an operator that may not keep any.
  mutating func checkCopy(on claim: KubernetesObject) {
    guard disks[claim.uid]?.clusterID != nil, !claim.isBeingDeleted, grantsVolumes || !claim.isReplacementRequested,
      !volumes.contains(where: { $0.isRetained && $0.spec[path: "claimRef", "name"]?.string == claim.name })
    else { return }
    violate("the sound copy on \(claim.name) is destroyed before its successor votes")
  }
}

extension KubernetesObject {
  fileprivate var isRetained: Bool { spec["persistentVolumeReclaimPolicy"] == "Retain" }
}
