import KubernetesClient
import ProgLogClient
import Testing

@testable import Operator

@Suite struct ReplacementTests {
  private let healing = NodeLab.healing

  @Test("a server on a dead node leaves the cluster, then loses its claim, and then its pod")
  func heals() async throws {
    let lab = try await NodeLab(healing)
    lab.kill(2)
    try await lab.watch(for: 99)
    #expect(lab.changes == [] && lab.degraded.contains("it is replaced at"))
    #expect(try await lab.subject.reconcile() == .seconds(1))
    try await lab.pass(after: 1, times: 2)
    #expect(lab.changes == ["remove log-2"] && lab.deletions == [] && lab.policy(2) == "Retain")
    try await lab.pass()
    #expect(lab.deletions == ["delete PersistentVolumeClaim data-log-2", "delete Pod log-2 by force"])
    #expect(try await lab.subject.settle())
    #expect(lab.changes == ["remove log-2", "add log-2", "promote log-2"])
    #expect(lab.policy(2) == "Delete" && lab.volume(2)?.labels == [:] && lab.volume(2)?.annotations == [:])
  }

  @Test("without the field, the status names the node and the annotation", arguments: [true, false])
  func waits(mayReadNodes: Bool) async throws {
    var lab = try await NodeLab()
    let forbidden = KubernetesError.status(APIStatus(code: 403, reason: "Forbidden", message: "no"))
    let api = FaultyAPI(lab.cluster) { mayReadNodes || !$0.contains(" Node") ? .pass : .failBefore(forbidden) }
    lab.subject = OperatorUnderTest(lab.cluster, api: api)
    lab.kill(2)
    try await lab.pass(after: 86_400)
    #expect(lab.degraded.hasPrefix("NodeLost: Pod log-2: its node node-2 has not been ready since"))
    #expect(lab.degraded.hasSuffix("kubectl -n default annotate pvc data-log-2 proglog.io/replace=true"))
    #expect(lab.changes == [] && lab.deletions == [])
    lab.requestReplacement(2)
    try await lab.pass()
    #expect(lab.deletions.last == "delete Pod log-2 by force")
  }

  @Test("deleting the pod and the claim by hand does not hang")
  func deletedByHand() async throws {
    let lab = try await NodeLab()
    lab.kill(2)
    let now = lab.now
    lab.editPod(2, ["metadata": ["deletionTimestamp": now]])
    lab.cluster.edit(.persistentVolumeClaim, "data-log-2") { $0["metadata"]?["deletionTimestamp"] = now }
    try await lab.pass()
    #expect(lab.changes == ["remove log-2"] && lab.deletions == ["delete Pod log-2 by force"])
  }

  @Test("a node that returns before the claim is deleted keeps its volume")
  func returns() async throws {
    let lab = try await NodeLab(healing)
    lab.kill(2)
    try await lab.watch(for: 100, times: 2)
    lab.setNode(2, isReady: true)
    #expect(try await lab.subject.settle())
    #expect(lab.changes == ["remove log-2", "add log-2", "promote log-2"] && lab.deletions == [])
    #expect(lab.policy(2) == "Delete")
  }

  enum Doubt: CaseIterable { case secondNode, allKubelets, damage, silence, pause }

  @Test("nothing is given up unless the others are a sound quorum", arguments: Doubt.allCases)
  func heldBack(doubt: Doubt) async throws {
    var lab = try await NodeLab(healing)
    lab.kill(2)
    switch doubt {
    case .secondNode: lab.kill(1)
    case .allKubelets: for number in 0...1 { lab.stopKubelet(number) }
    case .damage:
      let members = EditedReports(servers: lab.subject.servers) { if $0.state != .leader { $0.problem = "damage" } }
      lab.subject = OperatorUnderTest(lab.cluster, members: members)
    case .silence: lab.subject.servers.mute(["log-1"])
    case .pause: lab.cluster.annotate(Names.pausedAnnotation, "true")
    }
    try await lab.watch(for: 100)
    lab.requestReplacement(2)
    try await lab.pass()
    #expect(lab.changes == [] && lab.deletions == [])
    #expect(
      try await lab.subject.plan.contains {
        [.memberReplaced, .volumeKept].contains($0.reason) && $0.heldBackBy != nil
      })
  }

  @Test("several requests are served in turn, and the leader's last")
  func inTurn() async throws {
    let lab = try await NodeLab()
    for ordinal in 0...2 { lab.requestReplacement(ordinal) }
    #expect(try await lab.subject.settle())
    func steps(_ pod: String) -> [String] { ["remove \(pod)", "add \(pod)", "promote \(pod)"] }
    #expect(lab.changes == steps("log-1") + steps("log-2") + ["transfer to log-1"] + steps("log-0"))
  }

  @Test("a pod without a node loses its volume only if its last node is the cause", arguments: [true, false])
  func drained(isCordoned: Bool) async throws {
    let lab = try await NodeLab(healing)
    lab.editNode(2, ["spec": ["unschedulable": .bool(isCordoned)]])
    lab.setUnschedulable(2)
    try await lab.pass(after: 300)
    #expect(lab.degraded.hasPrefix(isCordoned ? "NodeDrained" : "PodUnschedulable"))
    try await lab.pass(after: 100)
    #expect(lab.deletions == (isCordoned ? ["delete PersistentVolumeClaim data-log-2"] : []))
  }

  @Test(
    "an annotation on the wrong object, or with a wrong value, is reported",
    arguments: [
      (ResourceType.pod, "log-1", "true"), (.progLog, "log", "log-1"), (.persistentVolumeClaim, "data-log-1", "ture"),
    ])
  func misplaced(type: ResourceType, name: String, value: String) async throws {
    let lab = try await NodeLab()
    lab.cluster.edit(type, name) { $0["metadata"]?["annotations"] = [Names.replaceAnnotation: .string(value)] }
    try await lab.pass(times: 1)
    #expect(lab.changes == [] && lab.degraded.hasPrefix("ReplacementRefused"))
  }

  @Test("a single server keeps its volume")
  func single() async throws {
    let lab = try await NodeLab(healing, replicas: 1)
    lab.kill(0)
    lab.requestReplacement(0)
    try await lab.pass(after: 86_400)
    #expect(lab.deletions == [] && lab.degraded.hasPrefix("ReplacementRefused"))
  }

  @Test("a lost quorum is named first, and after the recovery the others get new volumes")
  func recovery() async throws {
    let lab = try await NodeLab()
    lab.setUnschedulable(1)
    lab.kill(2)
    try await lab.pass(after: 600)
    #expect(lab.cluster.condition("Ready").reason == "QuorumLost" && lab.degraded.hasPrefix("QuorumLost"))
    lab.cluster.annotate(Names.recoverAnnotation, try #require(lab.status[path: "recovery", "token"]?.string))
    try await lab.pass(times: 8)
    #expect(lab.deletions.count { $0.contains("Claim") } == 2 && lab.deletions.last == "delete Pod log-2 by force")
    #expect(try await lab.subject.settle())
    #expect(lab.cluster.voters.count == 3 && lab.status[path: "lastRecovery", "abandonedClaims"] == [])
    #expect(lab.eventTypes("Recovered") == ["Warning"])
  }

  @Test("a volume that returns after a recovery with a longer log is kept")
  func longerLog() async throws {
    var lab = try await NodeLab()
    for number in 1...2 { lab.kill(number) }
    try await lab.pass(after: 600)
    lab.cluster.annotate(Names.recoverAnnotation, try #require(lab.status[path: "recovery", "token"]?.string))
    try await lab.pass(times: 1)
    let members = EditedReports(servers: lab.subject.servers) { if $0.identity.name == "log-1" { $0.lastIndex += 9 } }
    lab.subject = OperatorUnderTest(lab.cluster, members: members)
    #expect(try await lab.subject.settle())
    #expect(lab.degraded.hasPrefix("ClustersDiffer"))
    lab.subject.servers.mute(["log-1"])
    try await lab.pass()
    #expect(lab.deletions.filter { $0.contains("Claim") } == ["delete PersistentVolumeClaim data-log-2"])
  }
}
