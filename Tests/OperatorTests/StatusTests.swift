import KubernetesClient
import Testing

@testable import Operator

/// Tests a log's status as seen by a user, `kubectl get` and `kubectl wait`.
@Suite struct StatusTests {
  let cluster = InMemoryCluster()
  let subject: OperatorUnderTest

  init() { subject = OperatorUnderTest(cluster) }

  /// As `kubectl wait --for=condition=Ready` decides it.
  private var isWaitedFor: Bool {
    let log = cluster[.progLog, "log"]
    let ready = log?.condition("Ready")
    return ready?["status"] == "True" && (ready?["observedGeneration"]?.integer ?? 0) >= log?.generation ?? 0
  }

  /// As `helm --wait` decides it, by the rules of kstatus.
  private var isCurrent: Bool {
    guard let log = cluster[.progLog, "log"], log.status["observedGeneration"]?.integer == log.generation else {
      return false
    }
    return log.condition("Reconciling")?["status"] != "True" && log.condition("Ready")?["status"] != "False"
  }

  @Test(
    "Helm waits for a change exactly as long as kubectl does",
    arguments: [["replicas": 3, "image": "logd:2"], ["replicas": 5], ["replicas": 1]] as [JSONValue])
  func helmWaits(spec: JSONValue) async throws {
    cluster.apply(spec: ["replicas": 3])
    #expect(try await subject.settle())
    cluster.apply(spec: spec)
    for _ in 0..<120 where !isWaitedFor {
      cluster.runControllers()
      subject.servers.advance()
      subject.sync()
      try await subject.reconcile()
      #expect(isCurrent == isWaitedFor)
    }
    #expect(isCurrent && cluster[.progLog, "log"]?.condition("Reconciling") == nil)
  }

  @Test("Ready speaks of the new spec when the roll is through, and of the old one until then")
  func generations() async throws {
    cluster.apply(spec: ["replicas": 3])
    #expect(try await subject.settle())
    #expect(isWaitedFor)
    cluster.apply(spec: ["replicas": 3, "image": "logd:2"])
    var isDone = false
    for _ in 0..<60 where !isDone {
      cluster.runControllers()
      subject.servers.advance()
      subject.sync()
      try await subject.reconcile()
      isDone = isWaitedFor
      let images = Set(cluster.all(.pod).compactMap { $0.spec["containers"]?.array?.first?["image"]?.string })
      #expect(!isDone || images == ["logd:2"] && cluster.all(.pod).count == 3)
    }
    #expect(isDone)
    #expect(cluster.condition("Ready").reason == "Serving")
    // A restart is no new spec.
    cluster.annotate(Names.restartAnnotation, "1")
    subject.sync()
    try await subject.reconcile()
    #expect(isWaitedFor && cluster.condition("Ready").reason == "Updating")
  }

  @Test(
    "a pause is one however it is spelled, and the column says so",
    arguments: [
      ("true", true), ("True", true), ("yes", true), ("1", true), ("false", false), ("no", false), ("", false),
    ])
  func pause(text: String, isPaused: Bool) async throws {
    cluster.apply(spec: [:])
    #expect(try await subject.settle())
    cluster.annotate(Names.pausedAnnotation, text)
    cluster.apply(spec: ["service": ["annotations": ["a": "b"]]])
    #expect(try await subject.settle())
    #expect((cluster[.service, "log"]?.annotations["a"] == nil) == isPaused)
    #expect(cluster.condition("Ready").reason == (isPaused ? "Paused" : "Serving"))
  }

  @Test("a deletion that somebody's finalizer holds up names it")
  func deletion() async throws {
    cluster.apply(spec: [:])
    #expect(try await subject.settle())
    cluster.edit(.progLog, "log") { content in
      content["metadata"]?["deletionTimestamp"] = "2024-01-01T00:00:00Z"
      content["metadata"]?["finalizers"] = ["example.com/backup"]
    }
    cluster.forgetWrites()
    for _ in 0..<3 {
      subject.sync()
      try await subject.reconcile()
    }
    #expect(cluster.writes == ["apply status of ProgLog log"])
    #expect(cluster.condition("Ready").reason == "Deleting")
    #expect(cluster.condition("Ready").message?.contains("example.com/backup") == true)
  }

  @Test("without a leader the budget spares servers that run and are not ready: they may only wait for one")
  func budget() async throws {
    cluster.apply(spec: ["replicas": 3])
    #expect(try await subject.settle())
    #expect(cluster[.disruptionBudget, "log"]?.spec["unhealthyPodEvictionPolicy"] == "AlwaysAllow")
    subject.servers.mute(["log-0", "log-1", "log-2"])
    #expect(try await subject.settle())
    #expect(cluster[.disruptionBudget, "log"]?.spec["maxUnavailable"] == 0)
    #expect(cluster[.disruptionBudget, "log"]?.spec["unhealthyPodEvictionPolicy"] == "IfHealthyBudget")
  }
}
