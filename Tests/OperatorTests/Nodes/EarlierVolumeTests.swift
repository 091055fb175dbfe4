import KubernetesClient
import Synchronization
import Testing

@testable import Operator

/// A log that is deleted while it keeps the volume of a replaced server.
@Suite struct EarlierVolumeTests {
  private func deletedLab(isBeingTakenBack: Bool) async throws -> NodeLab {
    let lab = try await NodeLab(NodeLab.healing)
    lab.kill(2)
    try await lab.watch(for: 100)
    lab.cluster.runControllers()
    lab.editVolume(2, ["status": ["phase": "Released"]])
    if isBeingTakenBack { lab.editVolume(2, ["spec": ["claimRef": ["uid": .null]]]) }
    lab.cluster.remove(.progLog, "log")
    lab.cluster.runControllers()
    return lab
  }

  private func deleteClaims(_ lab: NodeLab) {
    for claim in lab.cluster.all(.persistentVolumeClaim) { lab.cluster.remove(.persistentVolumeClaim, claim.name) }
  }

  private func isReserved(_ lab: NodeLab) -> Bool { lab.volume(2).map(KeptVolume.init)?.isReserved == true }

  @Test("the volume goes the way of the others, also under a later operator", arguments: [true, false], [true, false])
  func follows(isBeingTakenBack: Bool, isRestarted: Bool) async throws {
    var lab = try await deletedLab(isBeingTakenBack: isBeingTakenBack)
    if isRestarted {
      lab.subject = OperatorUnderTest(lab.cluster)
      #expect(try await lab.subject.reconciler.findLogsWithVolumes(in: ["other"]) == [])
      #expect(try await lab.subject.reconciler.findLogsWithVolumes(in: []).map(\.name) == ["log"])
    }
    try await lab.pass()
    #expect(lab.policy(2) == "Retain" && !isReserved(lab))
    deleteClaims(lab)
    try await lab.pass()
    #expect(lab.policy(2) == "Delete" && lab.volume(2)?.labels == [:])
  }

  @Test("the next log of that name makes no claim while the volume waits for one")
  func nextLog() async throws {
    let lab = try await deletedLab(isBeingTakenBack: true)
    deleteClaims(lab)
    lab.cluster.serverState.withLock { $0.groups = [:] }
    lab.cluster.apply(spec: ["replicas": 3])
    try await lab.pass(times: 1)
    #expect(lab.cluster[.statefulSet, "log"] == nil && !isReserved(lab))
    #expect(try await lab.subject.settle())
    #expect(lab.cluster.voters.count == 3 && lab.policy(2) == "Delete")
  }

  @Test("a log that goes on with the claims completes the replacement")
  func continued() async throws {
    let lab = try await deletedLab(isBeingTakenBack: false)
    lab.cluster.apply(spec: ["replicas": 3])
    try await lab.pass()
    #expect(lab.policy(2) == "Retain")
    #expect(try await lab.subject.settle())
    #expect(lab.cluster.voters.count == 3 && lab.policy(2) == "Delete")
  }
}
