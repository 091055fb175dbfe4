import KubernetesClient

/// The node and the zone of a server, as far as they are known.
struct Place: Hashable {
  var node: String?
  var zone: String?
}

extension Place {
  init(_ node: NodeState) { self.init(node: node.name, zone: node.zone) }
}

/// A PersistentVolume that outlives its claim until the server's successor votes.
///
/// One patch sets its reclaim policy to `Retain` and records how to undo that, so the operator may stop at any point.
struct KeptVolume {
  /// The label's value is the UID of the ProgLog.
  static let label = "proglog.io/kept-for"

  private enum Note: String, CaseIterable {
    case pod = "proglog.io/kept-pod"
    case claimUID = "proglog.io/kept-claim-uid"
    case policy = "proglog.io/kept-reclaim-policy"
    case clusterID = "proglog.io/kept-cluster"
    case node = "proglog.io/kept-node"
    case zone = "proglog.io/kept-zone"
  }

  private static let policyField = "persistentVolumeReclaimPolicy"

  let volume: KubernetesObject

  private subscript(note: Note) -> String? { volume.annotations[note.rawValue] }

  var reference: ObjectReference { ObjectReference(type: .persistentVolume, name: volume.name) }
  var pod: String { self[.pod] ?? "" }
  var claimName: String { "\(Names.dataVolume)-\(pod)" }
  var logUID: String { volume.labels[Self.label] ?? "" }
  /// The name of the ProgLog, or nil if somebody has given the volume to another claim.
  var log: ObjectKey? {
    guard let namespace = volume.spec[path: "claimRef", "namespace"]?.string, let dash = pod.lastIndex(of: "-"),
      volume.spec[path: "claimRef", "name"]?.string == claimName
    else { return nil }
    return ObjectKey(namespace: namespace, name: String(pod[..<dash]))
  }
  /// The cluster that the volume can join again. It has none after a recovery.
  var clusterID: String? { self[.clusterID] }
  /// The server's former place. It is recorded only if nobody asked for the replacement.
  var home: Place? { self[.node].map { Place(node: $0, zone: self[.zone]) } }
  var isReleased: Bool { volume.status["phase"] == "Released" && !isReserved }
  /// Kubernetes binds a volume that names a claim without a UID to the next unbound claim of that name.
  var isReserved: Bool { volume.spec["claimRef"]?.object != nil && volume.spec[path: "claimRef", "uid"]?.string == nil }

  static func patchToKeep(
    _ volume: KubernetesObject, of pod: String, logUID: String, clusterID: String?, home: Place?
  ) -> JSONValue {
    // An earlier log that has left its claims to this one may have kept the volume already.
    let policy = KeptVolume(volume: volume)[.policy] ?? volume.spec[policyField]?.string
    let notes: [Note: String?] = [
      .pod: pod, .claimUID: volume.spec[path: "claimRef", "uid"]?.string, .policy: policy,
      .clusterID: clusterID, .node: home?.node, .zone: home?.zone,
    ]
    return patch(volume, owner: .string(logUID), notes.compactMapValues(\.self), spec: [policyField: "Retain"])
  }

  var patchToTakeBack: JSONValue {
    [
      "metadata": ["resourceVersion": .string(volume.resourceVersion)],
      "spec": ["claimRef": ["uid": .null, "resourceVersion": .null]],
    ]
  }

  /// Undoes `patchToTakeBack`. Any UID that no claim has will do.
  var patchToEndReservation: JSONValue {
    [
      "metadata": ["resourceVersion": .string(volume.resourceVersion)],
      "spec": ["claimRef": ["uid": .string(self[.claimUID] ?? logUID)]],
    ]
  }

  var patchToLetGo: JSONValue {
    var spec: JSONValue = [Self.policyField: .string(self[.policy] ?? "Retain")]
    // A reserved volume would never be reclaimed, and a later claim would get its old records.
    if isReserved, let uid = self[.claimUID] { spec["claimRef"] = ["uid": .string(uid)] }
    return Self.patch(volume, owner: .null, [:], spec: spec)
  }

  private static func patch(
    _ volume: KubernetesObject, owner: JSONValue, _ notes: [Note: String], spec: JSONValue
  ) -> JSONValue {
    var annotations = [Names.replaceAnnotation: JSONValue.null]
    for note in Note.allCases {
      annotations.updateValue(notes[note].map(JSONValue.string) ?? JSONValue.null, forKey: note.rawValue)
    }
    let metadata: JSONValue = [
      "resourceVersion": .string(volume.resourceVersion), "labels": .object([label: owner]),
      "annotations": .object(annotations),
    ]
    return ["metadata": metadata, "spec": spec]
  }
}

extension ResourceType {
  static let persistentVolume = ResourceType(
    version: "v1", kind: "PersistentVolume", plural: "persistentvolumes", isNamespaced: false)
}
