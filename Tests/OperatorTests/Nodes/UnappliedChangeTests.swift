import KubernetesClient
import Testing

@testable import Operator

/// The status while the pods do not have the spec.
@Suite struct UnappliedChangeTests {
  @Test("a change that is blocked is not reported as applied, until it is")
  func blocked() async throws {
    let lab = try await NodeLab()
    let former = lab.status["image"]
    func isCurrent() -> Bool {
      lab.cluster[.progLog, "log"].map { LogStatus(of: $0).readyGeneration == $0.generation } ?? false
    }
    lab.cluster.edit(.progLog, "log") {
      $0["spec"] = $0["spec"]?.patched(with: ["image": "logd:next", "nodeSelector": ["pool": "none"]])
    }
    try await lab.subject.settle()
    #expect(lab.cluster.condition("Stalled").reason == "RestartBlocked")
    #expect(!isCurrent() && lab.status["image"] == former)
    lab.cluster.edit(.progLog, "log") { $0["spec"] = $0["spec"]?.patched(with: ["nodeSelector": .null]) }
    #expect(try await lab.subject.settle())
    #expect(lab.cluster.condition("Stalled").reason == nil)
    #expect(isCurrent() && lab.status["image"] == "logd:next")
  }

  @Test(
    "neither is a TLS mode or a growth that cannot be had",
    arguments: [["tls": ["mode": "Managed"]], ["storage": ["growTo": "5Gi"]]] as [JSONValue])
  func refused(change: JSONValue) async throws {
    let lab = try await NodeLab(["storage": ["storageClassName": "fixed"]])
    lab.cluster.edit(.storageClass, "fixed", in: "") { $0["allowVolumeExpansion"] = false }
    lab.cluster.edit(.progLog, "log") { $0["spec"] = $0["spec"]?.patched(with: change) }
    try await lab.subject.settle()
    #expect(lab.cluster.condition("Stalled").status == "True")
  }

  @Test(
    "a pod that cannot start makes the log degraded at once, with the cause",
    arguments: [
      (["name": "logd", "state": ["waiting": ["reason": "ErrImagePull"]]], "'kind load docker-image logd:new'"),
      (["name": "logd", "state": ["waiting": ["reason": "ImagePullBackOff"]]], "cannot pull the image logd:new"),
      (
        ["name": "logd", "state": ["waiting": ["reason": "CreateContainerConfigError", "message": "no key"]]], "no key"
      ),
      (["name": "agent", "restartCount": 1, "state": ["terminated": ["exitCode": 3]]], "agent keeps ending"),
    ] as [(JSONValue, String)])
  func cannotStart(container: JSONValue, words: String) async throws {
    let cluster = InMemoryCluster()
    let subject = OperatorUnderTest(cluster)
    cluster.apply(spec: ["image": "logd:new"])
    for _ in 0..<3 {
      subject.sync()
      try await subject.reconcile()
      cluster.runControllers(.init(podsBecomeReady: false))
      guard cluster[.pod, "log-0"] != nil else { continue }
      cluster.edit(.pod, "log-0") { $0["status"] = ["phase": "Pending", "containerStatuses": [container]] }
    }
    let degraded = cluster.condition("Degraded")
    #expect(degraded.reason == "PodCannotStart" && degraded.message?.contains(words) == true, "\(degraded)")
  }
}
