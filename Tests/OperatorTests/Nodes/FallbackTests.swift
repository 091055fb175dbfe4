import KubernetesClient
import ProgLogClient
import Synchronization
import Testing

@testable import Operator

/// Changes of the pods that are tried, and taken back.
@Suite struct FallbackTests {
  private static let deadline = ProgLogSpec().rolloutDeadline
  private static let typo: JSONValue = ["tolerations": [["key": "tpyo", "operator": "Exists"]], "logLevel": "debug"]

  /// Changes the spec, and runs until the first server has a new pod that no node takes.
  @discardableResult
  private func beginTry(_ lab: NodeLab, _ change: JSONValue = typo) async throws -> Int {
    lab.cluster.forgetWrites()
    lab.cluster.edit(.progLog, "log") { $0["spec"] = $0["spec"]?.patched(with: change) }
    func restarted() -> String? { lab.deletions.first { $0.hasPrefix("delete Pod") } }
    func isBack() -> Bool { restarted().flatMap { lab.cluster[.pod, String($0.suffix(5))] } != nil }
    for _ in 0..<10 where !isBack() {
      try await lab.pass(times: 1)
      lab.cluster.runControllers(.init(podsBecomeReady: false))
    }
    let ordinal = try #require(restarted().flatMap { Int($0.suffix(1)) })
    lab.setUnschedulable(ordinal)
    try await lab.pass()
    return ordinal
  }

  /// Runs until the server that has missed its deadline is ready again.
  private func missDeadline(_ lab: NodeLab, after seconds: Int64 = deadline) async throws {
    try await lab.pass(after: seconds)
    lab.cluster.runControllers(.init(podsBecomeReady: false))
    try await lab.pass()
    try await lab.subject.settle()
  }

  private func template(_ lab: NodeLab) -> JSONValue? { lab.cluster[.statefulSet, "log"]?.spec["template"] }

  private func settings(_ lab: NodeLab) -> JSONValue? {
    lab.cluster[.configMap, "log-config"]?.content[path: "data", "logd.yaml"]
  }

  private func isCurrent(_ lab: NodeLab) -> Bool {
    lab.cluster[.progLog, "log"].map { LogStatus(of: $0).readyGeneration == $0.generation } ?? false
  }

  @Test("a server that does not return gets its template and settings back, and no other is stopped")
  func takenBack() async throws {
    let lab = try await NodeLab()
    let former = (template(lab), settings(lab))
    try await beginTry(lab)
    try await lab.pass(after: Self.deadline - 20)
    #expect(template(lab) != former.0 && settings(lab) != former.1)
    try await missDeadline(lab, after: 20)
    #expect((template(lab), settings(lab)) == former)
    #expect(lab.deletions == ["delete Pod log-2", "delete Pod log-2"] && lab.status["readyReplicas"] == 3)
    #expect(lab.degraded.hasPrefix("ChangeTakenBack") && lab.degraded.contains("log-2 was not ready"))
    #expect(lab.degraded.contains("it is not scheduled"))
    #expect(lab.cluster.condition("Stalled").reason == "ChangeTakenBack" && !isCurrent(lab))
    lab.cluster.forgetWrites()
    try await lab.pass(after: 10 * Self.deadline)
    try await OperatorUnderTest(lab.cluster).settle()
    #expect(lab.deletions == [] && template(lab) == former.0)
  }

  @Test("a new spec or the user's request tries it again", arguments: [true, false])
  func retried(isRequested: Bool) async throws {
    let lab = try await NodeLab()
    try await beginTry(lab)
    try await missDeadline(lab)
    lab.cluster.edit(.progLog, "log") {
      $0 = $0.patched(
        with: isRequested
          ? ["metadata": ["annotations": [Names.restartAnnotation: "again"]]] : ["spec": ["rolloutDeadline": "20m"]])
    }
    #expect(try await lab.subject.settle())
    #expect((0...2).allSatisfy { lab.cluster[.pod, "log-\($0)"]?.spec["tolerations"] != nil } && isCurrent(lab))
    #expect(lab.cluster[.configMap, "log-config"]?.annotations[Names.fallbackAnnotation] == nil)
  }

  @Test(
    "a scale, a hibernation or a new operator does not try a person's change again",
    arguments: [["replicas": 5], ["hibernated": true], [:]] as [JSONValue])
  func notRetried(change: JSONValue) async throws {
    let lab = try await NodeLab()
    let former = template(lab)
    try await beginTry(lab)
    try await missDeadline(lab)
    let defaults = change == [:] ? OperatorDefaults(image: "logd:next") : OperatorUnderTest.defaults
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["versionDelay"] = "1h" }
    try await lab.pass()
    for patch: JSONValue in [change, ["hibernated": .null]] {
      lab.cluster.edit(.progLog, "log") { $0["spec"] = $0["spec"]?.patched(with: patch) }
      #expect(try await OperatorUnderTest(lab.cluster, defaults: defaults).settle())
      #expect(template(lab) == former)
    }
    #expect(lab.degraded.hasPrefix("ChangeTakenBack"))
  }

  @Test("while a change is taken back, a lost server is replaced where the former pod can run")
  func replacedMeanwhile() async throws {
    let lab = try await NodeLab(NodeLab.healing)
    for number in 0...3 { lab.editNode(number, ["status": ["allocatable": ["cpu": "2"]]]) }
    try await beginTry(lab, ["resources": ["requests": ["cpu": "8"]]])
    try await missDeadline(lab)
    lab.place(2, on: 2)
    lab.kill(2)
    try await lab.watch(for: 100)
    #expect(lab.changes == ["remove log-2"])
  }

  @Test("a move to other nodes is not taken back once a server has a volume for them", arguments: [true, false])
  func moved(hasVolume: Bool) async throws {
    let lab = try await NodeLab()
    lab.editNode(3, ["metadata": ["labels": ["pool": "new"]]])
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["nodeSelector"] = ["pool": "new"] }
    try await lab.subject.settle()
    #expect(lab.deletions == [] && lab.degraded.contains("move it with kubectl"))
    let tried = template(lab)
    lab.requestReplacement(2)
    for _ in 0..<8 {
      try await lab.pass(times: 2)
      lab.cluster.runControllers(.init(podsBecomeReady: false))
    }
    if hasVolume { lab.bind(2, to: 3) }
    lab.setUnschedulable(2)
    try await lab.watch(for: Self.deadline)
    #expect(lab.changes == ["remove log-2"] && (template(lab) == tried) == hasVolume)
  }

  @Test("the deadline holds for a pod that is created again and again")
  func recreated() async throws {
    let lab = try await NodeLab()
    let former = template(lab)
    try await beginTry(lab)
    for _ in 0..<4 {
      lab.cluster.remove(.pod, "log-2")
      try await lab.pass(times: 1)
      lab.cluster.runControllers(.init(podsBecomeReady: false))
      lab.editPod(2, ["metadata": ["creationTimestamp": lab.now]])
      try await lab.pass(after: Self.deadline / 4)
    }
    #expect(template(lab) == former)
  }

  @Test("a server that answers, but never becomes ready, goes back too")
  func answering() async throws {
    let lab = try await NodeLab()
    try await beginTry(lab)
    lab.editPod(2, ["spec": ["nodeName": "node-2"], "status": ["phase": "Running", "podIP": "10.1.0.9"]])
    lab.setUnready(2)
    try await lab.pass()
    try await lab.pass(after: Self.deadline)
    lab.cluster.runControllers(.init(podsBecomeReady: false))
    try await lab.pass()
    #expect(lab.deletions == ["delete Pod log-2", "delete Pod log-2"])
  }

  @Test("a server that has just opened its log gets time for its first answer")
  func afterProgress() async throws {
    let lab = try await NodeLab()
    try await beginTry(lab)
    let tried = template(lab)
    for hasStarted in [false, true] {
      let server: JSONValue = [
        "name": "logd", "started": .bool(hasStarted), "restartCount": 0, "state": ["running": [:]],
      ]
      lab.editPod(2, ["status": ["containerStatuses": [server]]])
      try await lab.pass(after: hasStarted ? Planner.progressGrace - 1 : Self.deadline)
      #expect(template(lab) == tried)
    }
    try await lab.pass(after: 1)
    #expect(template(lab) != tried)
  }

  @Test("without a former template, a server is stopped only if a node is known to take the new one")
  func noWayBack() async throws {
    let lab = try await NodeLab()
    for number in 0...3 { lab.editNode(number, ["status": ["allocatable": ["cpu": "2"]]]) }
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["resources"] = ["requests": ["cpu": "8"]] }
    try await lab.pass(times: 1)
    lab.cluster.edit(.configMap, "log-config") { $0["metadata"]?["annotations"]?[Names.fallbackAnnotation] = .none }
    try await lab.subject.settle()
    #expect(lab.deletions == [] && lab.degraded.hasPrefix("RestartBlocked"))
  }

  @Test("a single server is not stopped for a typo in the toleration that it needs")
  func singleToleration() async throws {
    let toleration: JSONValue = [["key": "logs", "operator": "Exists"]]
    let lab = try await NodeLab(["tolerations": toleration], replicas: 1)
    for number in 0...1 { lab.editNode(number, ["spec": ["taints": [["key": "logs", "effect": "NoSchedule"]]]]) }
    lab.cluster.edit(.progLog, "log") { $0["spec"] = $0["spec"]?.patched(with: Self.typo) }
    try await lab.subject.settle()
    #expect(lab.deletions == [] && lab.degraded.hasPrefix("RestartBlocked"))
  }

  @Test("an operator that is restarted in every pass, or a StatefulSet that is recreated, forgets nothing")
  func remembered() async throws {
    var lab = try await NodeLab()
    let former = template(lab)
    try await beginTry(lab, Self.typo.merging(["storage": ["size": "20Gi"]]))
    #expect(lab.cluster.writes.contains { $0.hasPrefix("delete StatefulSet") })
    for _ in 0..<5 {
      lab.subject = OperatorUnderTest(lab.cluster)
      try await lab.pass(after: Self.deadline, times: 1)
    }
    #expect(template(lab) == former)
  }

  @Test("a second change that fails goes back to what worked, not to the first")
  func secondTypo() async throws {
    let lab = try await NodeLab()
    let former = template(lab)
    try await beginTry(lab)
    try await beginTry(lab, ["priorityClassName": "none"])
    try await lab.pass(after: Self.deadline)
    #expect(template(lab) == former)
  }

  @Test("a reader goes back too")
  func reader() async throws {
    let lab = try await NodeLab(["readers": 1])
    #expect(try await beginTry(lab, ["readerPods": ["nodeSelector": ["pool": "none"]]]) == 3)
    try await missDeadline(lab)
    #expect(lab.cluster[.pod, "log-3"].map { $0.isReady && $0.spec["nodeSelector"] == nil } == true)
  }

  @Test("a server goes back to a node that only admission's toleration lets it use")
  func admittedToleration() async throws {
    let lab = try await NodeLab()
    for number in 0...3 { lab.editNode(number, ["spec": ["taints": [["key": "spot", "effect": "NoSchedule"]]]]) }
    let admitted: JSONValue = ["spec": ["tolerations": [["key": "spot", "operator": "Exists"]]]]
    for ordinal in 0...2 { lab.editPod(ordinal, admitted) }
    try await beginTry(lab, ["image": "logd:none"])
    lab.editPod(2, admitted)
    lab.place(2, on: 2)
    lab.setUnready(2)
    try await missDeadline(lab)
    #expect(lab.deletions == ["delete Pod log-2", "delete Pod log-2"])
  }

  @Test("a node that is added late lets the change go on")
  func lateNode() async throws {
    let lab = try await NodeLab()
    for number in 0...3 { lab.editNode(number, ["status": ["allocatable": ["cpu": "2"]]]) }
    try await beginTry(lab, ["resources": ["requests": ["cpu": "8"]]])
    try await lab.pass(after: Self.deadline / 2)
    #expect(try await lab.subject.settle())
    #expect(lab.deletions.count == 3 && isCurrent(lab))
  }

  enum Excuse: CaseIterable { case opensLog, nodeIsLost, isPaused, versionWasRaised, recordsWereEvicted }

  @Test(
    "it is not taken back for what the template did not cause, or to an image that cannot open the data",
    arguments: Excuse.allCases)
  func kept(excuse: Excuse) async throws {
    let lab = try await NodeLab()
    try await beginTry(lab, Self.typo.merging(["archive": ["url": "s3://logs", "endpoint": "http://store.test"]]))
    let tried = template(lab)
    if [.opensLog, .nodeIsLost].contains(excuse) {
      lab.place(2, on: 2)
      lab.setUnready(2)
    }
    switch excuse {
    case .opensLog:
      let server: JSONValue = ["name": "logd", "started": false, "restartCount": 0, "state": ["running": [:]]]
      lab.editPod(2, ["status": ["containerStatuses": [server]]])
    case .nodeIsLost: lab.kill(2)
    case .isPaused: lab.cluster.annotate(Names.pausedAnnotation, "true")
    case .recordsWereEvicted:
      lab.subject.servers.mute(["log-0", "log-1"])
      lab.cluster.edit(.progLog, "log") { $0["status"]?["archive"] = ["remote": ["bytes": 1]] }
    case .versionWasRaised: lab.cluster.serverState.withLock { $0.groups["log"]?.clusterVersion += 10 }
    }
    try await lab.pass(after: Self.deadline)
    #expect(template(lab) == tried && lab.status[path: "rollout", "failure"] == nil)
  }

  @Test("a single server is tried unless no node suits it, and deleting its pod overrules that")
  func single() async throws {
    let lab = try await NodeLab(replicas: 1)
    let former = template(lab)
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["nodeSelector"] = ["pool": "none"] }
    try await lab.subject.settle()
    #expect(lab.deletions == [] && lab.degraded.hasPrefix("RestartBlocked") && lab.degraded.contains("delete the pod"))
    #expect(lab.cluster.condition("Stalled").reason == "RestartBlocked" && !isCurrent(lab))
    lab.cluster.remove(.pod, "log-0")
    lab.cluster.runControllers(.init(podsBecomeReady: false))
    lab.setUnschedulable(0)
    try await lab.pass()
    try await missDeadline(lab)
    #expect(template(lab) == former && lab.status["readyReplicas"] == 1)
  }

  @Test("a template that somebody has written into the ConfigMap is not run")
  func forged() async throws {
    let lab = try await NodeLab()
    try await beginTry(lab)
    lab.cluster.edit(.configMap, "log-config") { content in
      let text = content[path: "metadata", "annotations", Names.fallbackAnnotation]?.string ?? ""
      #expect(text.contains("\"args\""))
      content["metadata"]?["annotations"]?[Names.fallbackAnnotation] = .string(
        text.replacing("\"args\"", with: "\"command\""))
    }
    try await lab.pass(after: Self.deadline)
    #expect(template(lab)?[path: "spec", "containers"]?.array?.first?["command"] == nil)
  }

  @Test("the status names the image that servers run, until all have the new one")
  func image() async throws {
    let lab = try await NodeLab()
    let former = lab.status["image"]
    try await beginTry(lab, ["image": "logd:next"])
    #expect(lab.status["image"] == former)
    #expect(try await lab.subject.settle())
    #expect(lab.status["image"] == "logd:next")
  }
}
