import KubernetesClient
import ProgLogClient
import Testing

@testable import Operator

@Suite struct ReportedProblemTests {
  private static let well = "AsExpected: the log is open; nothing else needs attention"

  /// Starts another operator, to which one server reports a problem.
  private func report(_ problem: String, on pod: String, amount: Int = 99, in lab: inout NodeLab) {
    let text = "\(problem) with \(amount) MiB"
    let members = EditedReports(servers: lab.subject.servers) { report in
      if problem == "full", pod != "log-0", let index = report.members.firstIndex(where: { $0.identity.name == pod }) {
        report.members[index].progress?.refusesEntries = true
        report.members[index].progress?.isReplicating = false
        report.members[index].progress?.lag = UInt64(amount)
      }
      guard report.identity.name == pod else { return }
      report.hasSpace = problem != "full"
      switch problem {
      case "clock": report.clockProblem = text
      case "queue": report.queueProblems = [text]
      case "erasure": report.retention?.erasureProblem = text
      case "archive": report.archiveProblem = text
      case "setting": report.settings["acl-version"] = text
      default: report.problem = text
      }
    }
    lab.subject = OperatorUnderTest(lab.cluster, members: members)
  }

  @Test(
    "what a server reports degrades a log that stays ready, and is written once",
    arguments: [
      ("full", "log-0", "ProducersRefused"), ("producers are refused", "log-0", "ProducersRefused"),
      ("full", "log-1", "VolumeFull"), ("archive", "log-0", "ArchiveFailing"), ("unheard of", "log-0", "ServerProblem"),
      ("damage", "log-2", "ServerProblem"), ("clock", "log-1", "ServerProblem"), ("queue", "log-0", "ServerProblem"),
      ("erasure", "log-0", "ServerProblem"), ("setting", "log-1", "ServerProblem"),
    ])
  func reported(problem: String, pod: String, reason: String) async throws {
    var lab = try await NodeLab(["archive": ["url": "s3://backups/log"]])
    report(problem, on: pod, in: &lab)
    try await lab.pass(times: 1)
    #expect(lab.degraded.hasPrefix(reason == "ServerProblem" ? "Interrupted" : reason))
    try await lab.pass(after: 60, times: 1)
    #expect(lab.degraded.hasPrefix(reason))
    #expect(lab.degraded.contains("\(problem) with 99 MiB"))
    #expect(lab.cluster.condition("Ready").status == "True")
    #expect(lab.eventTypes(.string(reason)) == ["Warning"])

    lab.cluster.forgetWrites()
    report(problem, on: pod, amount: 100, in: &lab)
    try await lab.pass(after: 60, times: 2)
    #expect(lab.cluster.writes == [])

    lab.subject = OperatorUnderTest(lab.cluster)
    try await lab.pass(times: 1)
    #expect(lab.degraded == Self.well)
  }

  @Test("a full follower that has fallen behind and is not ready keeps its reason, and is written once")
  func behind() async throws {
    var lab = try await NodeLab()
    lab.setUnready(1)
    for amount in [99, 100] {
      lab.cluster.forgetWrites()
      report("full", on: "log-1", amount: amount, in: &lab)
      try await lab.pass(after: 400, times: 2)
      #expect(lab.degraded.hasPrefix("VolumeFull"))
    }
    #expect(lab.cluster.writes == [])
  }

  @Test("a message follows its problem to another server, and outlasts an election")
  func moving() async throws {
    var lab = try await NodeLab()
    for pod in ["log-1", "log-2"] {
      report("clock", on: pod, in: &lab)
      try await lab.pass(after: 60, times: 1)
    }
    lab.subject.servers.mute(["log-0", "log-1", "log-2"])
    try await lab.pass(times: 1)
    #expect(lab.degraded == "ServerProblem: log-2: clock with 99 MiB")
  }

  @Test("a start, a roll that changes a setting, and slow new members do not degrade the log")
  func changes() async throws {
    let cluster = InMemoryCluster()
    let members = EditedReports(servers: InMemoryServers(cluster)) { report in
      report.settings["retention-age"] = cluster[.pod, report.identity.name]?.labels[Names.revisionLabel]
      let own = report.members.first { $0.identity == report.identity }
      if own?.role == .learner { report.problem = "it lacks merged files" }
    }
    let subject = OperatorUnderTest(cluster, members: members)
    for spec: JSONValue in [["replicas": 3], ["replicas": 3, "image": "logd:2"], ["replicas": 5, "image": "logd:2"]] {
      cluster.apply(spec: spec)
      #expect(try await subject.settle())
    }
    #expect(!cluster.all(.event).contains { $0.content["reason"] == "ServerProblem" })
  }

  @Test("an empty plan is no evidence that nothing needs attention")
  func evidence() async throws {
    let lab = try await NodeLab()
    var observation = try await lab.subject.assessment.observation
    observation.answers["log-2"] = nil
    let planner = lab.subject.reconciler.planner
    #expect(try planner.degraded([], planner.situation(observation)).message == "Pod log-2 has not answered")
  }

  @Test(
    "a volume that does not grow is reported",
    arguments: [
      ("ControllerResizeError", "has failed"), ("Resizing", "kubectl proglog replace log-1"),
    ])
  func resize(condition: String, words: String) async throws {
    let lab = try await NodeLab(["storage": ["size": "2Gi"]])
    lab.cluster.edit(.persistentVolumeClaim, "data-log-1") {
      $0["status"] = ["capacity": ["storage": "1Gi"], "conditions": [["type": .string(condition), "status": "True"]]]
    }
    try await lab.pass(times: 1)
    #expect(lab.degraded.hasPrefix(condition.hasSuffix("Error") ? "VolumeNotGrowing" : "AsExpected"))
    try await lab.pass(after: 600, times: 1)
    #expect(lab.degraded.hasPrefix("VolumeNotGrowing: PersistentVolumeClaim data-log-1: it asks for 2Gi but has 1Gi"))
    #expect(lab.degraded.contains(words))
    #expect(lab.cluster.condition("Ready").status == "True")
    lab.cluster.edit(.persistentVolumeClaim, "data-log-1") { $0["status"] = ["capacity": ["storage": "2048Mi"]] }
    try await lab.pass(times: 1)
    #expect(lab.degraded == Self.well)
  }
}
