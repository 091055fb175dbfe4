import KubernetesClient

/// The part of a Kubernetes node that plans depend on.
struct NodeState: Sendable, Hashable {
  enum Health: Sendable, Hashable {
    case ready
    /// The time is in seconds since 1970.
    case notReady(since: Int64?)
    case deleted
  }

  var name: String
  var health: Health
  var isCordoned = false
  var labels: [String: String] = [:]
  var taints: [JSONValue] = []
  /// The resources that the node has for all its pods together.
  var allocatable: [String: String] = [:]

  var zone: String? { labels[Names.zoneLabel] }
}

extension NodeState {
  /// Karpenter (before and since its version 1) and the cluster autoscaler drain a node without cordoning it.
  private static let drainTaints: Set<JSONValue?> = [
    "karpenter.sh/disruption", "karpenter.sh/disrupted", "ToBeDeletedByClusterAutoscaler",
  ]

  init(_ node: KubernetesObject) {
    let ready = node.condition("Ready")
    name = node.name
    health = ready?["status"] == "True" ? .ready : .notReady(since: ready?.transitionSeconds)
    let hasDrainTaint = node.spec["taints"]?.array?.contains { Self.drainTaints.contains($0["key"]) } ?? false
    isCordoned = node.spec["unschedulable"] == true || hasDrainTaint
    labels = node.labels
    allocatable = (node.status["allocatable"]?.object ?? [:]).compactMapValues(\.string)
    taints = node.spec["taints"]?.array ?? []
  }

  /// Whether the scheduler may put such a pod here. Other pods, and the resources that they take, are not considered.
  func accepts(_ pod: ProgLogSpec.PodSettings) -> Bool {
    health == .ready && !isCordoned && isSelected(by: pod) && isTolerated(by: pod) && isLargeEnough(for: pod)
  }

  func isTolerated(by pod: ProgLogSpec.PodSettings) -> Bool {
    let tolerations = pod.tolerations?.array ?? []
    let repelling = taints.filter { $0["effect"] != "PreferNoSchedule" }
    return repelling.allSatisfy { taint in tolerations.contains { Self.tolerates($0, taint) } }
  }

  func isSelected(by pod: ProgLogSpec.PodSettings) -> Bool {
    guard pod.nodeSelector.allSatisfy({ labels[$0.key] == $0.value }) else { return false }
    let required = pod.affinity?[path: "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution"]
    return required?["nodeSelectorTerms"]?.array?.contains(where: matches) ?? true
  }

  /// Whether a pod on this node can use a PersistentVolume.
  func reaches(_ volume: KubernetesObject) -> Bool {
    volume.spec[path: "nodeAffinity", "required", "nodeSelectorTerms"]?.array?.contains(where: matches) ?? true
  }

  /// Whether a PersistentVolume names this node alone. Each driver for local disks has its own label for that.
  func isOnlyPlace(of volume: KubernetesObject) -> Bool {
    let hosts: [JSONValue?] = [name, labels[Names.hostLabel] ?? name].map { [.string($0)] }
    return volume.spec[path: "nodeAffinity", "required", "nodeSelectorTerms"]?.array?.allSatisfy { term in
      ["matchExpressions", "matchFields"].flatMap { term[$0]?.array ?? [] }.contains {
        $0["operator"] == "In" && hosts.contains($0["values"])
      }
    } ?? false
  }

  private func isLargeEnough(for pod: ProgLogSpec.PodSettings) -> Bool {
    // Kubernetes takes the limit for a missing request.
    allocatable.isEmpty
      || pod.resources.limits.merging(pod.resources.requests) { $1 }.allSatisfy { resource, amount in
        guard let needed = Quantity(amount), let offered = Quantity(allocatable[resource] ?? "0") else { return true }
        return needed <= offered
      }
  }

  private static func tolerates(_ toleration: JSONValue, _ taint: JSONValue) -> Bool {
    let isMeant = ["key", "effect"].allSatisfy { ["", taint[$0]?.string].contains(toleration[$0]?.string ?? "") }
    let isSameValue = (toleration["value"]?.string ?? "") == (taint["value"]?.string ?? "")
    return isMeant && (toleration["operator"] == "Exists" || isSameValue)
  }

  private func matches(_ term: JSONValue) -> Bool {
    let byLabel = (term["matchExpressions"]?.array ?? []).map { Self.holds($0, for: labels[$0["key"]?.string ?? ""]) }
    // The only field that Kubernetes allows is the name.
    let results = byLabel + (term["matchFields"]?.array ?? []).map { Self.holds($0, for: name) }
    return !results.isEmpty && !results.contains(false)
  }

  static func holds(_ requirement: JSONValue, for value: String?) -> Bool {
    let values = (requirement["values"]?.array ?? []).compactMap(\.string)
    let relation = requirement["operator"]?.string
    switch relation {
    case "In": return values.contains { $0 == value }
    case "NotIn": return !values.contains { $0 == value }
    case "Exists": return value != nil
    case "DoesNotExist": return value == nil
    default:
      guard let number = value.flatMap({ Int64($0) }), let bound = values.first.flatMap({ Int64($0) }) else {
        return false
      }
      return relation == "Gt" ? number > bound : number < bound
    }
  }
}
