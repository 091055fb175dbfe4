import KubernetesClient
import ProgLogClient
import Testing

@testable import Operator

/// When a lost quorum may be given up, and what is said of the cost.
@Suite struct QuorumLossTests {
  let cluster = InMemoryCluster()
  let subject: OperatorUnderTest

  init() { subject = OperatorUnderTest(cluster) }

  /// Three voters without a leader, of which log-0 answers.
  private func observation() async throws -> Observation {
    cluster.apply(spec: ["replicas": 3])
    #expect(try await subject.settle())
    var observation = try await subject.assessment.observation
    var survivor = try #require(observation.answers["log-0"]?.report)
    (survivor.state, survivor.leaderName, survivor.endOffset) = (.follower, nil, 0)
    (survivor.lastIndex, survivor.logEndOffset) = (102, 101)
    observation.answers = ["log-0": .report(survivor), "log-1": .silent("refused"), "log-2": .silent("refused")]
    for pod in ["log-1", "log-2"] {
      observation[.pod, pod]?.content["status"]?["conditions"] = [["type": "Ready", "status": "False"]]
    }
    return observation
  }

  private func status(_ observation: Observation) -> (recovery: JSONValue?, steps: [Step]) {
    let planner = subject.reconciler.planner
    let assessment = planner.assess(observation)
    let steps = planner.plan(assessment)
    return (planner.status(assessment, steps: steps, now: "").json["recovery"], steps)
  }

  @Test("a survivor that knows nothing to be committed after its restart offers all that it has")
  func lostAfter() async throws {
    var observation = try await observation()
    let offer = try #require(status(observation).recovery)
    #expect(offer["lostAfter"] == 101)
    #expect(offer["message"]?.string?.contains("every topic (in the topic 'log' from offset 101 on)") == true)
    // 4d60f1d does not tell where its log ends.
    var survivor = try #require(observation.answers["log-0"]?.report)
    survivor.logEndOffset = 0
    observation.answers["log-0"] = .report(survivor)
    let older = try #require(status(observation).recovery)
    #expect(older["lostAfter"] == nil)
    #expect(older["message"]?.string?.contains("after entry 102 is lost: records of every topic, the") == true)
  }

  @Test("no token while others know of a leader that the operator cannot reach", arguments: [true, false])
  func unreachable(isFollowing: Bool) async throws {
    var observation = try await observation()
    var survivor = try #require(observation.answers["log-0"]?.report)
    if isFollowing {
      survivor.leaderName = "log-1"
    } else {
      observation[.pod, "log-2"]?.content["status"]?["conditions"] = [["type": "Ready", "status": "True"]]
    }
    observation.answers["log-0"] = .report(survivor)
    let (recovery, steps) = status(observation)
    let because = try #require(steps.first { $0.reason == .memberSilent }?.because)
    #expect(recovery == nil && because.contains(isFollowing ? "log-0 follows log-1" : "Pod log-2 is ready"))
    #expect(try subject.reconciler.planner.situation(observation).leaderAbsence.hasPrefix("may be serving"))
  }

  @Test("no token while a server follows a leader whose pod the cache still shows as down")
  func leaderNotAsked() async throws {
    var observation = try await observation()
    var survivor = try #require(observation.answers["log-0"]?.report)
    survivor.leaderName = "log-1"
    observation.answers = ["log-0": .report(survivor)]
    let (recovery, steps) = status(observation)
    #expect(recovery == nil && !steps.contains { $0.reason == .quorumLost })
  }

  @Test("a recovery that waits for the archive says so, and needs its own consent to go on", arguments: [false, true])
  func waitsForArchive(hasSecondSurvivor: Bool) async throws {
    var observation = try await observation()
    let offer = try #require(status(observation).recovery)
    let token = try #require(offer["token"]?.string)
    observation.resource.content["status"]?["recovery"] = offer
    observation.resource.content["metadata"]?["annotations"] = ["proglog.io/recover": .string(token)]
    var survivor = try #require(observation.answers["log-0"]?.report)
    if hasSecondSurvivor { observation.answers["log-1"] = .report(survivor) }
    survivor.clusterID = QuorumLoss.newClusterID(after: try #require(survivor.clusterID), lastIndex: 102)
    survivor.lastIndex = 150
    survivor.recovery = RecoveryReport()
    survivor.recovery?.isRunning = true
    survivor.recovery?.archiveProblem = "503 SlowDown"
    observation.answers["log-0"] = .report(survivor)
    let (recovery, steps) = status(observation)
    let message = try #require(recovery?["message"]?.string)
    #expect(message.contains("503 SlowDown") && message.hasSuffix("proglog.io/recover=\(token)-without-archive"))
    #expect(steps.contains { $0.reason == .quorumLost } && !steps.contains { $0.reason == .recovering })
    observation.resource.content["metadata"]?["annotations"] = [
      "proglog.io/recover": .string("\(token)-without-archive")
    ]
    let consent = try #require(status(observation).steps.first { $0.reason == .recovering })
    #expect(consent.heldBackBy == nil)
  }

  enum Others: CaseIterable {
    case notMade, ending, starting, lostNode, stuck, endedLongAgo, onNewVolumes, oneOfThem
  }

  @Test("no token while pods are merely missing: they may come back by themselves", arguments: Others.allCases)
  func merelyMissing(others: Others) async throws {
    var observation = try await observation()
    let now = observation.time
    func time(_ offset: Int64) -> JSONValue { .string(OperatorClock { now + offset }.text()) }
    func ready(_ status: JSONValue, _ offset: Int64) -> JSONValue {
      ["phase": "Running", "conditions": [["type": "Ready", "status": status, "lastTransitionTime": time(offset)]]]
    }
    for pod in others == .oneOfThem ? ["log-1"] : ["log-1", "log-2"] {
      switch others {
      case .notMade, .oneOfThem: observation[.pod, pod] = nil
      case .ending:
        observation[.pod, pod]?.content["status"] = ready("False", -600)
        observation[.pod, pod]?.content["metadata"]?["deletionTimestamp"] = time(30)
      case .starting: observation[.pod, pod]?.content["metadata"]?["creationTimestamp"] = time(-20)
      case .lostNode:
        observation[.pod, pod]?.content["status"] = ready("Unknown", -600)
        observation[.pod, pod]?.content["metadata"]?["deletionTimestamp"] = time(-300)
      case .stuck: observation[.pod, pod]?.content["status"] = ready("False", -600)
      case .endedLongAgo: observation[.pod, pod]?.content["metadata"]?["deletionTimestamp"] = time(-600)
      case .onNewVolumes:
        var report = NodeReport(identity: NodeIdentity(name: pod, incarnation: "new"), address: "")
        report.logEndOffset = 0
        observation.answers[pod] = .report(report)
      }
      if others == .starting { observation[.pod, pod]?.content["status"] = ["phase": "Pending"] }
    }
    let mayReturn = [.notMade, .ending, .starting, .oneOfThem].contains(others)
    let (recovery, steps) = status(observation)
    #expect((recovery == nil) == mayReturn)
    let reasons = Set(steps.map(\.reason)).intersection([.quorumLost, .leaderMissing])
    #expect(reasons == [mayReturn ? .leaderMissing : .quorumLost])
    let because = try #require(steps.first { reasons.contains($0.reason) }?.because)
    if mayReturn { #expect(because.hasPrefix("1 of 3 voters answer; Pod log-1 is ")) }
  }

  @Test("deleted and applied again at once: no StatefulSet before the last pod of the old one has ended")
  func madeAnew() async throws {
    cluster.apply(spec: ["replicas": 3])
    #expect(try await subject.settle())
    let old = cluster.all(.pod)
    cluster.remove(.progLog, "log")
    cluster.apply(spec: ["replicas": 3])
    cluster.runControllers()
    // Their kubelets take a while.
    for pod in old {
      cluster.edit(.pod, pod.name) { content in
        content = pod.content
        content["metadata"]?["deletionTimestamp"] = "2024-01-01T00:00:30Z"
        content["metadata"]?["ownerReferences"] = [["kind": "StatefulSet", "uid": "old", "controller": true]]
      }
    }
    for pod in old {
      subject.sync()
      try await subject.reconcile()
      #expect(cluster.all(.statefulSet) == [])
      let held = try await subject.plan.first { $0.object.type == .statefulSet }?.heldBackBy
      #expect(held == "Pod \(pod.name), which belongs to an earlier StatefulSet, must be gone first")
      #expect(cluster[.progLog, "log"]?.status["recovery"] == nil)
      cluster.remove(.pod, pod.name)
    }
    #expect(try await subject.settle())
    #expect(cluster.voters.count == 3)
    #expect(subject.servers.violations == [])
  }
}
