import KubernetesClient
import ProgLogAPI
import ProgLogClient
import Testing

@testable import Operator

/// The old copy goes last, and no server is given up or stopped unless the next one has a place.
@Suite struct KeptVolumeTests {
  enum Lack: CaseIterable {
    case spareNode, largeNode, disk, rights, need
  }

  @Test("a server stays a member with its volume if a successor would be no gain", arguments: Lack.allCases)
  func stays(lack: Lack) async throws {
    var lab = try await NodeLab(NodeLab.healing.merging(["resources": ["requests": ["memory": "8Gi"]]]))
    var words = "no node would take a new server"
    switch lack {
    case .spareNode: lab.cluster.remove(.node, "node-3", in: "")
    case .largeNode: lab.editNode(3, ["status": ["allocatable": ["memory": "4Gi"]]])
    case .disk:
      lab.cluster.remove(.persistentVolume, "pv-3", in: "")
      words = "has a free PersistentVolume"
    case .rights:
      lab.denyVolumes()
      words = "rbac.volumes"
    case .need:
      lab.editVolume(2, ["spec": ["nodeAffinity": .null]])
      words = "another node can use its volume"
    }
    lab.kill(2)
    try await lab.watch(for: 100)
    #expect(lab.changes == [] && lab.deletions == [] && lab.policy(2) == "Delete")
    #expect(lab.degraded.hasPrefix("NodeLost") && lab.degraded.contains(words))
  }

  @Test("a successor in a zone that is in use is better than a missing voter")
  func usedZone() async throws {
    let lab = try await NodeLab(NodeLab.healing)
    for (number, zone) in ["a", "b", "c", "a"].enumerated() {
      lab.editNode(number, ["metadata": ["labels": [Names.zoneLabel: .string(zone)]]])
    }
    lab.kill(2)
    try await lab.watch(for: 100)
    lab.cluster.runControllers()
    lab.editVolume(2, ["status": ["phase": "Released"]])
    lab.bind(2, to: 3)
    lab.place(2, on: 3)
    #expect(try await lab.subject.settle())
    #expect(lab.changes == ["remove log-2", "add log-2", "promote log-2"] && lab.policy(2) == "Delete")
  }

  @Test("a request on the only static disk waits for another disk, or for consent", arguments: [true, false])
  func onlyDisk(consents: Bool) async throws {
    let lab = try await NodeLab()
    lab.cluster.edit(.storageClass, "disks", in: "") { $0["provisioner"] = .string(Planner.staticProvisioner) }
    lab.cluster.edit(.persistentVolumeClaim, "data-log-2") { $0["spec"]?["storageClassName"] = "disks" }
    lab.requestReplacement(2)
    try await lab.pass()
    #expect(lab.changes == [] && lab.deletions == [])
    #expect(lab.degraded.hasPrefix("ReplacementRefused") && lab.degraded.contains("kubectl annotate pv pv-2"))
    if consents {
      lab.editVolume(2, ["metadata": ["annotations": [Names.replaceAnnotation: "true"]]])
    } else {
      lab.editVolume(3, ["spec": ["storageClassName": "disks"]])
    }
    try await lab.pass(after: 120)
    #expect(lab.changes == ["remove log-2"] && lab.policy(2) == (consents ? "Delete" : "Retain"))
  }

  @Test("an operator that may read volumes but not change them replaces a server only on request")
  func readOnlyVolumes() async throws {
    var lab = try await NodeLab(NodeLab.healing)
    lab.denyVolumes(verb: "patch")
    lab.kill(2)
    await #expect(throws: KubernetesError.self) { try await lab.watch(for: 100) }
    try await lab.pass(after: 0)
    #expect(lab.changes == [] && lab.deletions == [] && lab.degraded.contains("pv-2"))
    lab.requestReplacement(2)
    await #expect(throws: KubernetesError.self) { try await lab.pass() }
    try await lab.pass(after: 0)
    #expect(lab.changes == ["remove log-2"])
  }

  @Test("a pending claim of another size stays if it is being restored", arguments: [true, false])
  func pendingClaim(isRestored: Bool) async throws {
    let lab = try await NodeLab()
    lab.cluster.edit(.persistentVolumeClaim, "data-log-2") {
      $0["metadata"]?["annotations"] = [:]
      $0["spec"] = ["resources": ["requests": ["storage": "100Gi"]]]
      if isRestored { $0["spec"]?["dataSource"] = ["kind": "VolumeSnapshot", "name": "nightly"] }
      $0["status"] = ["phase": "Pending"]
    }
    try await lab.pass(times: 1)
    #expect(lab.deletions == (isRestored ? [] : ["delete PersistentVolumeClaim data-log-2"]))
  }

  @Test("the template follows a claim that others have enlarged, without a restart")
  func enlargedByOthers() async throws {
    let lab = try await NodeLab()
    lab.cluster.edit(.persistentVolumeClaim, "data-log-0") {
      $0["spec"]?["resources"] = ["requests": ["storage": "5Gi"]]
    }
    #expect(try await lab.subject.settle() && lab.deletions == ["delete StatefulSet log"])
    lab.requestReplacement(2)
    #expect(try await lab.subject.settle())
    #expect(lab.cluster[.persistentVolumeClaim, "data-log-2"]?.requestedSize == "5Gi")
  }

  @Test("a server keeps its claim while a quota refuses the size of the next one")
  func quota() async throws {
    var lab = try await NodeLab(["storage": ["growTo": "10Gi"]])
    let refusal = KubernetesError.status(APIStatus(code: 403, reason: "Forbidden", message: "exceeded quota: disks"))
    let api = FaultyAPI(lab.cluster) {
      $0.hasPrefix("apply") && $0.contains("data-log-2") ? .failBefore(refusal) : .pass
    }
    lab.subject = OperatorUnderTest(lab.cluster, api: api)
    lab.cluster.edit(.persistentVolumeClaim, "data-log-0") {
      $0["spec"]?["resources"] = ["requests": ["storage": "5Gi"]]
    }
    lab.requestReplacement(2)
    for _ in 0..<20 {
      lab.cluster.runControllers()
      try? await lab.pass(after: 20, times: 1)
    }
    #expect(lab.changes == [] && lab.degraded.contains("exceeded quota"))
    lab.subject = OperatorUnderTest(lab.cluster)
    #expect(try await lab.subject.settle() && lab.changes.first == "remove log-2")
  }

  @Test("a leader that refuses producers counts as a copy, unless its release hides damage", arguments: [true, false])
  func fullLeader(reportsDisk: Bool) async throws {
    var lab = try await NodeLab()
    let members = EditedReports(servers: lab.subject.servers) { report in
      guard report.identity.name == "log-0" else { return }
      report.problem = "producers are refused because a quorum has no space"
      report.disk = reportsDisk ? DiskReport() : nil
    }
    let servers = lab.subject.servers
    lab.subject = OperatorUnderTest(lab.cluster, members: members)
    lab.requestReplacement(2)
    try await lab.pass()
    #expect(servers.changes == (reportsDisk ? ["remove log-2"] : []))
  }

  @Test("a pod that is pending for its resources keeps a volume that can move, though its former node is cordoned")
  func typo() async throws {
    let lab = try await NodeLab(NodeLab.healing)
    lab.editVolume(2, ["spec": ["nodeAffinity": .null]])
    lab.editNode(2, ["spec": ["unschedulable": true]])
    lab.setUnschedulable(2)
    try await lab.watch(for: 100)
    #expect(lab.changes == [] && lab.deletions == [])
  }

  @Test("the timer stands still while there is no quorum, or the operator is away", arguments: [true, false])
  func powerCut(isSeen: Bool) async throws {
    let lab = try await NodeLab(NodeLab.healing)
    lab.kill(2)
    if isSeen { lab.subject.servers.mute(["log-0", "log-1"]) }
    try await lab.watch(for: isSeen ? 100 : 3600)
    lab.subject.servers.mute([])
    try await lab.watch(for: 90)
    #expect(lab.changes == [])
    try await lab.pass(after: 10)
    #expect(lab.changes == ["remove log-2"])
  }

  @Test("a successor that is pending or beside another voter gives way to the old volume", arguments: [true, false])
  func takesBack(isPending: Bool) async throws {
    var lab = try await NodeLab(NodeLab.healing)
    lab.kill(2)
    try await lab.watch(for: 100)
    lab.cluster.runControllers()
    lab.editVolume(2, ["status": ["phase": "Released"]])
    lab.bind(2, to: 3)
    if isPending { lab.setUnschedulable(2) } else { lab.place(2, on: 0) }
    lab.subject = OperatorUnderTest(lab.cluster)
    lab.cluster.forgetWrites()
    try await lab.pass(after: Situation.returnGrace)
    #expect(lab.degraded.hasPrefix("SuccessorFailed") && lab.changes == ["remove log-2"] && lab.deletions == [])
    lab.setNode(2, isReady: true)
    try await lab.pass(after: 20)
    #expect(
      lab.volume(2)?.spec["claimRef"] == ["namespace": "default", "name": "data-log-2"] && lab.policy(2) == "Retain")
    #expect(lab.deletions.first == "delete PersistentVolumeClaim data-log-2")
    lab.editVolume(2, ["metadata": ["annotations": [Names.replaceAnnotation: "true"]]])
    try await lab.pass(times: 1)
    #expect(lab.policy(2) == "Delete" && lab.volume(2)?.spec[path: "claimRef", "uid"]?.string != nil)
  }

  @Test("a pod on a cordoned node is restarted only if it can go elsewhere", arguments: [true, false])
  func cordoned(canMove: Bool) async throws {
    let lab = try await NodeLab(NodeLab.healing)
    for number in 0...2 { lab.editNode(number, ["spec": ["unschedulable": true]]) }
    if canMove { lab.editVolume(2, ["spec": ["nodeAffinity": .null]]) }
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["podLabels"] = ["team": "logs"] }
    try await lab.pass(times: 1)
    try await lab.run()
    #expect(lab.deletions == (canMove ? ["delete Pod log-2"] : []) && lab.degraded.hasPrefix("RestartBlocked"))
    for number in 0...2 { lab.editNode(number, ["spec": ["unschedulable": false]]) }
    #expect(try await lab.subject.settle())
    #expect(lab.deletions.sorted() == (0...2).map { "delete Pod log-\($0)" })
  }

  @Test(
    "another class or a smaller size keeps each volume until its successor votes",
    arguments: [["size": "500Mi"], ["storageClassName": "fast"]] as [JSONValue])
  func otherStorage(storage: JSONValue) async throws {
    let lab = try await NodeLab()
    lab.cluster.addStorageClass("fast")
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["storage"] = storage }
    for _ in 0..<20 where lab.changes.isEmpty {
      lab.cluster.runControllers()
      try await lab.pass(times: 1)
    }
    #expect(lab.changes == ["remove log-1"] && (0...2).map(lab.policy) == ["Delete", "Retain", "Delete"])
    #expect(try await lab.subject.settle())
    #expect(lab.status["plan"] == [] && (0...2).allSatisfy { lab.policy($0) == "Delete" })
  }

  @Test("a volume stays kept if its successor fails after a change of the class")
  func otherClass() async throws {
    let lab = try await NodeLab()
    lab.cluster.addStorageClass("fast")
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["storage"] = ["storageClassName": "fast"] }
    for _ in 0..<20 where !lab.deletions.contains("delete Pod log-1") {
      lab.cluster.runControllers()
      try await lab.pass(times: 1)
    }
    for _ in 0..<2 { lab.cluster.runControllers(.init(podsBecomeReady: false)) }
    lab.editVolume(1, ["status": ["phase": "Released"]])
    lab.setUnschedulable(1)
    try await lab.pass(after: Planner.schedulingTimeout)
    #expect(lab.degraded.hasPrefix("SuccessorFailed") && lab.degraded.contains("Set spec.storage back"))
    #expect(lab.policy(1) == "Retain" && lab.volume(1).map(KeptVolume.init)?.isReserved == false)
  }

  @Test("a toleration that admission has added blocks no restart")
  func addedToleration() async throws {
    let lab = try await NodeLab(NodeLab.healing)
    for number in 0...2 {
      lab.editNode(number, ["spec": ["taints": [["key": "spot", "effect": "NoSchedule"]]]])
      lab.editPod(number, ["spec": ["tolerations": [["key": "spot", "operator": "Exists"]]]])
    }
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["podLabels"] = ["team": "logs"] }
    try await lab.pass(times: 1)
    try await lab.run()
    #expect(lab.deletions == ["delete Pod log-2"] && !lab.degraded.hasPrefix("RestartBlocked"))
  }

  @Test("a recovery leaves a reader's claim until there is a second copy", arguments: [true, false])
  func recovery(hasRights: Bool) async throws {
    var lab = try await NodeLab(["readers": 1])
    if !hasRights { lab.denyVolumes() }
    for number in 1...2 { lab.kill(number) }
    try await lab.pass(after: 600)
    lab.cluster.annotate(Names.recoverAnnotation, try #require(lab.status[path: "recovery", "token"]?.string))
    try await lab.pass(times: 10)
    let given = hasRights ? [1, 2] : [1]
    #expect(
      lab.deletions.filter { $0.contains("Claim") } == given.map { "delete PersistentVolumeClaim data-log-\($0)" })
    #expect(!hasRights || given.allSatisfy { lab.policy($0) == "Retain" })
    #expect(try await lab.subject.settle())
    #expect(
      lab.cluster.voters.count == 3 && lab.status["plan"] == [] && given.allSatisfy { lab.policy($0) == "Delete" })
  }
}
