import Basics
import KubernetesClient
import ProgLogClient
import Synchronization
import Testing

@testable import Operator

/// Only one server has a change until it has proved it, whatever else happens.
@Suite struct TryTests {
  private static let settlingTime = ProgLogSpec().rolloutSettlingTime

  @Test func `The next server waits until the first has stayed ready, and the status names both times`() async throws {
    let lab = try await NodeLab()
    func time(in seconds: Int64) -> String { OperatorClock { lab.cluster.time.withLock { $0 } + seconds }.text() }
    try await lab.restartNext(["image": "logd:next", "users": []])
    try await lab.run()
    #expect(lab.cluster.condition("Progressing").message?.hasSuffix("be ready by \(time(in: 600))") == true)
    lab.start(2)
    try await lab.run()
    #expect(lab.cluster.condition("Progressing").message?.hasSuffix("stay ready until \(time(in: 60))") == true)
    #expect(try await lab.subject.plan.contains { $0.stopsPod && $0.because == "spec.image changed" })
    try await lab.pass(after: Self.settlingTime - 1)
    try await lab.run()
    #expect(lab.changedPods == ["log-2"] && !lab.isCurrent)
    try await lab.pass(after: 1)
    try await lab.run()
    #expect(lab.changedPods == ["log-1", "log-2"])
  }

  @Test(arguments: 1...3)
  func `A crash takes the change back from all servers, until the last one has settled`(tried: Int) async throws {
    let lab = try await NodeLab()
    for count in 1...tried {
      lab.start(try await lab.restartNext(["resources": ["limits": ["memory": "256Mi"]]]))
      try await lab.pass(after: count < tried ? Self.settlingTime : Self.settlingTime - 1, times: 1)
    }
    lab.runOutOfMemory(2)
    try await lab.pass(after: 0, times: 1)
    #expect(lab.failure?.hasPrefix("Pod log-2 failed with it: logd ended (OOMKilled") == true)
    lab.subject.servers.mute([])
    try await lab.subject.settle()
    #expect(lab.changedPods == [] && lab.status["readyReplicas"] == 3 && lab.degraded.hasPrefix("ChangeTakenBack"))
  }

  @Test func `A pod that is lost during a try returns as it was without an operator, and ends the try`() async throws {
    let lab = try await NodeLab()
    let former = lab.cluster[.pod, "log-1"]?.annotations[Names.settingsAnnotation]
    try await lab.beginTry()
    lab.cluster.remove(.pod, "log-1")
    lab.cluster.runControllers(.init(podsBecomeReady: false))
    #expect(lab.changedPods == ["log-2"])
    #expect(former != nil && lab.cluster[.pod, "log-1"]?.annotations[Names.settingsAnnotation] == former)
    #expect(lab.cluster[.pod, "log-2"]?.annotations[Names.settingsAnnotation]?.contains("log-level: debug") == true)
    try await lab.run(passes: 4)
    #expect(lab.failure == "Pod log-1 was lost while Pod log-2 was trying it" && lab.changedPods == [])
  }

  @Test(arguments: [0, 3] as [Int64])
  func `Another server's crash ends a try, unless it has crashed before`(restarts: Int64) async throws {
    let lab = try await NodeLab()
    func setRestarts(_ count: Int64) {
      lab.editPod(1, ["status": ["containerStatuses": [["name": "logd", "restartCount": .integer(count)]]]])
    }
    setRestarts(restarts)
    lab.start(try await lab.restartNext())
    try await lab.run()
    #expect(lab.cluster.all(try #require(Capabilities().disruptionBudget)).first?.spec["maxUnavailable"] == 0)
    setRestarts(restarts + 1)
    try await lab.pass(times: 1)
    #expect((lab.failure == nil) == (restarts > 0))
  }

  @Test func `A server that has been ready gets the settling time on top of its deadline`() async throws {
    let lab = try await NodeLab(["rolloutSettlingTime": "1h"])
    try await lab.restartNext()
    lab.start(2)
    lab.editPod(2, ["status": ["startTime": lab.now]])
    try await lab.watch(for: 1800)
    lab.setUnready(2)
    try await lab.pass()
    #expect(lab.failure == nil)
    try await lab.pass(after: 3600, times: 1)
    #expect(lab.failure != nil)
  }

  @Test func `Pods do not go back to a ConfigMap that was deleted along with the change`() async throws {
    func volumes(_ name: JSONValue) -> JSONValue { ["volumes": [["name": "keys", "configMap": ["name": name]]]] }
    let lab = try await NodeLab(volumes("old"))
    lab.cluster.edit(.configMap, "new") { $0["data"] = [:] }
    lab.change(volumes("new"))
    try await lab.pass(times: 1)
    #expect(lab.cluster[.statefulSet, "log"].map(StoredTemplate.init)?.sources.contains { $0.name == "new" } == true)
  }

  @Test func `A placeholder gives way if the quota needs its room for the new pod`() async throws {
    let lab = try await NodeLab()
    let quota = KubernetesError.status(APIStatus(code: 403, reason: "Forbidden", message: "exceeded quota: memory"))
    lab.change(NodeLab.typo)
    for _ in 0..<12 {
      let hasPlaceholder = lab.cluster[.pod, "log-2-placeholder"] != nil
      lab.cluster.podRefusal.withLock { $0 = hasPlaceholder ? quota : nil }
      try await lab.run(passes: 1)
    }
    #expect(lab.deletions == ["delete Pod log-2"] && lab.cluster[.pod, "log-2-placeholder"] == nil)
  }

  private static let open: JSONValue = ["name": "a", "port": 9095, "tls": false]
  private static let login: JSONValue = ["authentication": ["type": "scram-sha-512"]]
  private static let outside: JSONValue = ["type": "loadbalancer", "oneAddress": "a.test:9095"]
  /// The listener before the change, in it, and after the rollback.
  private static let listeners: [[JSONValue?]] = [
    [open, open.merging(login), open], [open, .none, .none], [.none, open, .none],
    [open, open.merging(login).merging(outside), open.merging(login).merging(["type": "loadbalancer"])],
    [open.merging(outside), open, open.merging(["oneAddress": "a.test:9095"])],
  ]

  @Test(arguments: listeners)
  func `A rollback lets nobody reach a listener whom neither spec lets in`(states: [JSONValue?]) throws {
    func spec(_ listener: JSONValue?) throws -> ProgLogSpec {
      try ProgLogSpec(of: ProgLogSpecTests.resource(["kafka": ["listeners": .array([listener].compactMap(\.self))]]))
    }
    let result = try spec(states[1]).takenBack(to: spec(states[0])).kafka.listeners
    #expect(result.map(\.kind.rawValue) == [states[2]].compactMap { $0.map { $0["type"]?.string ?? "internal" } })
    #expect(result.first?.authentication?.rawValue == states[2]?[path: "authentication", "type"]?.string)
    #expect(result.first?.oneAddress?.description == states[2]?["oneAddress"]?.string)
  }

  @Test func `A dead node ends a try before Kubernetes has noticed it`() async throws {
    let lab = try await NodeLab()
    try await lab.beginTry()
    lab.editPod(1, ["status": ["phase": "Unknown"]])
    try await lab.run()
    #expect(lab.failure == "Pod log-1 was lost while Pod log-2 was trying it" && lab.changedPods == [])
  }

  @Test func `No recovery is offered while the change can be taken back`() async throws {
    let lab = try await NodeLab()
    try await lab.beginTry()
    lab.editPod(2, ["metadata": ["creationTimestamp": lab.now]])
    lab.kill(1)
    lab.cluster.annotate(Names.pausedAnnotation, "true")
    try await lab.watch(for: 2 * Situation.returnGrace)
    #expect(lab.status["leader"] == nil && lab.status["recovery"] == nil)
    #expect(try await lab.subject.plan.contains { $0.because.contains("log-2 is down with a change that can be") })
  }

  @Test func `A placeholder keeps the node of a local volume until its server is back`() async throws {
    let lab = try await NodeLab()
    try await lab.beginTry()
    let placeholder = try #require(lab.cluster[.pod, "log-2-placeholder"])
    #expect(placeholder.nodeName == "node-2" && placeholder.labels[Names.instanceLabel] == nil)
    #expect(lab.cluster.writes.filter { $0.contains(" Pod ") } == ["create Pod log-2-placeholder", "delete Pod log-2"])
    try await lab.missDeadline()
    #expect(lab.cluster[.pod, "log-2-placeholder"] == nil)
  }

  @Test func `A volume that other nodes can use needs no placeholder`() async throws {
    let lab = try await NodeLab()
    lab.editVolume(2, ["spec": ["nodeAffinity": .null]])
    try await lab.beginTry()
    #expect(lab.cluster[.pod, "log-2-placeholder"] == nil && lab.failure == nil)
  }

  @Test func `Without a placeholder, a try goes ahead but does not wait for a node`() async throws {
    var lab = try await NodeLab()
    let quota = KubernetesError.status(APIStatus(code: 403, reason: "Forbidden", message: "exceeded quota"))
    let api = FaultyAPI(lab.cluster) { $0 == "create Pod" ? .failBefore(quota) : .pass }
    lab.subject = OperatorUnderTest(lab.cluster, api: api)
    lab.change(NodeLab.typo)
    await #expect(throws: quota) { try await lab.run() }
    #expect(lab.degraded.hasPrefix("AsExpected"))
    try await lab.beginTry()
    #expect(lab.failure?.contains("cannot wait for a node") == true)
  }

  private static let needs: [(JSONValue, ResourceType)] = [
    (["volumes": [["name": "keys", "configMap": ["name": "keys"]]]], .configMap),
    (["volumes": [["name": "keys", "projected": ["sources": [["secret": ["name": "keys"]]]]]]], .secret),
    (["env": [["name": "A", "valueFrom": ["secretKeyRef": ["name": "keys", "key": "a"]]]]], .secret),
    (["sidecars": [["name": "a", "envFrom": [["configMapRef": ["name": "keys"]]]]]], .configMap),
  ]

  @Test(arguments: needs)
  func `No server is stopped until what its new pod needs exists`(change: JSONValue, type: ResourceType) async throws {
    let lab = try await NodeLab(replicas: 1)
    lab.change(change)
    try await lab.subject.settle()
    #expect(lab.deletions == [] && lab.degraded.contains("needs \(type.kind) keys, which does not exist"))
    lab.cluster.edit(type, "keys") { $0["data"] = [:] }
    #expect(try await lab.subject.settle())
    #expect(lab.deletions == ["delete Pod log-0"] && lab.isCurrent)
  }

  @Test(arguments: [
    (#"MountVolume.SetUp failed for volume "keys" : configmap "keys" not found"#, true),
    (#"MountVolume.SetUp failed for volume "keys" : configmap references non-existent config key: a"#, true),
    (#"MountVolume.SetUp failed for volume "keys" : failed to sync configmap cache"#, false),
  ])
  func `The kubelet's warning is quoted, and ends a try if it is final`(message: String, isFinal: Bool) async throws {
    let lab = try await NodeLab(replicas: 1)
    try await lab.restartNext(["logLevel": "debug"])
    lab.editPod(0, ["spec": ["nodeName": "node-0"], "status": ["phase": "Pending"]])
    let uid = JSONValue.string(lab.cluster[.pod, "log-0"]?.uid ?? "")
    lab.cluster.edit(.event, "mount") {
      $0 = $0.patched(with: ["type": "Warning", "message": .string(message), "involvedObject": ["uid": uid]])
    }
    try await lab.pass(times: 1)
    #expect(lab.cluster.condition("Ready").message?.contains(message) == true)
    #expect((lab.failure?.contains(message) == true) == isFinal && lab.degraded.hasPrefix("PodCannotStart") == isFinal)
  }

  @Test func `A listener, the registry and the service account go back with the pods, but not who may connect`()
    async throws
  {
    func spec(_ host: String, _ port: Int, peers: JSONValue) -> JSONValue {
      let listener: JSONValue = [
        "name": "out", "port": 9095, "tls": true, "type": "nodeport", "oneAddress": .string("\(host):\(port)"),
        "networkPolicyPeers": peers,
      ]
      return ["kafka": ["listeners": [listener]], "serviceAccount": ["annotations": ["role": .string(host)]]]
    }
    let lab = try await NodeLab(spec("old.test", 30_001, peers: .null).merging(["tls": ["mode": "Managed"]]))
    lab.cluster.serverState.withLock { $0.settings[ListenerReports.key(of: "out")] = "tls=true,login=none" }
    func expectFormerAddress(certified: [String]) async throws {
      #expect(lab.status[path: "kafka", "listeners"]?.array?.first?["bootstrapServers"] == "old.test:30001")
      #expect(lab.cluster[.service, "log-kafka-out"]?.spec["ports"]?.array?.first?["nodePort"] == 30_001)
      let builder = try #require(try await lab.subject.assessment.valid).situation.builder
      #expect(builder.certificateNames(0).filter { $0.hasSuffix(".test") }.sorted() == certified)
    }
    let peers: JSONValue = [["podSelector": ["matchLabels": ["app": "till"]]]]
    try await lab.beginTry(spec("new.test", 30_002, peers: peers).merging(["schemaRegistry": true]))
    try await expectFormerAddress(certified: ["new.test", "old.test"])
    try await lab.missDeadline()
    try await expectFormerAddress(certified: ["old.test"])
    #expect(lab.cluster[.serviceAccount, "log-server"]?.annotations["role"] == "old.test")
    #expect(lab.cluster[.service, "log"]?.spec["ports"]?.array?.contains { $0["name"] == "registry" } == false)
    #expect(lab.cluster[.networkPolicy, "log"]?.spec["ingress"]?.array?.contains { $0["from"] == peers } == true)
  }

  @Test func `A change reaches servers that are down for good with the former template`() async throws {
    let lab = try await NodeLab()
    lab.change(["image": "logd:next"])
    try await lab.pass(times: 1)
    for ordinal in 0...2 { lab.setUnschedulable(ordinal) }
    try await lab.run(passes: 12)
    try #require(lab.changedPods == ["log-2"])
    lab.start(2)
    lab.setUnready(2)
    try await lab.run(passes: 12)
    #expect(lab.changedPods.count == 2 && lab.failure == nil)
  }
}
