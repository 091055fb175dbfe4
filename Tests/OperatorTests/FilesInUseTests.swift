import Basics
import KubernetesClient
import Synchronization
import Testing

@testable import Operator

@Suite("Ready waits until the servers use their files")
struct FilesInUseTests {
  private static let pods = ["log-0", "log-1", "log-2"]
  private let lab = UserLab(["replicas": 3, "kafka": ["userPasswords": true]])

  init() async throws {
    lab.user("old")
    try await lab.settle()
    try await load(Self.pods)
  }

  /// The kubelets of these pods update the files, and the servers load them.
  private func load(_ pods: [String]) async throws {
    let versions = Planner.fileVersions(try #require(try await lab.subject.assessment.valid).situation)
    lab.cluster.serverState.withLock { for pod in pods { $0.fileVersions[pod] = versions } }
    try await pass()
  }

  private func pass(after seconds: Int64 = 0) async throws {
    lab.cluster.time.withLock { $0 += seconds }
    for _ in 0..<4 {
      lab.subject.sync()
      try await lab.subject.reconcile()
    }
  }

  private var attempts: [Int] {
    Self.pods.map { pod in
      lab.cluster[.pod, pod]?.annotations[Names.refreshAnnotation].flatMap { Int($0.split(separator: " ")[1]) } ?? 0
    }
  }

  @Test("a new user is ready when the last server has its rules, and other users stay ready")
  func newUser() async throws {
    #expect(attempts == [0, 0, 0])
    lab.user("new")
    try await pass()
    #expect(attempts == [1, 1, 1])
    #expect(lab.ready("new").reason == "ConfigurationPending" && lab.ready("old").reason == "Serving")
    try await load(["log-0", "log-1"])
    #expect(lab.ready("new").message.contains("Pod log-2 has not reported"))
    #expect(lab.cluster.condition("Progressing").reason == "ConfigurationPending")
    try await load(["log-2"])
    #expect(lab.ready("new").reason == "Serving" && lab.cluster.condition("Progressing").reason == "Converged")
    #expect(!lab.hasWarning("ConfigurationPending"))
    lab.cluster.forgetWrites()
    try await pass(after: 60)
    #expect(lab.cluster.writes == [])
  }

  @Test("a new password has a new revision, which the user waits for")
  func newPassword() async throws {
    lab.user("till", ["authentication": "Password"])
    try await pass()
    try await load(Self.pods)
    #expect(lab.ready("till").reason == "Serving")
    lab.write("till", "password", nil)
    try await pass()
    #expect(lab.ready("till").reason == "ConfigurationPending")
    #expect(lab.cluster.condition("Progressing").message == "Pod log-0: it does not use the current passwords yet")
    try await load(Self.pods)
    #expect(lab.ready("till").reason == "Serving")
  }

  @Test("Ready keeps the previous generation until a new spec is in use, even if a server misses an answer")
  func newSpec() async throws {
    func isServed() -> Bool {
      let log = lab.cluster[.progLog, "log"]
      return log?.condition("Ready")?["observedGeneration"]?.integer == log?.generation
    }
    lab.apply(["replicas": 3, "kafka": ["userPasswords": true], "users": [["name": "bob"]]])
    try await pass()
    try await load(["log-0", "log-1"])
    #expect(!isServed())
    lab.subject.servers.mute(["log-2"])
    try await pass()
    #expect(!isServed())
    lab.subject.servers.mute([])
    try await load(["log-2"])
    #expect(isServed())
  }

  @Test("a server that never loads a file is asked five times, and then needs attention")
  func ignored() async throws {
    lab.cluster.serverState.withLock { $0.takesOverrides = false }
    lab.user("new")
    try await pass()
    try await load(["log-0", "log-2"])
    for _ in 0..<10 { try await pass(after: 10) }
    #expect(attempts == [1, 5, 1] && lab.cluster.condition("Degraded").reason == "StepFailed")
    try await pass(after: 180)
    #expect(lab.cluster.condition("Degraded").reason == "ConfigurationIgnored")
    #expect(lab.cluster.condition("Ready").status == "False")
    try await load(["log-1"])
    #expect(lab.cluster.condition("Ready").reason == "Serving")
  }

  @Test("a revocation reaches a leader whose kubelet has stopped, or else it stops leading", arguments: [true, false])
  func revocation(takesOverrides: Bool) async throws {
    lab.cluster.serverState.withLock { $0.takesOverrides = takesOverrides }
    lab.cluster.remove(.progLogUser, "old", in: "shop")
    try await pass()
    try await load(["log-1", "log-2"])
    let before = lab.subject.servers.changes.count
    for _ in 0..<8 { try await pass(after: 2) }
    let changes = lab.subject.servers.changes.dropFirst(before)
    #expect(changes == [takesOverrides ? "override the files of log-0" : "transfer to log-1"])
    #expect(lab.cluster.condition("Ready").reason == (takesOverrides ? "Serving" : "StepFailed"))
  }

  @Test("a log that was not ready does not become so before its servers use their files")
  func notReadyBefore() async throws {
    lab.user("new")
    try await pass()
    lab.cluster.edit(.progLog, "log") { $0["status"]?["conditions"] = [] }
    try await pass()
    let ready = lab.cluster.condition("Ready")
    #expect(ready.status == "False" && ready.reason == "ConfigurationPending")
    try await load(Self.pods)
    #expect(lab.cluster.condition("Ready").reason == "Serving")
  }

  @Test("a server of an earlier release is not waited for")
  func olderServer() async throws {
    lab.cluster.serverState.withLock { $0.fileVersions["log-2"] = nil }
    lab.user("new")
    try await pass()
    try await load(["log-0", "log-1"])
    #expect(lab.ready("new").reason == "Serving")
  }
}
