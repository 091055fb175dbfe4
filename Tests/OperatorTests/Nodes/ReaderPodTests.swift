import KubernetesClient
import Testing

@testable import Operator

@Suite struct ReaderPodTests {
  private static let strict: JSONValue = [
    [
      "maxSkew": 1, "topologyKey": .string(Names.hostLabel), "whenUnsatisfiable": "DoNotSchedule",
      "labelSelector": ["matchLabels": [Names.instanceLabel: "log"]],
    ]
  ]
  private let cluster = InMemoryCluster()

  private func settle(_ spec: JSONValue = [:]) async throws {
    cluster.apply(spec: JSONValue.object(["replicas": 3, "readers": 2]).merging(spec))
    #expect(try await OperatorUnderTest(cluster).settle())
    #expect(cluster[.progLog, "log"]?.status["plan"] == [])
  }

  private func uids(_ type: ResourceType) -> [String] { cluster.all(type).sorted { $0.name < $1.name }.map(\.uid) }

  @Test("no rule of a voter counts a reader, and no anti-affinity of a reader repels a voter")
  func selectors() async throws {
    try await settle()
    #expect(!cluster.writes.contains { $0.hasPrefix("delete") })
    func counted(_ rules: JSONValue?) -> Set<[String]> {
      let selectors = (rules?.array ?? []).map { ($0["podAffinityTerm"] ?? $0)["labelSelector"] ?? [:] }
      return Set(selectors.map { selector in cluster.all(.pod).map(\.name).filter(selector.selectsPod).sorted() })
    }
    func repelled(by pod: String) -> Set<[String]> {
      counted(cluster[.pod, pod]?.spec[path: "affinity", "podAntiAffinity"]?.object?.values.first)
    }
    #expect(repelled(by: "log-0") == [cluster.voters] && repelled(by: "log-3") == [["log-3", "log-4"]])
    try await settle(["topologySpreadConstraints": Self.strict])
    #expect(counted(cluster[.pod, "log-0"]?.spec["topologySpreadConstraints"]) == [cluster.voters])
  }

  @Test("readers have their own resources and nodes, and neither these nor their number restarts a voter")
  func ownSettings() async throws {
    try await settle(["priorityClassName": "high"])
    let voters = uids(.pod).prefix(3)
    let own: JSONValue = ["resources": ["requests": ["cpu": "4"]], "nodeSelector": ["pool": "readers"]]
    try await settle(["priorityClassName": "high", "readers": 3, "readerPods": own])
    let pod = try #require(cluster[.pod, "log-3"]).spec
    let server = try #require(pod["containers"]?.array?.first)
    #expect(pod["nodeSelector"] == own["nodeSelector"] && pod["priorityClassName"] == "high")
    #expect(server["resources"] == own["resources"] && server["env"]?.array?.last?["value"] == "2")
    #expect(uids(.pod).prefix(3) == voters)
  }

  @Test("all claims stay through an eviction, hibernation, growth, other roles, a rollback and an upgrade")
  func life() async throws {
    try await settle()
    let claims = uids(.persistentVolumeClaim)
    cluster.edit(.pod, "log-3") { $0["status"]?["phase"] = "Failed" }
    try await settle()
    #expect(cluster[.pod, "log-3"]?.status["phase"] == "Running")
    try await settle(["hibernated": true])
    #expect(uids(.pod) == [])
    try await settle()
    try await settle(["replicas": 5, "readers": 0])
    #expect(!cluster.all(.pod).contains { $0.isInReaderSet } && cluster[.service, "log-reader-set"] == nil)
    try await settle()
    // Release 0.4.0 takes these two steps.
    cluster.remove(.service, "log-reader-set")
    cluster.edit(.statefulSet, "log") { $0["spec"]?["replicas"] = 5 }
    cluster.runControllers()
    #expect(cluster[.pod, "log-4"]?.controllerUID == cluster[.statefulSet, "log"]?.uid)
    try await settle(["storage": ["size": "2Gi"]])
    #expect(cluster[.statefulSet, "log"]?.spec["replicas"] == 3 && uids(.persistentVolumeClaim) == claims)
  }

  @Test("voters that a reader has pushed onto one node are not restarted into a constraint that keeps them out")
  func skewedVoters() async throws {
    let spec: JSONValue = ["replicas": 3, "readers": 1, "topologySpreadConstraints": Self.strict]
    let lab = try await NodeLab(spec)
    lab.place(2, on: 1)
    lab.bind(2, to: 1)
    lab.place(3, on: 2)
    let pods = ["log-1", "log-2"].map { lab.cluster[.pod, $0]?.uid }
    lab.cluster.apply(spec: spec.merging(["podLabels": ["a": "b"]]))
    try await lab.subject.settle()
    #expect(lab.degraded.hasPrefix("RestartBlocked") && lab.degraded.contains("To move a server"))
    #expect(["log-1", "log-2"].map { lab.cluster[.pod, $0]?.uid } == pods)
  }

  @Test("the voters' roll does not wait for a first reader that their anti-affinity repels")
  func repelledReader() async throws {
    let lab = try await NodeLab()
    lab.cluster.apply(spec: ["replicas": 3, "readers": 1])
    try await lab.pass()
    lab.cluster.runControllers()
    for _ in 0..<4 {
      if lab.cluster[.pod, "log-3"] != nil { lab.setUnschedulable(3) }
      try await lab.run(passes: 4)
    }
    #expect(lab.deletions.last == "delete Pod log-2")
  }

  @Test("a reader is not stopped for nodes that cannot reach its volume")
  func strandedReader() async throws {
    let lab = try await NodeLab(["readers": 1])
    lab.place(3, on: 3)
    lab.bind(3, to: 3)
    lab.cluster.apply(spec: ["replicas": 3, "readers": 1, "readerPods": ["nodeSelector": [Names.hostLabel: "node-0"]]])
    try await lab.pass()
    #expect(lab.degraded.hasPrefix("RestartBlocked: Pod log-3") && lab.deletions == [])
  }
}

extension JSONValue {
  /// Whether this selector of a log's pods leaves in the one of that name.
  func selectsPod(_ name: String) -> Bool {
    !(self["matchExpressions"]?.array ?? []).contains {
      $0["key"] == "statefulset.kubernetes.io/pod-name" && $0["operator"] == "NotIn"
        && $0["values"]?.array?.contains(.string(name)) == true
    }
  }
}
