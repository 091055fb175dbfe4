import KubernetesClient
import ProgLogClient
import Synchronization
import Testing

@testable import Operator

/// `spec.leader.preferredZone`. `log-0` leads at first, and `log-2` is in the zone.
@Suite struct LeaderZoneTests {
  let cluster = InMemoryCluster()
  let subject: OperatorUnderTest

  private static let spec: JSONValue = ["replicas": 3, "leader": ["preferredZone": "b"]]

  init() async throws {
    subject = OperatorUnderTest(cluster)
    cluster.apply(spec: Self.spec)
    #expect(try await subject.settle())
  }

  private var leader: String? { subject.servers.group?.leader }
  private var message: String? { cluster[.progLog, "log"]?.status[path: "leaderZone", "message"]?.string }

  private func placeInZone() {
    cluster.edit(.pod, "log-2") { $0["metadata"]?["labels"]?[Names.zoneLabel] = "b" }
  }

  /// A pass every ten seconds.
  private func run(_ subject: OperatorUnderTest, seconds: Int, after: () -> Void = {}) async throws {
    for _ in 0..<seconds / 10 {
      cluster.time.withLock { $0 += 10 }
      try await subject.reconcileAfterSync()
      after()
    }
  }

  @Test func `Leadership moves to the zone of a pod's node after a wait, and then nothing is written`() async throws {
    #expect(cluster.condition("Degraded").reason == "ZoneUnavailable" && cluster.condition("Ready").status == "True")
    #expect(cluster.condition("Degraded").message?.contains("log-2: unknown") == true)
    cluster.edit(.node, "worker", in: "") { $0["metadata"]?["labels"] = [Names.zoneLabel: "b"] }
    cluster.edit(.pod, "log-2") { $0["spec"]?["nodeName"] = "worker" }
    #expect(try await subject.reconcileAfterSync() == .seconds(LeaderMove.firstDelay))
    try await run(subject, seconds: 10)
    #expect(leader == "log-0" && cluster.condition("Ready").reason == "Serving")
    try await run(subject, seconds: 10)
    #expect(leader == "log-2" && message == "the leader is in the zone")
    cluster.forgetWrites()
    try await subject.settle()
    #expect(cluster.writes.isEmpty)
    cluster.apply(spec: ["replicas": 3])
    try await subject.settle()
    #expect(cluster[.progLog, "log"]?.status["leaderZone"] == .none)
  }

  @Test(arguments: ["full", "damaged", "behind", "refusing", "paused"])
  func `Leadership stays while the server in the zone is not fit`(fault: String) async throws {
    placeInZone()
    if fault == "paused" { cluster.annotate(Names.pausedAnnotation, "true") }
    let members = EditedReports(servers: subject.servers) { report in
      if fault == "behind" { report.members[2].progress?.lag = 5000 }
      if fault == "refusing" { report.members[2].progress?.refusesEntries = true }
      guard report.identity.name == "log-2" else { return }
      if fault == "full" { report.hasSpace = false }
      if fault == "damaged" { report.problem = "a segment is damaged" }
    }
    #expect(try await OperatorUnderTest(cluster, members: members).settle())
    #expect(leader == "log-0" && message?.contains(fault == "paused" ? "paused" : "caught-up voter") == true)
    cluster.annotate(Names.pausedAnnotation, "false")
    try await subject.settle()
    #expect(leader == "log-2")
  }

  @Test(arguments: [true, false])
  func `Moves that fail or do not last become rare`(fails: Bool) async throws {
    placeInZone()
    let members = EditedReports(servers: subject.servers, edit: { _ in }, refusesTransfers: fails)
    try await run(OperatorUnderTest(cluster, members: members), seconds: 400) {
      guard leader == "log-2" else { return }
      cluster.serverState.withLock {
        $0.group?.leader = "log-0"
        $0.group?.term += 1
      }
    }
    // After 20, 40, 80 and 160 seconds.
    #expect(subject.servers.changes.filter { $0.contains("transfer") }.count == 4)
  }

  @Test func `A roll finishes before leadership moves`() async throws {
    placeInZone()
    try await subject.reconcileAfterSync()
    cluster.apply(spec: Self.spec.merging(["podLabels": ["a": "b"]]))
    let old = Set(cluster.all(.pod).map(\.uid))
    for _ in 0..<20 {
      cluster.time.withLock { $0 += OperatorUnderTest.turn }
      cluster.runControllers()
      placeInZone()
      subject.servers.advance()
      if cluster.all(.pod).contains(where: { old.contains($0.uid) }) {
        #expect(try await subject.plan.allSatisfy { $0.reason != .leaderZonePreferred })
      }
      try await subject.reconcileAfterSync()
    }
    #expect(leader == "log-2" && old.isDisjoint(with: cluster.all(.pod).map(\.uid)))
  }

  @Test func `An election restarts the wait, and old attempts are forgotten`() {
    let target = LeaderMove.Target(pod: "log-2", term: 1)
    let planned = LeaderMove().next(for: target, at: 0)
    #expect(planned.next(for: target, at: 10) == planned && planned.next(for: nil, at: 10) == LeaderMove())
    #expect(planned.next(for: LeaderMove.Target(pod: "log-2", term: 2), at: 10).due == 30)
    let tired = LeaderMove(target: nil, due: 0, attempts: 8)
    #expect(tired.next(for: target, at: 100).due == 3700 && tired.next(for: target, at: 4000).due == 4020)
  }
}
