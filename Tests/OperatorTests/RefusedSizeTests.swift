import KubernetesClient
import Testing

@testable import Operator

/// Sizes and attributes of volumes that the provider decides about.
@Suite struct RefusedSizeTests {
  private func ask(for size: String, _ lab: NodeLab) {
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["storage"] = ["size": .string(size)] }
  }

  private func requests(_ lab: NodeLab) -> Set<String?> {
    Set(lab.cluster.all(.persistentVolumeClaim).map(\.requestedSize))
  }

  private func setStatus(_ status: JSONValue, _ lab: NodeLab) {
    for claim in lab.cluster.all(.persistentVolumeClaim) {
      lab.cluster.edit(.persistentVolumeClaim, claim.name) {
        $0["status"] = status.merging(["capacity": ["storage": "1Gi"]])
      }
    }
  }

  private func mistypedLab(replicas: Int = 3) async throws -> NodeLab {
    let lab = try await NodeLab(replicas: replicas)
    setStatus(["conditions": [["type": "ControllerResizeError", "status": "True"]]], lab)
    ask(for: "100Ti", lab)
    #expect(try await lab.subject.settle())
    #expect(requests(lab) == ["100Ti"] && lab.degraded.contains("lower spec.storage.size"))
    #expect(!lab.degraded.contains("replace"))
    lab.cluster.forgetWrites()
    return lab
  }

  @Test(
    "a correction lowers the requests, and replaces nothing",
    arguments: [(3, "100Gi", "100Gi"), (1, "100Gi", "100Gi"), (3, "1Gi", "1025Mi"), (1, "1Gi", "1025Mi")])
  func corrected(replicas: Int, size: String, request: String) async throws {
    let lab = try await mistypedLab(replicas: replicas)
    ask(for: size, lab)
    #expect(try await lab.subject.settle())
    #expect(requests(lab) == [request] && lab.changes == [] && lab.deletions == ["delete StatefulSet log"])
    #expect(lab.cluster.condition("Stalled").status == nil)
  }

  @Test("where Kubernetes lowers no request, a successor gets the corrected size")
  func olderKubernetes() async throws {
    var lab = try await mistypedLab()
    let refusal = KubernetesError.status(APIStatus(code: 422, reason: "Invalid", message: "can not be less"))
    let api = FaultyAPI(lab.cluster) { $0.hasPrefix("apply PersistentVolumeClaim") ? .failBefore(refusal) : .pass }
    lab.subject = OperatorUnderTest(lab.cluster, api: api)
    ask(for: "2Gi", lab)
    for _ in 0..<10 {
      try? await lab.pass(after: 1, times: 1)
      lab.cluster.runControllers()
    }
    #expect(lab.degraded.contains("kubectl proglog replace"))
    let template = lab.cluster[.statefulSet, "log"]?.spec["volumeClaimTemplates"]?.array?.first
    #expect(template.map { KubernetesObject($0).requestedSize } == "2Gi")
  }

  @Test("no server is given up for a successor of a size that nobody has got")
  func replacement() async throws {
    let lab = try await mistypedLab()
    lab.requestReplacement(2)
    try await lab.pass(times: 1)
    let trial = try #require(lab.cluster.all(.persistentVolumeClaim).first { $0.isVolumeTrial })
    lab.cluster.edit(.persistentVolumeClaim, trial.name) { $0["status"] = ["phase": "Pending"] }
    try await lab.subject.settle()
    #expect(lab.changes == [] && lab.deletions == [])
  }

  @Test("somebody else's request stays, unless it can never be met", arguments: [true, false])
  func foreignRequest(isInfeasible: Bool) async throws {
    let lab = try await NodeLab()
    let state: JSONValue = isInfeasible ? "ControllerResizeInfeasible" : "ControllerResizeInProgress"
    setStatus(["allocatedResourceStatuses": ["storage": state]], lab)
    lab.cluster.edit(.persistentVolumeClaim, "data-log-0") {
      $0["spec"]?["resources"] = ["requests": ["storage": "9Gi"]]
    }
    #expect(try await lab.subject.settle())
    #expect(requests(lab) == ["1Gi", isInfeasible ? "1025Mi" : "9Gi"])
  }

  @Test("a successor gets the VolumeAttributesClass of the other volumes")
  func attributes() async throws {
    let lab = try await NodeLab()
    setStatus(["currentVolumeAttributesClassName": "fast"], lab)
    #expect(try await lab.subject.settle() && lab.deletions == [])
    lab.requestReplacement(2)
    #expect(try await lab.subject.settle() && lab.changes.count == 3)
    #expect(lab.cluster[.persistentVolumeClaim, "data-log-2"]?.spec["volumeAttributesClassName"] == "fast")
  }
}
