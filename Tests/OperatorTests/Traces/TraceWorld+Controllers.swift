import KubernetesClient
import ProgLogClient

@testable import Operator

/// Kubernetes' own controllers and nodes.
extension TraceWorld {
  mutating func runControllers() {
    if let set = statefulSet, chance(80) { runStatefulSet(set) }
    runVolumes()
    runSpace()
    for pod in pods where !runWithoutKubelet(pod) { runNode(pod) }
    for (name, claim) in objects[.persistentVolumeClaim] ?? [:] {
      if claim.isPending, Self.givesVolumes(claim.spec) {
        edit(.persistentVolumeClaim, name) { $0["status"] = ["phase": "Bound"] }
      }
      guard claim.isBeingDeleted else { continue }
      // No pod has started on a claim without a volume, or on a trial.
      if claim.isPending || disks[claim.uid] == nil {
        remove(.persistentVolumeClaim, name)
        continue
      }
      // A claim in use is protected.
      let user = self[.pod, String(name.dropFirst(Names.dataVolume.utf8.count + 1))]
      guard user == nil || !nodes.isEmpty && user?.nodeName == nil else { continue }
      if raft.map({ isMember(disks[claim.uid], of: $0) }) ?? true { hasLostVolumes = true }
      remove(.persistentVolumeClaim, name)
    }
  }

  /// - Parameter spec: of a claim.
  static func givesVolumes(_ spec: JSONValue?) -> Bool { !badClasses.contains(spec?["storageClassName"]?.string ?? "") }

  private mutating func runStatefulSet(_ set: KubernetesObject) {
    let template = set.spec["template"] ?? [:]
    let revision = "\(set.name)-\(templateHash(template))"
    let replicas = Int(set.spec["replicas"]?.integer ?? 0)
    put(
      .statefulSet, set.name,
      set.content.setting(
        "status", ["observedGeneration": .integer(set.generation), "updateRevision": .string(revision)]))
    // It adopts pods of a StatefulSet that was made anew around them.
    let owner: JSONValue = [["kind": "StatefulSet", "uid": .string(set.uid), "controller": true]]
    for pod in pods where pod.controllerUID == nil {
      edit(.pod, pod.name) { $0["metadata"]?["ownerReferences"] = owner }
    }
    for ordinal in 0..<replicas { make(ordinal, of: set, template, revision) }
    for pod in pods where pod.controllerUID == set.uid {
      guard let ordinal = Names.ordinal(pod.name, of: set.name) else { continue }
      if ordinal >= replicas { deletePod(pod.name, grace: 2) }
      if pod.status["phase"]?.string == "Failed" { deletePod(pod.name, grace: 0) }
    }
  }

  private mutating func make(_ ordinal: Int, of set: KubernetesObject, _ template: JSONValue, _ revision: String) {
    let name = Names.pod(set.name, ordinal)
    guard self[.pod, name] == nil else { return }
    let owner: JSONValue = [["kind": "StatefulSet", "uid": .string(set.uid), "controller": true]]
    let claim = Names.claim(set.name, ordinal)
    if self[.persistentVolumeClaim, claim] == nil, let first = set.spec["volumeClaimTemplates"]?.array?.first {
      makeClaim(claim, first)
    }
    guard self[.persistentVolumeClaim, claim]?.isBeingDeleted == false else { return }
    let metadata: JSONValue = ["labels": [Names.revisionLabel: .string(revision)], "ownerReferences": owner]
    makePod(name, template.patched(with: ["metadata": metadata]))
  }

  mutating func makeClaim(_ name: String, _ template: JSONValue) {
    var content = template
    if !nodes.isEmpty, storage != .static, content[path: "spec", "storageClassName"]?.string == nil {
      content["spec"]?["storageClassName"] = .string(TraceStorage.defaultClass)
    }
    if !Self.givesVolumes(content["spec"]) { content["status"] = ["phase": "Pending"] }
    let stored = put(.persistentVolumeClaim, name, content)
    disks[stored.uid] = Disk(incarnation: "life of \(name) on \(stored.uid)")
  }

  mutating func makePod(_ name: String, _ template: JSONValue) {
    let image = template[path: "spec", "containers"]?.array?.first?["image"] ?? ""
    // By a quota, say, or Pod Security.
    if image.string?.hasSuffix("refused") == true { return }
    let hasVolume = claim(ofPod: name).map { !$0.isPending && !$0.isBeingDeleted } == true
    var status: JSONValue = ["phase": "Pending"]
    if !hasVolume { status["conditions"] = [["type": "PodScheduled", "status": "False", "reason": "Unschedulable"]] }
    let spec = JSONValue.object(["image": image]).setting("endpoint", Self.endpoint(of: template))
      .setting("spread", template[path: "spec", "topologySpreadConstraints"]?.array?.last)
      .setting("containers", Self.listenerPart(of: template))
    let pod = put(
      .pod, name,
      ["metadata": (template["metadata"] ?? [:]).setting("annotations", .none), "spec": spec, "status": status])
    // No node has the label that somebody has added.
    let isBad = image.string?.hasSuffix("bad") ?? false || template[path: "spec", "nodeSelector", "foreign"] != nil
    processes[pod.uid] = Process(startsAt: isBad || !hasVolume ? nil : time + Int64.random(in: 1...3, using: &random))
  }

  /// The containers of a template, as far as they have listeners.
  private static func listenerPart(of template: JSONValue) -> JSONValue? {
    let server = template[path: "spec", "containers"]?.array?.first
    guard let variable = server?["env"]?.array?.first(where: { $0["name"]?.string == Names.listenerVariable }) else {
      return .none
    }
    let container: JSONValue = ["name": .string(Names.container), "env": [variable], "ports": server?["ports"] ?? []]
    return .array([container])
  }

  private mutating func runNode(_ pod: KubernetesObject) {
    guard var process = processes[pod.uid] else { return }
    if let end = process.endsAt {
      if end <= time { deletePod(pod.name, grace: 0) }
      return
    }
    if pod.status["phase"]?.string == "Pending", let start = process.startsAt, start <= time {
      edit(.pod, pod.name) {
        $0["status"] = ["phase": "Running", "podIP": .string("10.0.0.\(pod.uid.dropFirst(4))"), "hostIP": "192.0.2.1"]
      }
    }
    guard let pod = self[.pod, pod.name] else { return }
    let isUp = isUp(pod)
    if isUp { process.seenUpAt = time }
    processes[pod.uid] = process
    let disk = claim(ofPod: pod.name).flatMap { disks[$0.uid] }
    let serves = disk?.clusterID == nil || raft?.leader != nil
    report(pod, isUp: isUp, isReady: isUp && serves && !process.failsProbe && !isFull(pod.name))
  }

  /// Updates a running pod's status as its kubelet would.
  private mutating func report(_ pod: KubernetesObject, isUp: Bool, isReady: Bool) {
    guard pod.status["phase"]?.string == "Running" else { return }
    var state: JSONValue { isUp ? ["running": [:]] : ["waiting": ["reason": "CrashLoopBackOff"]] }
    let wasUp = pod.status["containerStatuses"].map { $0.array?.first?[path: "state", "running"] != nil }
    if wasUp != isUp {
      let restarts = (pod.serverStatus?["restartCount"]?.integer ?? 0) + (wasUp == true ? 1 : 0)
      var server: JSONValue = ["state": state, "restartCount": .integer(restarts)]
      if restarts > 0 { server["lastState"] = ["terminated": ["reason": "OOMKilled", "exitCode": 137]] }
      edit(.pod, pod.name) { $0["status"]?["containerStatuses"] = [server] }
    }
    guard isReady != pod.isReady || pod.condition("Ready") == nil else { return }
    let now = OperatorClock { [time] in time }.text()
    edit(.pod, pod.name) {
      $0["status"]?["conditions"] = [
        ["type": "Ready", "status": .string(isReady ? "True" : "False"), "lastTransitionTime": .string(now)]
      ]
    }
  }
}

extension KubernetesObject {
  /// Whether this claim has no volume.
  var isPending: Bool { status["phase"]?.string == "Pending" }
}

extension JSONValue {
  func setting(_ key: String, _ value: JSONValue?) -> JSONValue {
    var copy = self
    copy[key] = value
    return copy
  }
}
