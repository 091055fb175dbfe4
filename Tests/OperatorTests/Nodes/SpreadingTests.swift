import KubernetesClient
import Testing

@testable import Operator

/// Two voters that drains have left on one node.
@Suite struct SpreadingTests {
  private func crowdedLab(volume: JSONValue = ["nodeAffinity": .null]) async throws -> NodeLab {
    let lab = try await NodeLab()
    lab.editVolume(1, ["spec": volume])
    lab.place(1, on: 0)
    let ready: JSONValue = ["type": "Ready", "status": "True", "lastTransitionTime": lab.now]
    lab.editPod(1, ["status": ["conditions": [ready]]])
    return lab
  }

  @Test("a server whose volume can follow it is restarted once, after a calm", arguments: [0, 3])
  func moves(to node: Int) async throws {
    let lab = try await crowdedLab()
    try await lab.pass(after: Planner.calmBeforeMove - 1)
    #expect(lab.deletions == [] && lab.degraded.contains("log-1 can move with its volume"))
    try await lab.pass(after: 1)
    lab.cluster.runControllers()
    lab.place(1, on: node)
    #expect(try await lab.subject.settle())
    #expect(lab.deletions == ["delete Pod log-1"] && lab.changes == [])
    #expect(lab.degraded.contains(node == 0 ? "delete pod log-1" : "nothing else needs attention"))
    #expect((lab.cluster[.persistentVolumeClaim, "data-log-1"]?.movedPod != nil) == (node == 0))
  }

  @Test("none is restarted during a drain, or away from a host path", arguments: [true, false])
  func stays(isDraining: Bool) async throws {
    let lab = try await crowdedLab(volume: ["nodeAffinity": .null, "hostPath": isDraining ? .null : ["path": "/a"]])
    if isDraining { lab.editNode(2, ["spec": ["unschedulable": true]]) }
    #expect(try await lab.subject.settle())
    #expect(lab.deletions == [] && lab.degraded.hasPrefix("QuorumColocated"))
  }
}
