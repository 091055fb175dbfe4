import KubernetesClient
import Synchronization
import Testing

@testable import Operator

/// Logs that the operator's own image could not join.
@Suite struct OldLogTests {
  private let cluster = InMemoryCluster()
  private let subject: OperatorUnderTest

  init() { subject = OperatorUnderTest(cluster) }

  private func change(_ spec: JSONValue) { cluster.edit(.progLog, "log") { $0["spec"] = $0["spec"]?.merging(spec) } }

  private func setVersion(_ version: UInt32, supported: UInt32) {
    cluster.serverState.withLock { state in
      state.group?.clusterVersion = version
      state.supportedVersion = supported
    }
  }

  /// Starts a log of cluster version 5 under an operator with another image, whose tag names no release.
  private func start(supported: UInt32, _ spec: JSONValue = [:]) async throws {
    cluster.apply(spec: spec.merging(["replicas": 3]))
    let former = OperatorUnderTest(cluster, defaults: OperatorDefaults(image: "logd:former"))
    #expect(try await former.settle())
    setVersion(5, supported: supported)
    cluster.edit(.progLog, "log") { $0["status"]?["clusterVersion"] = ["present": 5] }
    cluster.forgetWrites()
  }

  private var images: Set<String?> { Set(cluster.all(.pod).map { $0.spec.serverImage?.string }) }
  private var deletions: [String] { cluster.writes.filter { $0.hasPrefix("delete") } }
  private var isBlocked: Bool { cluster.condition("Degraded").reason == "UpgradeBlocked" }

  @Test("servers of a release before 0.6.0 keep their pods and their template, and get new certificates")
  func leftAlone() async throws {
    try await start(supported: 5, ["tls": ["mode": "Managed"], "readers": 1])
    let template = cluster[.statefulSet, "log"]?.spec["template"]
    let certificates = cluster[.secret, Names.serverSecret("log")]?.content["data"]
    change(["logLevel": "debug", "storage": ["size": "50Gi"]])
    cluster.annotate(Names.restartAnnotation, "1")
    cluster.edit(.persistentVolumeClaim, "data-log-2") {
      $0["metadata"]?["annotations"]?[Names.replaceAnnotation] = "true"
    }
    cluster.time.withLock { $0 += 80 * 86_400 }
    #expect(try await subject.settle())
    #expect(deletions == [] && cluster.voters.count == 3 && cluster[.statefulSet, "log"]?.spec["template"] == template)
    #expect(cluster[.secret, Names.serverSecret("log")]?.content["data"] != certificates)
    #expect(isBlocked && cluster.condition("Ready").status == "True")
    #expect(cluster.condition("Degraded").message?.contains("set spec.image to an image tagged 0.6.0") == true)

    for pod in ["log-0", "log-3"] { cluster.remove(.pod, pod) }
    #expect(try await subject.settle())
    #expect(cluster.all(.pod).count == 4 && images == ["logd:former"])
  }

  @Test("servers that support version 6 are upgraded once spec.versionDelay is over and the version is raised")
  func raisedFirst() async throws {
    try await start(supported: 6)
    #expect(try await subject.settle())
    #expect(isBlocked && deletions == [] && subject.servers.group?.clusterVersion == 5)
    cluster.time.withLock { $0 += 86_400 }
    #expect(try await subject.settle())
    #expect(!isBlocked && images == ["logd:test"] && subject.servers.group?.clusterVersion == 6)
  }

  @Test("an old log stays as it is while no server answers or is ready")
  func outage() async throws {
    try await start(supported: 6)
    #expect(try await subject.settle())
    for pod in cluster.all(.pod) { cluster.remove(.pod, pod.name) }
    #expect(try await subject.settle(.init(podsBecomeReady: false)))
    #expect(images == ["logd:former"])
  }

  @Test("so it does if none is ready when this operator first sees it")
  func outageAtUpgrade() async throws {
    try await start(supported: 6)
    cluster.edit(.statefulSet, "log") { $0["spec"]?["template"]?["metadata"]?["labels"]?[Names.templateLabel] = nil }
    for pod in cluster.all(.pod) { cluster.remove(.pod, pod.name) }
    #expect(try await subject.settle(.init(podsBecomeReady: false)))
    #expect(images == ["logd:former"])
  }

  @Test("a change that must wait for the upgrade does not keep the version from being raised")
  func waitingChange() async throws {
    try await start(supported: 6)
    change(["replicas": 5, "storage": ["size": "50Gi"]])
    #expect(try await subject.settle())
    cluster.time.withLock { $0 += 86_400 }
    #expect(try await subject.settle())
    #expect(subject.servers.group?.clusterVersion == 6 && images == ["logd:test"] && cluster.voters.count == 5)
  }

  @Test("spec.image can take an old log to 0.6.0")
  func throughPreviousRelease() async throws {
    try await start(supported: 5)
    change(["image": "logd:0.6.0"])
    #expect(try await subject.settle())
    #expect(!isBlocked && images == ["logd:0.6.0"] && subject.servers.violations == [])
  }

  @Test("after a full stop the servers get the new image, and can get another while they wait below version 6")
  func fullStop() async throws {
    try await start(supported: 5)
    change(["hibernated": true])
    #expect(try await subject.settle())
    setVersion(5, supported: 6)
    change(["hibernated": false, "image": "logd:typo"])
    #expect(try await subject.settle(.init(podsBecomeReady: false)))
    #expect(images == ["logd:typo"])
    for pod in cluster.all(.pod) {
      cluster.edit(.pod, pod.name) { $0["status"] = ["phase": "Running", "podIP": "10.1.0.9"] }
    }
    subject.servers.advance()
    change(["image": "logd:next"])
    let plan = try await subject.plan
    #expect(plan.contains { $0.object.type == .statefulSet && $0.isExecutable })
    #expect(!plan.contains { $0.reason == .upgradeBlocked })
  }

  @Test("an image before 0.6.0 starts no new log, and reaches no running one")
  func oldImage() async throws {
    cluster.apply(spec: ["image": "logd:0.5.0"])
    #expect(try await subject.settle())
    #expect(cluster.condition("Ready").reason == "InvalidSpec" && cluster.all(.statefulSet).isEmpty)
    cluster.apply(spec: [:])
    #expect(try await subject.settle())
    change(["image": "logd:0.5.0"])
    #expect(try await subject.settle())
    #expect(isBlocked && deletions == [] && images == ["logd:test"])
  }

  @Test(
    "the tag of an image says whether its release is before 0.6.0",
    arguments: [
      ("proglog/logd:0.5.0", true), ("registry:5000/a/logd:v0.1.7-rc.1@sha256:00", true), ("logd:0.6.0", false),
      ("logd:0.10.0", false), ("logd:1.0", false), ("logd", false), ("registry:5000/logd", false),
      ("logd:latest", false), ("logd@sha256:00", false), ("logd:0", false), ("logd:0.x", false), ("logd:", false),
    ])
  func tags(image: String, isOld: Bool) {
    #expect(OldLog.isTooOld(image: image) == isOld)
  }
}
