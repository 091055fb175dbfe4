import KubernetesClient
import Synchronization
import Testing

@testable import Operator

/// Tests that a permanent rejection by Kubernetes is reported and blocks nothing else.
@Suite struct RefusalTests {
  let cluster = InMemoryCluster()

  private static func status(_ code: Int, _ reason: String, _ message: String) -> KubernetesError {
    .status(APIStatus(code: code, reason: reason, message: message))
  }

  /// Passes until nothing changes, with whatever each of them throws.
  private func run(_ subject: OperatorUnderTest, turns: Int = 30) async {
    for _ in 0..<turns {
      cluster.time.withLock { $0 += OperatorUnderTest.turn }
      cluster.runControllers()
      subject.servers.advance()
      subject.sync()
      do { try await subject.reconcile() } catch { continue }
    }
  }

  @Test("an unknown field answers 500 for ever: the status says so, and servers are still added and promoted")
  func unknownField() async throws {
    cluster.apply(spec: ["replicas": 3])
    #expect(try await OperatorUnderTest(cluster).settle())
    let answer = Self.status(500, "InternalError", "failed to create typed patch object: field not declared in schema")
    let subject = OperatorUnderTest(
      cluster, api: FaultyAPI(cluster) { $0 == "apply StatefulSet log" ? .failBefore(answer) : .pass })
    // One server is on a new volume: it has to leave, and to join again.
    cluster.remove(.persistentVolumeClaim, "data-log-1")
    cluster.remove(.pod, "log-1")
    cluster.apply(spec: ["replicas": 3, "affinity": ["nodeAffinty": [:]], "service": ["annotations": ["a": "b"]]])
    await run(subject)
    #expect(subject.servers.changes.suffix(3) == ["remove log-1", "add log-1", "promote log-1"])
    #expect(cluster[.service, "log"]?.annotations["a"] == "b")
    let degraded = cluster.condition("Degraded")
    #expect(degraded.status == "True" && degraded.reason == "StepFailed")
    #expect(
      degraded.message?.contains("cannot change StatefulSet log: 500 InternalError: failed to create typed") == true)
    let ready = cluster.condition("Ready")
    #expect(ready.status == "True" && ready.reason == "StepFailed", "the old pods serve")
    #expect(cluster[.progLog, "log"]?.status["plan"]?.array?.count == 1)

    cluster.apply(spec: ["replicas": 3])
    let repaired = OperatorUnderTest(cluster)
    #expect(try await repaired.settle())
    #expect(cluster.condition("Degraded").status == "False")
  }

  @Test("servers that are never made for a refusal: that is what Ready says, and not that they are waited for")
  func refusedCreation() async throws {
    let answer = Self.status(500, "InternalError", "failed to create typed patch object")
    let subject = OperatorUnderTest(
      cluster, api: FaultyAPI(cluster) { $0 == "apply StatefulSet log" ? .failBefore(answer) : .pass })
    cluster.apply(spec: ["replicas": 3])
    await run(subject)
    let ready = cluster.condition("Ready")
    #expect(ready.status == "False" && ready.reason == "StepFailed")
    #expect(ready.message?.contains("failed to create typed patch object") == true)
  }

  @Test(
    "a port that is taken keeps one Service from being made, and nothing else; the log is not ready without its address"
  )
  func takenPort() async throws {
    let subject = OperatorUnderTest(
      cluster,
      api: FaultyAPI(cluster) {
        $0 == "apply Service log-0"
          ? .failBefore(Self.status(422, "Invalid", "provided port is already allocated")) : .pass
      })
    cluster.apply(spec: ["replicas": 3, "access": ["type": "NodePort"]])
    await run(subject)
    #expect(cluster.voters.count == 3)
    #expect(cluster[.service, "log-1"] != nil && cluster[.service, "log-2"] != nil)
    #expect(cluster.condition("Ready").status == "False")
    #expect(cluster.condition("Degraded").message?.contains("provided port is already allocated") == true)
  }

  @Test("what would do harm without a refused object waits for it, and says so")
  func dependents() async throws {
    let refusal = Self.status(403, "Forbidden", "exceeded quota: objects")
    let subject = OperatorUnderTest(
      cluster, api: FaultyAPI(cluster) { $0 == "apply ConfigMap log-config" ? .failBefore(refusal) : .pass })
    cluster.apply(spec: [:])
    await run(subject, turns: 4)
    #expect(cluster.all(.statefulSet) == [])
    #expect(cluster[.service, "log-0"] != nil)
    let plan = cluster[.progLog, "log"]?.status["plan"]?.array ?? []
    let held = plan.first { $0["step"] == "create StatefulSet log" }?["heldBackBy"]
    #expect(held == "ConfigMap log-config must be applied first, but was rejected")
  }

  @Test(
    "the class of a running load balancer stays as it is, which Kubernetes insists on; all else of the Service follows")
  func loadBalancerClass() async throws {
    let subject = OperatorUnderTest(cluster)
    cluster.apply(spec: [:])
    #expect(try await subject.settle())
    cluster.apply(spec: ["access": ["loadBalancerClass": "example.com/fast", "annotations": ["a": "b"]]])
    #expect(try await subject.settle())
    #expect(cluster[.service, "log-0"]?.spec["loadBalancerClass"] == nil)
    #expect(cluster[.service, "log-0"]?.annotations["a"] == "b")
    #expect(cluster.condition("Degraded").reason == "ServiceImmutable")
    #expect(cluster.condition("Ready").status == "True")
    cluster.remove(.service, "log-0")
    #expect(try await subject.settle())
    #expect(cluster[.service, "log-0"]?.spec["loadBalancerClass"] == "example.com/fast")
    #expect(cluster.condition("Degraded").status == "False")
  }

  @Test("no server is stopped for a pod that Kubernetes would refuse, and the status has its reason")
  func refusedPod() async throws {
    let subject = OperatorUnderTest(cluster)
    cluster.apply(spec: ["replicas": 3])
    #expect(try await subject.settle())
    let pods = cluster.all(.pod).map(\.uid)
    let refusal = Self.status(
      403, "Forbidden", "pods \"log-2\" is forbidden: no PriorityClass with name high was found")
    cluster.podRefusal.withLock { $0 = refusal }
    cluster.apply(spec: ["replicas": 3, "priorityClassName": "high"])
    #expect(try await subject.settle())
    #expect(cluster.all(.pod).map(\.uid) == pods)
    #expect(cluster.condition("Degraded").message?.contains("no PriorityClass with name high") == true)
    #expect(cluster.condition("Ready").status == "True")
    // One that is gone already: why no other comes.
    cluster.remove(.pod, "log-1")
    subject.sync()
    #expect(try await #require(subject.reconcile()) <= Reconciler.changeInterval)
    #expect(cluster.condition("Ready").reason == "PodRefused")
    cluster.podRefusal.withLock { $0 = nil }
    #expect(try await subject.settle())
    #expect(Set(cluster.all(.pod).map(\.uid)).isDisjoint(with: pods))
  }

  private static let old = KubernetesObject([
    "spec": [
      "containers": [["resources": ["requests": ["cpu": "500m", "memory": "1Gi"], "limits": ["memory": "2Gi"]]]]
    ]
  ])

  @Test(
    "an answer to a dry run is a refusal only where the pod would be refused in the place of the old one",
    arguments: [
      (403, "no PriorityClass with name high was found", true),
      (403, #"violates PodSecurity "restricted:latest": allowPrivilegeEscalation != false"#, true),
      (403, #"User "system:serviceaccount:a:b" cannot create resource "pods" in API group """#, false),
      (403, "unable to validate against any pod security policy: []", false),
      (403, "exceeded quota: q, requested: pods=1, used: pods=3, limited: pods=3", false),
      (403, "exceeded quota: q, requested: pods=1, used: pods=3, limited: pods=2", true),
      (
        403,
        "exceeded quota: q, requested: requests.cpu=500m,pods=1, used: requests.cpu=2,pods=3, limited: requests.cpu=2,pods=3",
        false
      ),
      (403, "exceeded quota: q, requested: cpu=1, used: cpu=2, limited: cpu=2", true),
      (
        403, "exceeded quota: q, requested: limits.memory=2Gi, used: limits.memory=6Gi, limited: limits.memory=6Gi",
        false
      ),
      (403, "exceeded quota: q, requested: of, used: all, limited: sorts", true),
      (400, #"admission webhook "validate.kyverno.svc-fail" denied the request: label team is required"#, true),
      (409, #"admission webhook "policy.example.com" denied the request without explanation"#, true),
      (403, #"admission webhook "policy.example.com" denied the request: see our pod security policy"#, true),
      (400, #"Pod in version "v1" cannot be handled as a Pod"#, true),
      (500, "failed calling webhook: connection refused", true), (422, "is invalid", true),
      (409, "already exists", false), (400, "admission webhook does not support dry run", false), (503, "busy", false),
    ])
  func dryRuns(code: Int, message: String, isRefused: Bool) {
    let refusal = PodTrial.refusal(Self.status(code, "x", message), replacing: Self.old)
    #expect((refusal != nil) == isRefused)
    #expect(PodTrial.refusal(.transport("down"), replacing: Self.old) == nil)
  }

  @Test("the pod of a dry run is the one that the StatefulSet's controller makes")
  func triedPod() async throws {
    cluster.apply(spec: [:])
    let subject = OperatorUnderTest(cluster)
    #expect(try await subject.settle())
    let pod = PodTrial.pod(0, of: try #require(cluster[.statefulSet, "log"]))
    #expect(pod.key == ObjectKey(namespace: "default", name: "log-0"))
    #expect(pod.labels[Names.instanceLabel] == "log")
    #expect(pod.controllerUID == cluster[.statefulSet, "log"]?.uid)
    #expect(pod.spec["subdomain"] == "log-headless" && pod.spec["hostname"] == "log-0")
    let claims = pod.spec["volumes"]?.array?.compactMap { $0[path: "persistentVolumeClaim", "claimName"] }
    #expect(claims == ["data-log-0"])
  }

  @Test("a key that somebody adds to a selector, or to any other map of ours, is taken out again")
  func foreignKeys() async throws {
    let subject = OperatorUnderTest(cluster)
    cluster.apply(spec: ["nodeSelector": ["disk": "ssd"]])
    #expect(try await subject.settle())
    let before = cluster.essence
    let pod = cluster[.pod, "log-0"]?.uid
    for service in ["log", "log-0", "log-headless"] {
      cluster.edit(.service, service) { $0["spec"]?["selector"]?["x"] = "y" }
    }
    cluster.edit(.statefulSet, "log") { $0["spec"]?["template"]?["spec"]?["nodeSelector"]?["x"] = "y" }
    cluster.edit(.networkPolicy, "log") { $0["spec"]?["podSelector"]?["matchLabels"]?["x"] = "y" }
    subject.sync()
    try await subject.reconcile()
    #expect(cluster[.service, "log"]?.spec["selector"]?["x"] == nil)
    #expect(try await subject.settle())
    #expect(cluster.differences(from: before) == [])
    #expect(cluster[.pod, "log-0"]?.uid == pod)
    cluster.forgetWrites()
    #expect(try await subject.settle())
    #expect(cluster.writes == [])
  }

  @Test("a Secret of somebody else with the name of ours is refused by name before a server is made that would read it")
  func foreignSecret() async throws {
    for name in ["log-tls", "log-ca", "log-user-ada"] {
      let cluster = InMemoryCluster()
      let subject = OperatorUnderTest(cluster)
      cluster.edit(.secret, name) { $0["data"] = ["theirs": "eA=="] }
      let theirs = cluster[.secret, name]
      cluster.apply(spec: ["tls": ["mode": "Managed"], "users": [["name": "ada"]]])
      #expect(try await subject.settle())
      #expect(cluster.condition("Degraded").reason == "NotOwned")
      #expect(cluster.condition("Degraded").message?.contains("Secret \(name)") == true)
      #expect(cluster[.secret, name] == theirs)
      #expect(
        (cluster[.statefulSet, "log"] != nil) == (name == "log-user-ada"), "a user's is in the way of the user alone")
    }
  }
}
