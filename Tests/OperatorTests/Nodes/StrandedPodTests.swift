import KubernetesClient
import Testing

@testable import Operator

@Suite struct StrandedPodTests {
  @Test(
    "an autoscaler's taint is a drain",
    arguments: [
      ("karpenter.sh/disrupted", "NodeDrained"), ("ToBeDeletedByClusterAutoscaler", "NodeDrained"),
      ("node.kubernetes.io/disk-pressure", "PodUnschedulable"),
    ])
  func taint(key: String, reason: String) async throws {
    let lab = try await NodeLab()
    lab.editNode(2, ["spec": ["taints": [["key": .string(key), "effect": "NoSchedule"]]]])
    lab.setUnschedulable(2)
    try await lab.pass(after: 300)
    #expect(lab.degraded.hasPrefix(reason))
  }

  @Test("a ready node without its disk is reported with the remedy, and nothing is deleted", arguments: [true, false])
  func disk(isClaimLost: Bool) async throws {
    let lab = try await NodeLab(["replaceAfter": "1m"])
    lab.setUnready(2)
    let container: JSONValue = ["name": "logd", "state": ["waiting": ["reason": "ContainerCreating"]]]
    lab.editPod(2, ["status": ["phase": "Pending", "containerStatuses": [container]]])
    if isClaimLost { lab.cluster.edit(.persistentVolumeClaim, "data-log-2") { $0["status"] = ["phase": "Lost"] } }
    try await lab.pass(after: isClaimLost ? 5 : 300)
    #expect(lab.degraded.hasPrefix(isClaimLost ? "VolumeLost" : "PodNotReady"))
    #expect(lab.degraded.hasSuffix("annotate pvc data-log-2 proglog.io/replace=true"))
    #expect(lab.deletions == [])
    lab.requestReplacement(2)
    try await lab.pass()
    #expect(lab.deletions.contains("delete PersistentVolumeClaim data-log-2"))
  }

  @Test(
    "without the permission to read nodes, the scheduler tells of a deleted one",
    arguments: [
      ("2 node(s) had volume node affinity conflict", Step.Reason.nodeLost),
      ("2 node(s) didn't match PersistentVolume's node affinity", .nodeLost),
      ("1 Insufficient cpu, 2 node(s) had volume node affinity conflict", .podUnschedulable),
    ])
  func deletedNode(message: String, reason: Step.Reason) async throws {
    let lab = try await NodeLab()
    lab.setUnschedulable(2)
    let scheduled = try #require(lab.cluster[.pod, "log-2"]?.condition("PodScheduled"))
    lab.editPod(2, ["status": ["conditions": [scheduled.merging(["message": .string(message)])]]])
    var observation = try await lab.subject.assessment.observation
    observation.nodes = [:]
    observation.time += 300
    #expect(lab.subject.reconciler.planner.steps(observation).filter(\.isRefused).map(\.reason) == [reason])
  }
}
