import KubernetesClient
import ProgLogClient
import Synchronization
import Testing

@testable import Operator

/// A settled log that `log-0` leads. Each `log-N` runs on `node-N` with its disk `pv-N`, and one node is spare.
struct NodeLab {
  static let healing: JSONValue = ["replaceAfter": "100s"]

  let cluster = InMemoryCluster()
  var subject: OperatorUnderTest

  init(_ spec: JSONValue = [:], replicas: Int = 3) async throws {
    subject = OperatorUnderTest(cluster)
    cluster.apply(spec: spec.merging(["replicas": .integer(Int64(replicas))]))
    #expect(try await subject.settle())
    for number in 0...replicas {
      setNode(number, isReady: true)
      addVolume(number)
    }
    for number in 0..<replicas {
      place(number, on: number)
      bind(number, to: number)
    }
    try await pass()
    cluster.forgetWrites()
    cluster.serverState.withLock { $0.changes = [] }
  }

  var now: JSONValue { .string(OperatorClock { [cluster] in cluster.time.withLock { $0 } }.text()) }
  var changes: [String] { subject.servers.changes }
  var deletions: [String] { cluster.writes.filter { $0.hasPrefix("delete") && !$0.hasSuffix("-placeholder") } }
  var status: JSONValue { cluster[.progLog, "log"]?.status ?? [:] }

  /// The reason and the message.
  var degraded: String {
    let condition = cluster.condition("Degraded")
    return "\(condition.reason ?? ""): \(condition.message ?? "")"
  }

  /// Runs the operator and the servers, but no controller or kubelet.
  func pass(after seconds: Int64 = 5, times: Int = 5) async throws {
    cluster.time.withLock { $0 += seconds }
    for _ in 0..<times {
      subject.servers.advance()
      subject.sync()
      try await subject.reconcile()
    }
  }

  /// Lets the operator see the present state now, and again after so many seconds.
  func watch(for seconds: Int64, times: Int = 5) async throws {
    try await pass(times: 1)
    try await pass(after: seconds, times: times)
  }

  func volume(_ number: Int) -> KubernetesObject? { cluster[.persistentVolume, "pv-\(number)", in: ""] }
  func policy(_ number: Int) -> String? { volume(number)?.spec["persistentVolumeReclaimPolicy"]?.string }

  func editVolume(_ number: Int, _ patch: JSONValue) {
    cluster.edit(.persistentVolume, "pv-\(number)", in: "") { $0 = $0.patched(with: patch) }
  }

  private func addVolume(_ number: Int) {
    let host = JSONValue.string("node-\(number)")
    editNode(number, ["metadata": ["labels": [Names.hostLabel: host]]])
    let term: JSONValue = ["matchExpressions": [["key": .string(Names.hostLabel), "operator": "In", "values": [host]]]]
    let spec: JSONValue = [
      "capacity": ["storage": "100Gi"], "persistentVolumeReclaimPolicy": "Delete",
      "nodeAffinity": ["required": ["nodeSelectorTerms": [term]]],
    ]
    editVolume(number, ["spec": spec, "status": ["phase": "Available"]])
  }

  func bind(_ ordinal: Int, to number: Int) {
    let name = "data-log-\(ordinal)"
    cluster.edit(.persistentVolumeClaim, name) { $0["spec"]?["volumeName"] = .string("pv-\(number)") }
    let claim: JSONValue = [
      "namespace": "default", "name": .string(name), "uid": .string(cluster[.persistentVolumeClaim, name]?.uid ?? ""),
    ]
    editVolume(number, ["spec": ["claimRef": claim], "status": ["phase": "Bound"]])
  }

  mutating func denyVolumes(verb: String = "") {
    let forbidden = KubernetesError.status(APIStatus(code: 403, reason: "Forbidden", message: "no"))
    let api = FaultyAPI(cluster) {
      $0.hasPrefix(verb) && $0.contains("PersistentVolume") && !$0.contains("Claim") ? .failBefore(forbidden) : .pass
    }
    subject = OperatorUnderTest(cluster, api: api)
  }

  func editNode(_ number: Int, _ patch: JSONValue) {
    cluster.edit(.node, "node-\(number)", in: "") { $0 = $0.patched(with: patch) }
  }

  func editPod(_ ordinal: Int, _ patch: JSONValue) {
    cluster.edit(.pod, "log-\(ordinal)") { $0 = $0.patched(with: patch) }
  }

  func place(_ ordinal: Int, on node: Int) { editPod(ordinal, ["spec": ["nodeName": .string("node-\(node)")]]) }

  func setNode(_ number: Int, isReady: Bool) {
    let ready: JSONValue = ["type": "Ready", "status": isReady ? "True" : "Unknown", "lastTransitionTime": now]
    editNode(number, ["status": ["conditions": [ready]]])
  }

  func setUnready(_ ordinal: Int, containersReady: JSONValue = "False") {
    let ready: JSONValue = ["type": "Ready", "status": "False", "lastTransitionTime": now]
    editPod(ordinal, ["status": ["conditions": [ready, ["type": "ContainersReady", "status": containersReady]]]])
  }

  func stopKubelet(_ number: Int) {
    setNode(number, isReady: false)
    setUnready(number, containersReady: "True")
  }

  func kill(_ number: Int) {
    stopKubelet(number)
    editPod(number, ["status": ["phase": "Unknown"]])
  }

  func setUnschedulable(_ ordinal: Int) {
    let condition: JSONValue = [
      "type": "PodScheduled", "status": "False", "reason": "Unschedulable", "lastTransitionTime": now,
    ]
    editPod(ordinal, ["spec": ["nodeName": .null], "status": ["phase": "Pending", "conditions": [condition]]])
  }

  func requestReplacement(_ ordinal: Int) {
    cluster.edit(.persistentVolumeClaim, "data-log-\(ordinal)") {
      $0["metadata"]?["annotations"] = [Names.replaceAnnotation: "true"]
    }
  }

  func eventTypes(_ reason: JSONValue) -> [String] {
    cluster.all(.event).filter { $0.content["reason"] == reason }.compactMap { $0.content["type"]?.string }
  }
}
