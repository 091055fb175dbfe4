import KubernetesClient
import Testing

@testable import Operator

/// Claims that somebody deletes while their servers run: Kubernetes takes them, and their volumes, when the pods end.
@Suite struct DeletedClaimTests {
  let cluster = InMemoryCluster()
  let subject: OperatorUnderTest

  init() { subject = OperatorUnderTest(cluster) }

  private func settle(replicas: Int64, _ more: [String: JSONValue] = [:]) async throws {
    cluster.apply(spec: .object(["replicas": .integer(replicas)].merging(more) { $1 }))
    #expect(try await subject.settle())
    #expect(subject.servers.violations == [])
  }

  /// As `kubectl delete pvc --wait=false` does it.
  private func delete(_ ordinals: Int...) {
    for ordinal in ordinals {
      cluster.edit(.persistentVolumeClaim, "data-log-\(ordinal)") {
        $0["metadata"]?["deletionTimestamp"] = "2024-01-01T00:00:00Z"
        $0["spec"]?["volumeName"] = "pv-7"
      }
    }
  }

  private func claim(_ ordinal: Int) -> String? { cluster[.persistentVolumeClaim, "data-log-\(ordinal)"]?.uid }

  @Test(
    "the last copy of the records: neither a roll nor hibernation stops its server, and the status says how to get out")
  func lastCopy() async throws {
    try await settle(replicas: 1)
    let (pod, volume) = (cluster[.pod, "log-0"]?.uid, claim(0))
    delete(0)
    for spec: [String: JSONValue] in [["logLevel": "debug"], ["hibernated": true], ["replicas": 1, "image": "logd:2"]] {
      try await settle(replicas: 1, spec)
      #expect(cluster[.pod, "log-0"]?.uid == pod && claim(0) == volume, "\(spec)")
      let degraded = cluster.condition("Degraded")
      #expect(degraded.status == "True" && degraded.reason == "ClaimDeleted")
      for part in ["PersistentVolumeClaim data-log-0", "pv-7", "spec.replicas to 3", "docs/kubernetes/operator.md"] {
        #expect(degraded.message?.contains(part) == true, "\(degraded)")
      }
      #expect(cluster.condition("Ready").status == "True" && cluster.condition("Ready").reason == "ClaimDeleted")
    }
    #expect(cluster[.disruptionBudget, "log"]?.spec["maxUnavailable"] == 0, "a drain would take the volume, too")
    let held = try await subject.plan.first { $0.reason == .templateChanged }?.heldBackBy
    #expect(held == "PersistentVolumeClaim data-log-0 was deleted, and its volume would be lost with the pod")
  }

  @Test("the way out: with three servers the others have the records, and it gets another volume")
  func scaledUp() async throws {
    try await settle(replicas: 1)
    let volume = claim(0)
    delete(0)
    try await settle(replicas: 3)
    #expect(claim(0) != nil && claim(0) != volume)
    #expect(cluster.voters == ["log-0", "log-1", "log-2"])
    #expect(cluster.condition("Degraded").status == "False")
    try await settle(replicas: 1)
    #expect(cluster.voters == ["log-0"])
  }

  @Test(
    "whichever claims are deleted, each server is let go of before it stops, and comes back on a new volume",
    arguments: [[0], [1], [2], [0, 1], [0, 1, 2]],
    [["replicas": 3], ["replicas": 1], ["replicas": 3, "hibernated": true]] as [JSONValue])
  func replaced(ordinals: [Int], spec: JSONValue) async throws {
    try await settle(replicas: 3)
    let volumes = (0..<3).map(claim)
    for ordinal in ordinals { delete(ordinal) }
    var changes = subject.servers.changes.count
    cluster.apply(spec: spec)
    for _ in 0..<80 {
      let members = cluster.voters
      cluster.runControllers()
      subject.servers.advance()
      subject.sync()
      try await subject.reconcile()
      for pod in members where cluster[.pod, pod] == nil && spec["hibernated"] == nil {
        Issue.record("\(pod) was stopped as a voter")
      }
      #expect(cluster.voters.count >= (spec["replicas"] == 1 ? 1 : 2))
      changes = subject.servers.changes.count
    }
    #expect(changes > 0)
    let kept = spec["replicas"] == 1 ? 1 : 3
    try await settle(replicas: Int64(kept))
    for ordinal in 0..<kept {
      #expect(claim(ordinal) != nil && (claim(ordinal) != volumes[ordinal]) == ordinals.contains(ordinal))
    }
    #expect(cluster.voters.count == kept)
    #expect(cluster.condition("Degraded").status == "False")
  }

  @Test("a cache that does not show the deletion yet makes nobody stop the server")
  func staleCache() async throws {
    try await settle(replicas: 1)
    cluster.apply(spec: ["logLevel": "debug"])
    try await subject.prepareRestart()
    delete(0)
    let pod = cluster[.pod, "log-0"]?.uid
    try await subject.reconcile()
    #expect(cluster[.pod, "log-0"]?.uid == pod)
    #expect(cluster.condition("Degraded").reason == "ClaimDeleted")
  }

  @Test("nor does one that shows neither the deletion nor the pod, when the log is put to sleep again at once")
  func staleCacheOfPods() async throws {
    try await settle(replicas: 1)
    try await settle(replicas: 1, ["hibernated": true])
    cluster.apply(spec: ["replicas": 1])
    subject.sync()
    try await subject.reconcile()
    subject.sync()
    cluster.runControllers()
    let pod = try #require(cluster[.pod, "log-0"]?.uid)
    delete(0)
    cluster.apply(spec: ["replicas": 1, "hibernated": true])
    subject.sync([.progLog, .statefulSet])
    try await subject.reconcile()
    cluster.runControllers()
    #expect(cluster[.pod, "log-0"]?.uid == pod)
  }
}
