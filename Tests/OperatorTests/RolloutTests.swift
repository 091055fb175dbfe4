import KubernetesClient
import Synchronization
import Testing

@testable import Operator

/// Changes of the operator's own, one log after the other.
@Suite struct RolloutTests {
  private static let logs = ["a", "b", "c"]
  private static let keys = logs.map { ObjectKey(namespace: "default", name: $0) }
  private static let own = RolloutTurns.Wish(change: TemplateChange(template: "2"))

  // MARK: Turns

  @Test("a turn begins when every log was looked at once, and ends when all servers of the log are back")
  func order() {
    let (a, b, c) = (Self.keys[0], Self.keys[1], Self.keys[2])
    var turns = RolloutTurns(Set(Self.keys))
    let wait = RolloutTurns.Turn.waiting("one ProgLog at a time")
    #expect(turns.turn(of: a, Self.own, at: 0) == wait, "another may be under way")
    #expect(turns.next() == nil)
    #expect(turns.turn(of: b, .init(isUnderWay: true), at: 0) == .none)
    #expect(turns.turn(of: c, Self.own, at: 0) == wait, "a process before this one has begun with b")
    #expect(turns.next() == nil)
    #expect(turns.turn(of: b, .init(), at: 9) == .none)
    #expect(turns.next() == a)
    #expect(turns.turn(of: a, Self.own, at: 9) == .granted)
    #expect(turns.next() == nil)
    #expect(turns.turn(of: a, .init(isUnderWay: true), at: 10) == .none)
    #expect(turns.turn(of: c, Self.own, at: 10) == wait)
    turns.forget(a)
    #expect(turns.next() == c, "a log that is deleted is not waited for")
    #expect(turns.next() == nil, "each is named once")
    #expect(turns.turn(of: c, Self.own, at: 11) == .granted)
    turns.decline(c)
    #expect(turns.turn(of: b, Self.own, at: 12) == .granted, "one that cannot use its turn keeps nobody waiting")
  }

  @Test("a log that is blocked while all its servers are ready gives up its turn")
  func blocked() {
    var turns = RolloutTurns(Set(Self.keys.prefix(2)))
    func turnOfOther(at time: Int64, isIdle: Bool) -> RolloutTurns.Turn {
      _ = turns.turn(of: Self.keys[0], .init(isUnderWay: true, isIdle: isIdle), at: time)
      return turns.turn(of: Self.keys[1], Self.own, at: time)
    }
    #expect(turnOfOther(at: 0, isIdle: true) != .granted)
    #expect(turnOfOther(at: 100, isIdle: false) != .granted)
    #expect(turnOfOther(at: 101, isIdle: true) != .granted)
    #expect(turnOfOther(at: 101 + RolloutTurns.longestIdle, isIdle: true) == .granted)
  }

  @Test("a change that was taken back halts the others only if it failed on a node", arguments: [true, false])
  func takenBack(wasScheduled: Bool) async throws {
    try await make()
    let subject = subject("logd:2")
    for _ in 0..<5 { try await pass(subject, .init(podsBecomeReady: false)) }
    let first = try #require(Self.logs.first { image(.pod, "\($0)-0") == "logd:2" })
    let now = JSONValue.string(OperatorClock { [cluster] in cluster.time.withLock { $0 } }.text())
    let unschedulable: JSONValue = ["type": "PodScheduled", "reason": "Unschedulable", "lastTransitionTime": now]
    cluster.edit(.pod, "\(first)-0") { $0["status"] = ["conditions": wasScheduled ? [] : [unschedulable]] }
    cluster.time.withLock { $0 += ProgLogSpec().rolloutDeadline }
    for _ in 0..<4 { try await pass(subject, .init(podsBecomeReady: false)) }
    for _ in 0..<20 { try await pass(subject) }
    let images = Self.logs.map { image(.pod, "\($0)-0") }
    #expect(images == Self.logs.map { wasScheduled || $0 == first ? "logd:1" : "logd:2" })
    #expect(cluster.condition("Degraded", of: first).reason == "ChangeTakenBack")
  }

  @Test("who takes long is named by those that wait, in words that stay the same")
  func late() {
    var turns = RolloutTurns(Set(Self.keys.prefix(2)))
    _ = turns.turn(of: Self.keys[0], .init(isUnderWay: true), at: 0)
    let texts = [299, 300, 9_999].map { turns.turn(of: Self.keys[1], Self.own, at: $0) }
    #expect(texts[0] == .waiting("one ProgLog at a time"))
    #expect(texts[1] == texts[2] && "\(texts[1])".contains("ProgLog default/a, updating since 1970"))
  }

  @Test(
    "what a person asks for and what is down never waits",
    arguments: [
      (TemplateChange(template: "2"), false), (TemplateChange(template: "2", isSpecNew: true), true),
      (TemplateChange(template: "2", isRecovery: true), true),
    ])
  func exemptions(change: TemplateChange, isFree: Bool) {
    var turns = RolloutTurns(Set(Self.keys.prefix(2)))
    _ = turns.turn(of: Self.keys[0], .init(isUnderWay: true), at: 0)
    #expect((turns.turn(of: Self.keys[1], .init(change: change), at: 0) == .none) == isFree)
    // Its status has seen the spec since; what was to be done is still the same.
    #expect((turns.turn(of: Self.keys[1], .init(change: change), at: 1) == .none) == isFree)
  }

  @Test("a spec that changes while its log waits frees it only if the pods change by it")
  func editedMeanwhile() {
    var turns = RolloutTurns(Set(Self.keys.prefix(2)))
    _ = turns.turn(of: Self.keys[0], .init(isUnderWay: true), at: 0)
    func turn(_ template: String, isSpecNew: Bool) -> RolloutTurns.Turn {
      let change = TemplateChange(template: template, isSpecNew: isSpecNew)
      return turns.turn(of: Self.keys[1], .init(change: change), at: 0)
    }
    #expect(turn("2", isSpecNew: false) != .none)
    #expect(turn("2", isSpecNew: true) != .none)
    #expect(turn("3", isSpecNew: true) == .none)
    #expect(turn("3", isSpecNew: false) == .none)
  }

  // MARK: Operators

  private let cluster = InMemoryCluster()

  private func subject(_ image: String) -> OperatorUnderTest {
    OperatorUnderTest(cluster, defaults: OperatorDefaults(image: image))
  }

  /// Three logs that an operator with the image `logd:1` has made.
  private func make() async throws {
    for log in Self.logs { cluster.apply(spec: [:], name: log) }
    #expect(try await subject("logd:1").settle())
    cluster.forgetWrites()
  }

  private func pass(_ subject: OperatorUnderTest, _ faults: InMemoryCluster.Faults = .init()) async throws {
    subject.sync()
    for log in Self.logs { try await subject.reconcile(log) }
    cluster.runControllers(faults)
    subject.servers.advance()
  }

  private func image(_ type: ResourceType, _ name: String) -> String? {
    let object = cluster[type, name]
    let spec = type == .pod ? object?.spec : object?.spec[path: "template", "spec"]
    return spec?["containers"]?.array?.first?["image"]?.string
  }

  private func heldBack(_ log: String) -> String? {
    cluster[.progLog, log]?.status["plan"]?.array?.first { $0["step"]?.string == "change StatefulSet \(log)" }?[
      "heldBackBy"]?.string
  }

  @Test("another default image restarts one log after the other, also when the operator is restarted all the time")
  func oneByOne() async throws {
    try await make()
    var subject = subject("logd:2")
    var deletions: [String] = []
    for turn in 0..<60 {
      // Each pod takes two turns to come up.
      try await pass(subject, .init(podsBecomeReady: turn % 2 == 1))
      deletions += cluster.writes.filter { $0.hasPrefix("delete") }
      cluster.forgetWrites()
      let between = Self.logs.filter { log in
        cluster[.pod, "\(log)-0"]?.isReady != true || image(.statefulSet, log) != image(.pod, "\(log)-0")
      }
      #expect(between.count <= 1, "\(between)")
      if turn % 5 == 4 { subject = self.subject("logd:2") }
    }
    #expect(Set(deletions) == Set(Self.logs.map { "delete Pod \($0)-0" }) && deletions.count == 3, "\(deletions)")
    #expect(Self.logs.map { image(.pod, "\($0)-0") } == ["logd:2", "logd:2", "logd:2"])
    #expect(try await subject.settle())
    cluster.forgetWrites()
    #expect(try await self.subject("logd:2").settle())
    #expect(cluster.writes == [])
  }

  @Test("the first log that does not come back stops the rest, which say so and serve; what people ask for goes on")
  func stopped() async throws {
    try await make()
    let fault = InMemoryCluster.Faults(podsBecomeReady: false)
    var subject = subject("logd:bad")
    for _ in 0..<10 { try await pass(subject, fault) }
    let bad = try #require(Self.logs.first { image(.pod, "\($0)-0") == "logd:bad" })
    let others = Self.logs.filter { $0 != bad }
    #expect(others.map { image(.pod, "\($0)-0") } == ["logd:1", "logd:1"])
    cluster.time.withLock { $0 += RolloutTurns.usualLength }
    try await pass(subject, fault)
    for log in others {
      #expect(heldBack(log)?.contains("ProgLog default/\(bad)") == true, "\(heldBack(log) ?? "nothing")")
      #expect(cluster.condition("Ready", of: log).reason == "Serving")
      #expect(cluster.condition("Progressing", of: log).reason == "OperatorChanged")
    }

    subject = self.subject("logd:bad")
    for _ in 0..<8 { try await pass(subject, fault) }
    #expect(others.map { image(.pod, "\($0)-0") } == ["logd:1", "logd:1"], "another process knows no better")

    // Changes that do not affect the pods keep their current template, and so does scaling.
    cluster.apply(spec: ["replicas": 3, "storage": ["retention": ["whenDeleted": "Delete"]]], name: others[0])
    cluster.apply(spec: ["logLevel": "debug"], name: others[1])
    for _ in 0..<8 { try await pass(subject, fault) }
    #expect(cluster[.statefulSet, others[0]]?.spec["replicas"] == 3)
    #expect(image(.statefulSet, others[0]) == "logd:1" && image(.pod, "\(others[0])-2") == "logd:1")
    #expect(cluster[.persistentVolumeClaim, "data-\(others[0])-0"]?.metadata["ownerReferences"] != nil)
    #expect(image(.pod, "\(others[1])-0") == "logd:bad", "its own spec has changed what its servers run with")

    // A better release: what is down does not wait for its turn.
    for log in [bad, others[1]] {
      cluster.edit(.pod, "\(log)-0") { $0["metadata"]?["creationTimestamp"] = "2023-12-31T00:00:00Z" }
    }
    subject = self.subject("logd:2")
    for _ in 0..<8 { try await pass(subject, fault) }
    #expect([bad, others[1]].map { image(.pod, "\($0)-0") } == ["logd:2", "logd:2"])
    #expect(try await subject.settle())
    #expect(Self.logs.map { image(.pod, "\($0)-0") } == ["logd:2", "logd:2", "logd:2"])
  }

  @Test("a log that is paused, or whose new template is refused, keeps no other waiting", arguments: [true, false])
  func unused(isPaused: Bool) async throws {
    try await make()
    let refusal = KubernetesError.status(APIStatus(code: 422, reason: "Invalid", message: "by a webhook"))
    if isPaused {
      cluster.edit(.progLog, "c") { $0["metadata"]?["annotations"] = [Names.pausedAnnotation: "true"] }
    }
    let api = FaultyAPI(cluster) { $0 == "apply StatefulSet c" && !isPaused ? .failBefore(refusal) : .pass }
    let subject = OperatorUnderTest(cluster, api: api, defaults: OperatorDefaults(image: "logd:2"))
    for _ in 0..<30 {
      subject.sync()
      // A refusal ends the pass with an error once all else is done.
      for log in Self.logs { _ = try? await subject.reconcile(log) }
      cluster.runControllers()
      subject.servers.advance()
      cluster.time.withLock { $0 += 5 }
    }
    #expect(Self.logs.map { image(.pod, "\($0)-0") } == ["logd:2", "logd:2", "logd:1"])
    #expect(cluster.condition("Ready", of: "c").reason == (isPaused ? "Paused" : "StepFailed"))
  }

  @Test("a server that is made anew while its log waits finds the settings that its image knows")
  func settings() async throws {
    try await make()
    let subject = subject("logd:bad")
    cluster.edit(.configMap, "b-config") { $0["data"]?["logd.yaml"] = "of: an earlier release\n" }
    cluster.edit(.configMap, "c-config") { $0["data"]?["logd.yaml"] = "of: an earlier release\n" }
    for _ in 0..<5 { try await pass(subject, .init(podsBecomeReady: false)) }
    for log in ["b", "c"] {
      #expect(cluster[.configMap, "\(log)-config"]?.content[path: "data", "logd.yaml"] == "of: an earlier release\n")
    }
  }
}
