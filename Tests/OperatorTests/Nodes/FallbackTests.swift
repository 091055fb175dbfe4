import KubernetesClient
import ProgLogClient
import Synchronization
import Testing

@testable import Operator

/// Changes of the pods that are tried, and taken back.
@Suite struct FallbackTests {
  private static let deadline = ProgLogSpec().rolloutDeadline
  private static let typo = NodeLab.typo

  @Test("a server that does not return gets its template and settings back, and no other is stopped")
  func takenBack() async throws {
    let lab = try await NodeLab()
    let former = (lab.template, lab.settings)
    try await lab.beginTry()
    try await lab.pass(after: Self.deadline - 20)
    #expect(lab.failure == nil && lab.cluster[.pod, "log-2"]?.spec["tolerations"]?.array != nil)
    try await lab.missDeadline(after: 20)
    #expect((lab.template, lab.settings) == former)
    #expect(lab.deletions == ["delete Pod log-2", "delete Pod log-2"] && lab.status["readyReplicas"] == 3)
    #expect(lab.degraded.hasPrefix("ChangeTakenBack") && lab.degraded.contains("log-2 was not ready"))
    #expect(lab.degraded.contains("it is not scheduled"))
    #expect(lab.cluster.condition("Stalled").reason == "ChangeTakenBack" && !lab.isCurrent)
    lab.cluster.forgetWrites()
    try await lab.pass(after: 10 * Self.deadline)
    try await OperatorUnderTest(lab.cluster).settle()
    #expect(lab.deletions == [] && lab.template == former.0)
  }

  @Test("a new spec or the user's request tries it again", arguments: [true, false])
  func retried(isRequested: Bool) async throws {
    let lab = try await NodeLab()
    try await lab.beginTry()
    try await lab.missDeadline()
    lab.cluster.edit(.progLog, "log") {
      $0 = $0.patched(
        with: isRequested
          ? ["metadata": ["annotations": [Names.restartAnnotation: "again"]]] : ["spec": ["rolloutDeadline": "20m"]])
    }
    #expect(try await lab.subject.settle())
    #expect((0...2).allSatisfy { lab.cluster[.pod, "log-\($0)"]?.spec["tolerations"] != nil } && lab.isCurrent)
    #expect(lab.cluster[.configMap, "log-config"]?.annotations[Names.fallbackAnnotation] == nil)
  }

  @Test(
    "a scale, a hibernation or a new operator does not try a person's change again",
    arguments: [["replicas": 5], ["hibernated": true], [:]] as [JSONValue])
  func notRetried(change: JSONValue) async throws {
    let lab = try await NodeLab()
    let former = lab.template
    try await lab.beginTry()
    try await lab.missDeadline()
    let defaults = change == [:] ? OperatorDefaults(image: "logd:next") : OperatorUnderTest.defaults
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["versionDelay"] = "1h" }
    try await lab.pass()
    for patch: JSONValue in [change, ["hibernated": .null]] {
      lab.cluster.edit(.progLog, "log") { $0["spec"] = $0["spec"]?.patched(with: patch) }
      #expect(try await OperatorUnderTest(lab.cluster, defaults: defaults).settle())
      #expect(lab.template == former)
    }
    #expect(lab.degraded.hasPrefix("ChangeTakenBack"))
  }

  @Test("while a change is taken back, a lost server is replaced where the former pod can run")
  func replacedMeanwhile() async throws {
    let lab = try await NodeLab(NodeLab.healing)
    for number in 0...3 { lab.editNode(number, ["status": ["allocatable": ["cpu": "2"]]]) }
    try await lab.beginTry(["resources": ["requests": ["cpu": "8"]]])
    try await lab.missDeadline()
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
    let former = lab.template
    lab.requestReplacement(2)
    for _ in 0..<10 {
      try await lab.pass(times: 2)
      lab.cluster.runControllers(.init(podsBecomeReady: false))
    }
    #expect(lab.cluster[.pod, "log-2"]?.spec["nodeSelector"] == ["pool": "new"])
    if hasVolume { lab.bind(2, to: 3) }
    lab.setUnschedulable(2)
    try await lab.watch(for: Self.deadline)
    #expect(
      lab.changes == ["remove log-2"] && (lab.template != former) == hasVolume && (lab.failure == nil) == hasVolume)
  }

  @Test("a pod that is evicted during its try returns as it was, and is not tried again")
  func recreated() async throws {
    let lab = try await NodeLab()
    try await lab.beginTry()
    lab.cluster.remove(.pod, "log-2")
    try await lab.subject.settle()
    #expect(lab.deletions == ["delete Pod log-2"] && lab.changedPods == [])
    #expect(lab.failure == "Pod log-2 was deleted or evicted before it had settled")
  }

  @Test("a server that answers, but never becomes ready, goes back too")
  func answering() async throws {
    let lab = try await NodeLab()
    try await lab.beginTry()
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
    try await lab.beginTry()
    for hasStarted in [false, true] {
      let server: JSONValue = [
        "name": "logd", "started": .bool(hasStarted), "restartCount": 0, "state": ["running": [:]],
      ]
      lab.editPod(2, ["status": ["containerStatuses": [server]]])
      try await lab.pass(after: hasStarted ? Rollout.progressGrace - 1 : Self.deadline)
      #expect(lab.failure == nil)
    }
    try await lab.pass(after: 1)
    #expect(lab.failure != nil)
  }

  @Test("without a former template, a server is stopped only if a node is known to take the new one")
  func noWayBack() async throws {
    let lab = try await NodeLab()
    for number in 0...3 { lab.editNode(number, ["status": ["allocatable": ["cpu": "2"]]]) }
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["resources"] = ["requests": ["cpu": "8"]] }
    for ordinal in 0...2 { lab.setUnready(ordinal) }
    try await lab.pass(times: 1)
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
    let former = lab.template
    try await lab.beginTry(Self.typo.merging(["storage": ["size": "20Gi"]]))
    #expect(lab.cluster.writes.contains { $0.hasPrefix("delete StatefulSet") })
    for _ in 0..<5 {
      lab.subject = OperatorUnderTest(lab.cluster)
      try await lab.pass(after: Self.deadline, times: 1)
    }
    #expect(lab.template == former && lab.failure != nil)
  }

  @Test("a second change that fails goes back to what worked, not to the first")
  func secondTypo() async throws {
    let lab = try await NodeLab()
    let former = lab.template
    try await lab.beginTry()
    try await lab.beginTry(["priorityClassName": "none"])
    try await lab.missDeadline()
    #expect(lab.template == former && lab.failure != nil && lab.changedPods == [])
  }

  @Test("a reader goes back too")
  func reader() async throws {
    let lab = try await NodeLab(["readers": 1])
    #expect(try await lab.beginTry(["readerPods": ["nodeSelector": ["pool": "none"]]]) == 3)
    try await lab.missDeadline()
    #expect(lab.cluster[.pod, "log-3"].map { $0.isReady && $0.spec["nodeSelector"] == nil } == true)
  }

  @Test("a server goes back to a node that only admission's toleration lets it use")
  func admittedToleration() async throws {
    let lab = try await NodeLab()
    for number in 0...3 { lab.editNode(number, ["spec": ["taints": [["key": "spot", "effect": "NoSchedule"]]]]) }
    let admitted: JSONValue = ["spec": ["tolerations": [["key": "spot", "operator": "Exists"]]]]
    for ordinal in 0...2 { lab.editPod(ordinal, admitted) }
    try await lab.beginTry(["image": "logd:none"])
    lab.editPod(2, admitted)
    lab.place(2, on: 2)
    lab.setUnready(2)
    try await lab.missDeadline()
    #expect(lab.deletions == ["delete Pod log-2", "delete Pod log-2"])
  }

  @Test("a node that is added late lets the change go on")
  func lateNode() async throws {
    let lab = try await NodeLab()
    for number in 0...3 { lab.editNode(number, ["status": ["allocatable": ["cpu": "2"]]]) }
    try await lab.beginTry(["resources": ["requests": ["cpu": "8"]]])
    try await lab.pass(after: Self.deadline / 2)
    #expect(try await lab.subject.settle())
    #expect(lab.deletions.count == 3 && lab.isCurrent)
  }

  enum Excuse: CaseIterable { case opensLog, nodeIsLost, isPaused, versionWasRaised, recordsWereEvicted }

  @Test(
    "it is not taken back for what the template did not cause, or to an image that cannot open the data",
    arguments: Excuse.allCases)
  func kept(excuse: Excuse) async throws {
    let lab = try await NodeLab()
    try await lab.beginTry(Self.typo.merging(["archive": ["url": "s3://logs", "endpoint": "http://store.test"]]))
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
    #expect(lab.cluster[.pod, "log-2"]?.spec["tolerations"]?.array != nil && lab.failure == nil)
  }

  @Test("a single server is tried unless no node suits it, and a person can overrule that")
  func single() async throws {
    let lab = try await NodeLab(replicas: 1)
    let former = lab.template
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["nodeSelector"] = ["pool": "none"] }
    try await lab.subject.settle()
    #expect(
      lab.deletions == [] && lab.degraded.hasPrefix("RestartBlocked") && lab.degraded.contains("restart-anyway=true"))
    #expect(lab.cluster.condition("Stalled").reason == "RestartBlocked" && !lab.isCurrent)
    lab.editPod(0, ["metadata": ["annotations": [Names.restartAnywayAnnotation: "true"]]])
    try await lab.beginTry([:])
    try await lab.missDeadline()
    #expect(lab.template == former && lab.status["readyReplicas"] == 1)
  }

  @Test("a template that somebody has written into the ConfigMap is not run")
  func forged() async throws {
    let lab = try await NodeLab()
    try await lab.beginTry()
    lab.cluster.edit(.configMap, "log-config") { content in
      let text = content[path: "metadata", "annotations", Names.fallbackAnnotation]?.string ?? ""
      #expect(text.contains("\"args\""))
      content["metadata"]?["annotations"]?[Names.fallbackAnnotation] = .string(
        text.replacing("\"args\"", with: "\"command\""))
    }
    try await lab.pass(after: Self.deadline)
    #expect(lab.template?[path: "spec", "containers"]?.array?.first?["command"] == nil)
  }

  @Test("the status names the image that servers run, until all have the new one")
  func image() async throws {
    let lab = try await NodeLab()
    let former = lab.status["image"]
    try await lab.beginTry(["image": "logd:next"])
    #expect(lab.status["image"] == former)
    #expect(try await lab.subject.settle())
    #expect(lab.status["image"] == "logd:next")
  }
}
