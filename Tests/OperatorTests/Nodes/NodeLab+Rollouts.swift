import KubernetesClient
import Testing

@testable import Operator

extension NodeLab {
  static let typo: JSONValue = ["tolerations": [["key": "tpyo", "operator": "Exists"]], "logLevel": "debug"]

  var template: JSONValue? { cluster[.statefulSet, "log"]?.spec["template"] }
  var settings: JSONValue? { cluster[.configMap, "log-config"]?.content[path: "data", "logd.yaml"] }
  var failure: String? { status[path: "rollout", "failure", "message"]?.string }

  /// The pods that have another template than the one that the StatefulSet keeps.
  var changedPods: [String] {
    let kept = cluster[.statefulSet, "log"].flatMap { StoredTemplate(of: $0).mark }
    return cluster.all(.pod).filter { ($0.templateMark ?? kept) != kept }.map(\.name).sorted()
  }

  var isCurrent: Bool { cluster[.progLog, "log"].map { LogStatus(of: $0).readyGeneration == $0.generation } ?? false }

  func change(_ patch: JSONValue) { cluster.edit(.progLog, "log") { $0["spec"] = $0["spec"]?.patched(with: patch) } }

  /// Runs the operator and the StatefulSet's controller, but no kubelet.
  func run(passes: Int = 8) async throws {
    for _ in 0..<passes {
      try await pass(after: 0, times: 1)
      cluster.runControllers(.init(podsBecomeReady: false))
    }
  }

  /// Changes the spec, and runs until the next server has a new pod.
  @discardableResult
  func restartNext(_ patch: JSONValue = typo) async throws -> Int {
    cluster.forgetWrites()
    change(patch)
    func restarted() -> String? { deletions.first { $0.hasPrefix("delete Pod") } }
    for _ in 0..<14 where restarted().flatMap({ cluster[.pod, String($0.suffix(5))] }) == nil {
      try await run(passes: 1)
    }
    return try #require(restarted().flatMap { Int($0.suffix(1)) })
  }

  /// The same, and no node takes that pod.
  @discardableResult
  func beginTry(_ patch: JSONValue = typo) async throws -> Int {
    let ordinal = try await restartNext(patch)
    setUnschedulable(ordinal)
    try await pass()
    return ordinal
  }

  /// Runs until the server that has missed its deadline is ready again.
  func missDeadline(after seconds: Int64 = ProgLogSpec().rolloutDeadline) async throws {
    try await pass(after: seconds)
    try await run(passes: 4)
    try await subject.settle()
  }

  /// Makes a pod ready on its node from now on.
  func start(_ ordinal: Int) {
    let ready: JSONValue = ["type": "Ready", "status": "True", "lastTransitionTime": now]
    place(ordinal, on: ordinal)
    editPod(ordinal, ["status": ["phase": "Running", "podIP": "10.1.0.9", "conditions": [ready]]])
  }

  func runOutOfMemory(_ ordinal: Int) {
    let server: JSONValue = ["name": "logd", "state": ["terminated": ["reason": "OOMKilled", "exitCode": 137]]]
    setUnready(ordinal)
    editPod(ordinal, ["status": ["containerStatuses": [server]]])
    subject.servers.mute(["log-\(ordinal)"])
  }
}
