import KubernetesClient
import Synchronization
import Testing

@testable import Operator

/// Several installations of the operator that see the same ProgLog.
@Suite struct CustodyTests {
  private static let first = Installation(lease: ObjectKey(namespace: "one", name: "proglog-operator"))
  private static let second = Installation(lease: ObjectKey(namespace: "two", name: "other"))

  let cluster = InMemoryCluster()

  private func subject(_ installation: Installation?, image: String = "logd:test") -> OperatorUnderTest {
    OperatorUnderTest(cluster, installation: installation, defaults: OperatorDefaults(image: image))
  }

  /// As the processes of an installation do it all the time.
  private func renew(_ installation: Installation) {
    let time = cluster.time.withLock { $0 }
    cluster.state.withLock { state in
      _ = state.store(
        ["spec": ["holderIdentity": "pod", "leaseDurationSeconds": 15, "renewTime": .string("\(time)")]],
        InMemoryCluster.Subject(type: .lease, key: installation.lease))
    }
  }

  private func pass(seconds: Int64) { cluster.time.withLock { $0 += seconds } }

  private var holder: String? { cluster[.progLog, "log"]?.status["operator"]?.string }

  // MARK: Values

  @Test(
    "a log is served by whom it names, or by whoever finds that one gone",
    arguments: [
      (nil, first, nil, .free), (first, first, nil, .ours), (first, first, "it runs", .ours),
      (second, first, "it runs", .others(second, because: "it runs")), (second, first, nil, .free),
      // Without a Lease nobody could tell that it runs: it leaves no mark.
      (nil, nil, nil, .ours), (first, nil, "it runs", .others(first, because: "it runs")), (first, nil, nil, .ours),
    ] as [(Installation?, Installation?, String?, Custody)])
  func decision(holder: Installation?, installation: Installation?, whyAlive: String?, custody: Custody) {
    #expect(Custody(heldBy: holder, for: installation, whyAlive: whyAlive) == custody)
  }

  @Test(
    "an installation is gone when its Lease is, or has not changed for a minute, or for twice as long as it lasts",
    arguments: [
      (15, 59, false), (15, 60, true), (nil, 59, false), (nil, 60, true), (1, 60, true), (90, 179, false),
      (90, 180, true),
    ] as [(Int64?, Int64, Bool)])
  func sighting(duration: Int64?, silence: Int64, isGone: Bool) {
    func lease(_ renewal: String, uid: String = "a") -> KubernetesObject {
      var spec: JSONValue = ["holderIdentity": "pod", "renewTime": .string(renewal)]
      spec["leaseDurationSeconds"] = duration.map { .integer($0) }
      return KubernetesObject(["metadata": ["uid": .string(uid)], "spec": spec])
    }
    let start = ContinuousClock.now
    let end = start + .seconds(silence)
    let seen = LeaseSighting(lease("1"), at: start)
    #expect(seen.whyAlive(at: start) != nil)
    #expect((LeaseSighting(lease("1"), after: seen, at: end).whyAlive(at: end) == nil) == isGone)
    #expect(LeaseSighting(lease("2"), after: seen, at: end).whyAlive(at: end) != nil, "it was renewed")
    #expect(LeaseSighting(lease("1", uid: "b"), after: seen, at: end).whyAlive(at: end) != nil, "it was made anew")
    #expect(LeaseSighting(nil, after: seen, at: end).whyAlive(at: end) == nil)
    #expect(LeaseSighting(unreadable: "403", at: start).whyAlive(at: end)?.contains("403") == true)
  }

  @Test(
    "the mark is the Lease's namespace and name; other text is nobody's",
    arguments: [("one/proglog-operator", first), ("", nil), ("one", nil), ("/a", nil), ("a/b/c", nil)]
      as [(String, Installation?)])
  func mark(text: String, installation: Installation?) {
    #expect(Installation(text) == installation)
    if let installation { #expect("\(installation)" == text) }
  }

  // MARK: Operators

  @Test("of two that see the same log one serves it; the other writes nothing but one event, however long both run")
  func two() async throws {
    cluster.apply(spec: ["replicas": 3])
    let subjects = [subject(Self.first), subject(Self.second, image: "logd:other")]
    renew(Self.first)
    #expect(try await subjects[0].settle())
    #expect(holder == "\(Self.first)")
    cluster.forgetWrites()
    let events = cluster.all(.event).count
    for _ in 0..<20 {
      pass(seconds: 40)
      renew(Self.first)
      for subject in subjects {
        subject.sync()
        try await subject.reconcile()
      }
      cluster.runControllers()
    }
    #expect(cluster.writes == [])
    let told = cluster.all(.event).filter { $0.content["reason"] == "ServedByAnother" }
    #expect(told.count == 1 && cluster.all(.event).count == events + 1)
    let message = try #require(told.first?.content["message"]?.string)
    #expect(
      message.contains("\(Self.first)") && message.contains(#"{"status":{"operator":"two/other"}}"#), "\(message)")
  }

  @Test("two that find an unmarked log at the same moment: one of them gets it")
  func race() async throws {
    cluster.apply(spec: [:])
    let subjects = [subject(Self.first), subject(Self.second)]
    for installation in [Self.first, Self.second] { renew(installation) }
    for subject in subjects { subject.sync() }
    try await subjects[1].reconcile()
    cluster.forgetWrites()
    let error = await #expect(throws: KubernetesError.self) { try await subjects[0].reconcile() }
    #expect(error?.isConflict == true)
    #expect(cluster.writes == ["apply status of ProgLog log"], "which is refused")
    subjects[0].sync()
    #expect(try await subjects[0].reconcile() == Reconciler.foreignObjectInterval)
    #expect(holder == "\(Self.second)")
  }

  @Test("a log of a release that left no mark is marked with one write, and costs none after that")
  func unmarked() async throws {
    cluster.apply(spec: ["replicas": 3])
    #expect(try await self.subject(nil).settle())
    #expect(holder == nil)
    cluster.forgetWrites()
    let subject = subject(Self.first)
    #expect(try await subject.settle())
    #expect(cluster.writes == ["apply status of ProgLog log"])
    #expect(holder == "\(Self.first)")
    cluster.forgetWrites()
    #expect(try await self.subject(Self.first).settle())
    #expect(cluster.writes == [])
  }

  @Test("an installation that is gone is followed without a person", arguments: ["its Lease is gone", "it is silent"])
  func takeover(how: String) async throws {
    cluster.apply(spec: ["replicas": 3])
    renew(Self.first)
    #expect(try await subject(Self.first).settle())
    cluster.forgetWrites()
    let heir = subject(Self.second)
    heir.sync()
    try await heir.reconcile()
    #expect(cluster.writes == [])
    if how == "its Lease is gone" {
      cluster.state.withLock { $0.remove(InMemoryCluster.Subject(type: .lease, key: Self.first.lease)) }
      pass(seconds: 20)
    } else {
      pass(seconds: 59)
      try await heir.reconcile()
      #expect(holder == "\(Self.first)")
      pass(seconds: 1)
    }
    try await heir.reconcile()
    #expect(holder == "\(Self.second)")
    #expect(cluster.writes == ["apply status of ProgLog log"], "nothing else is written, and no server restarted")
    renew(Self.second)
    let late = subject(Self.first)
    late.sync()
    #expect(try await late.reconcile() == Reconciler.foreignObjectInterval, "the first comes too late")
    #expect(holder == "\(Self.second)")
  }

  @Test("a process without an election stands in at once for those of its Lease that have ended, and for no others")
  func withoutElection() async throws {
    cluster.apply(spec: ["replicas": 3])
    renew(Self.first)
    #expect(try await subject(Self.first).settle())
    cluster.forgetWrites()
    let subjects = [Self.first, Self.second].map { OperatorUnderTest(cluster, installation: $0, isElected: false) }
    func outcomes() async throws -> [Bool] {
      var served: [Bool] = []
      for subject in subjects {
        pass(seconds: 10)
        subject.sync()
        served.append(try await subject.reconcile() != Reconciler.foreignObjectInterval)
      }
      return served
    }
    #expect(try await outcomes() == [false, false])
    cluster.state.withLock { state in
      _ = state.store(
        ["spec": ["holderIdentity": "", "leaseDurationSeconds": 1]],
        InMemoryCluster.Subject(type: .lease, key: Self.first.lease))
    }
    #expect(try await outcomes() == [true, false])
    #expect(cluster.writes == [] && holder == "\(Self.first)")
  }

  @Test("without the right to read the other's Lease a log is left alone until a person gives it away")
  func unreadable() async throws {
    cluster.apply(spec: [:])
    let former = self.subject(Self.first)
    #expect(try await former.settle())
    let forbidden = KubernetesError.status(APIStatus(code: 403, reason: "Forbidden", message: "cannot get leases"))
    let api = FaultyAPI(cluster) { $0.hasPrefix("get Lease") ? .failBefore(forbidden) : .pass }
    let subject = OperatorUnderTest(cluster, api: api, installation: Self.second)
    cluster.forgetWrites()
    for _ in 0..<5 {
      pass(seconds: 600)
      subject.sync()
      #expect(try await subject.reconcile() == Reconciler.foreignObjectInterval)
    }
    #expect(cluster.writes == [])
    let told = cluster.all(.event).last { $0.content["reason"] == "ServedByAnother" }
    #expect(told?.content["message"]?.string?.contains("cannot get leases") == true)

    cluster.edit(.progLog, "log") { $0["status"]?["operator"] = .string("\(Self.second)") }
    renew(Self.second)
    subject.sync()
    #expect(try await subject.reconcile() != Reconciler.foreignObjectInterval)
    former.sync()
    #expect(try await former.reconcile() == Reconciler.foreignObjectInterval)
    #expect(holder == "\(Self.second)")
  }

  @Test("a resource definition that has no field for the mark costs no write at each pass")
  func olderDefinition() async throws {
    cluster.apply(spec: [:])
    let api = FaultyAPI(cluster) { [cluster] request in
      guard request == "apply status of ProgLog log" else { return .pass }
      return .then { cluster.edit(.progLog, "log") { $0["status"]?["operator"] = nil } }
    } answer: { object in
      var object = object
      if object.kind == "ProgLog" { object.content["status"]?["operator"] = nil }
      return object
    }
    let subject = OperatorUnderTest(cluster, api: api, installation: Self.first)
    for _ in 0..<20 {
      subject.sync()
      try await subject.reconcile()
      cluster.runControllers()
      subject.servers.advance()
    }
    #expect(cluster.condition("Ready").status == "True")
    cluster.forgetWrites()
    for _ in 0..<5 {
      pass(seconds: 60)
      subject.sync()
      try await subject.reconcile()
    }
    #expect(cluster.writes == [])
  }
}
