import KubernetesClient
import Testing

@testable import Operator

/// The claim that `kubectl scale` leaves on `spec.replicas`, with which Helm 4 would conflict.
@Suite struct ScaleClaimTests {
  private static let helm: JSONValue = ["manager": "helm", "operation": "Apply"]
  private static let scale: JSONValue = ["manager": "kubectl", "operation": "Update", "subresource": "scale"]

  @Test(
    "it is released from a log of the chart that is not paused, and from no other",
    arguments: [
      ([Names.chartReplicasAnnotation], true), ([], false),
      ([Names.chartReplicasAnnotation, Names.pausedAnnotation], false),
    ])
  func release(annotations: [String], isReleased: Bool) async throws {
    let cluster = InMemoryCluster()
    cluster.apply(spec: ["replicas": 3])
    for annotation in annotations { cluster.annotate(annotation, "1") }
    cluster.edit(.progLog, "log") { $0["metadata"]?["managedFields"] = [Self.helm, Self.scale] }
    #expect(try await OperatorUnderTest(cluster).settle())
    let log = try #require(cluster[.progLog, "log"])
    #expect(log.metadata["managedFields"]?.array == (isReleased ? [Self.helm] : [Self.helm, Self.scale]))
    #expect(log.spec["replicas"] == 3)
    #expect(cluster.writes.count { $0 == "patch ProgLog log" } == (isReleased ? 1 : 0))
  }
}
