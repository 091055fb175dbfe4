import KubernetesClient
import Synchronization
import Testing

@testable import Operator

/// A log that runs, the ProgLogMirror `shop`, and an operator that serves it.
final class MirrorLab: MirrorClient {
  let cluster = InMemoryCluster()
  let answer = Mutex(MirrorObservation.Answer.described(MirrorDescription(topics: 2, report: .init(lag: 7))))

  static let spec: JSONValue = [
    "log": ["name": "log"], "source": ["bootstrapServers": ["a:9092", "b:9092"], "secret": "kafka"], "topics": "shop.*",
  ]

  init(log: JSONValue = [:]) async throws {
    cluster.apply(spec: log)
    #expect(try await OperatorUnderTest(cluster).settle())
    setProperties("sasl.password=sesame")
    cluster.edit(.progLogMirror, "shop") { $0["spec"] = Self.spec }
  }

  func describe(mirror name: String, at leader: MemberEndpoint) async -> MirrorObservation.Answer {
    answer.withLock { $0 }
  }

  func setProperties(_ text: String) {
    cluster.edit(.secret, "kafka") { $0["data"] = SecretContents.encoded(["client.properties": text]) }
  }

  /// One pass of an operator that has just started.
  @discardableResult
  func pass() async throws -> Duration? {
    let tested = OperatorUnderTest(cluster, mirrorClient: self)
    tested.sync()
    return try await tested.reconcile()
  }

  /// As Kubernetes makes a pod of the Deployment.
  func runPod(_ container: JSONValue) {
    let metadata = template?["metadata"] ?? [:]
    cluster.edit(.pod, "shop-mirror-x") {
      $0 = $0.merging(["metadata": metadata])
      $0["status"] = ["containerStatuses": [container.merging(["name": "copier"])]]
    }
  }

  static func running(since time: Int64) -> JSONValue {
    ["state": ["running": ["startedAt": .string(OperatorClock { time }.text())]]]
  }

  var template: JSONValue? { cluster[.deployment, "shop-mirror"]?.spec["template"] }
  var container: JSONValue? { template?[path: "spec", "containers"]?.array?.first }
  var status: JSONValue { cluster[.progLogMirror, "shop"]?.status ?? [:] }
  var reason: String? { cluster[.progLogMirror, "shop"]?.condition("Ready")?["reason"]?.string }
}
