import KubernetesClient
import ProgLogClient
import Synchronization
import Testing

@testable import Operator

/// Tests the lifecycle of topic `shop.orders`, and the reports to users, when its resource or its log changes.
@Suite struct TopicLifeTests {
  let cluster = InMemoryCluster()
  let subject: OperatorUnderTest

  private static let log: JSONValue = ["grants": [["namespace": "shop", "prefix": "shop."]], "versionDelay": "0s"]

  init() async throws {
    var capabilities = Capabilities()
    capabilities.hasTeams = true
    subject = OperatorUnderTest(cluster, capabilities: capabilities)
    cluster.apply(spec: Self.log)
    apply()
    #expect(try await subject.settle())
  }

  private func apply(_ spec: JSONValue = [:]) {
    let base: JSONValue = [
      "log": ["name": "log", "namespace": "default"], "topic": "shop.orders", "whenDeleted": "Delete",
    ]
    cluster.edit(.progLogTopic, "orders", in: "shop") { $0["spec"] = base.merging(spec) }
  }

  private func annotate(_ annotations: JSONValue) {
    cluster.edit(.progLogTopic, "orders", in: "shop") { $0["metadata"]?["annotations"] = annotations }
  }

  private func deleteResource() { cluster.remove(.progLogTopic, "orders", in: "shop") }

  /// Two passes after so many seconds: one to act, and one to report.
  private func pass(after seconds: Int64 = 0) async throws {
    cluster.time.withLock { $0 += seconds }
    for _ in 0..<2 {
      subject.sync()
      try await subject.reconcile()
    }
  }

  /// As after a restore under the same name: the same topics in another cluster.
  private func restore() {
    cluster.serverState.withLock { state in
      for uid in state.disks.keys { state.disks[uid]?.clusterID = "restored" }
    }
  }

  private var topic: TopicDescription? { subject.servers.group?.topics["shop.orders"] }
  private var resource: KubernetesObject? { cluster[.progLogTopic, "orders", in: "shop"] }
  private var reason: String? { resource?.condition("Ready")?["reason"]?.string }
  private var message: String { resource?.condition("Ready")?["message"]?.string ?? "" }
  private var pending: [JSONValue] { cluster[.progLog, "log"]?.status["pendingDeletions"]?.array ?? [] }

  /// As `TYPE MESSAGE`.
  private func events(_ reason: String, in namespace: String = "default") -> [String] {
    cluster.all(.event).filter { $0.namespace == namespace && $0.content["reason"]?.string == reason }
      .map { "\($0.content["type"]?.string ?? "") \($0.content["message"]?.string ?? "")" }
  }

  @Test("a deletion is announced with its time and how to call it off, happens then, and is reported")
  func announced() async throws {
    deleteResource()
    try await pass()
    let time = OperatorClock { [cluster] in cluster.time.withLock { $0 } + DeletionPlan.graceOfAbsence }.text()
    let text = try #require(pending.first?["message"]?.string)
    #expect(pending.first?["time"]?.string == time && text.contains(time))
    #expect(text.contains("kubectl annotate --overwrite proglog log -n default proglog.io/keep-topics=shop.orders"))
    for namespace in ["default", "shop"] {
      #expect(events("TopicDeletionPending", in: namespace) == ["Warning \(text)"])
    }
    cluster.forgetWrites()
    try await pass(after: DeletionPlan.graceOfAbsence - 1)
    #expect(topic != nil && cluster.writes == [])
    try await pass(after: 1)
    #expect(topic == nil && pending == [] && events("TopicDeleted").count == 1)
  }

  @Test(
    "a deletion is called off by the resource or by an annotation, even if no cache shows that yet",
    arguments: [true, false])
  func calledOff(byResource: Bool) async throws {
    deleteResource()
    try await pass()
    if byResource { apply() } else { cluster.annotate(Names.keepTopicsAnnotation, "shop.other, shop.orders") }
    cluster.time.withLock { $0 += DeletionPlan.graceOfAbsence }
    try await subject.reconcile()
    try await pass()
    #expect(topic != nil && pending == [] && events("TopicKept").count == 1)
    cluster.annotate(Names.keepTopicsAnnotation, "")
    #expect(try await subject.settle())
    #expect(topic != nil && pending == [])
  }

  @Test("a log that was paused announces its deletions anew")
  func pausedLog() async throws {
    deleteResource()
    try await pass()
    cluster.annotate(Names.pausedAnnotation, "true")
    try await pass(after: 9999)
    #expect(topic != nil && pending == [])
    cluster.annotate(Names.pausedAnnotation, "false")
    try await pass()
    #expect(topic != nil && pending.count == 1)
  }

  @Test("a restored topic stays, whether its resource is gone or names the old log", arguments: [true, false])
  func restored(isGone: Bool) async throws {
    if isGone { deleteResource() } else { apply(["log": ["name": "old"]]) }
    restore()
    #expect(try await subject.settle())
    // Earlier operators read this text, and keep the topic too.
    #expect(topic?.owner == "ProgLogTopic shop/orders, whenDeleted: Retain" && events("TopicKept").count == 1)
    #expect(try await subject.reconcile() == Reconciler.restInterval)
    deleteResource()
    try await pass()
    try await pass(after: 9999)
    #expect(topic != nil && events("TopicDeletionPending") == [])
  }

  @Test("a restored topic that a resource has claimed in the new log goes with it")
  func claimed() async throws {
    restore()
    #expect(try await subject.settle())
    #expect(reason == "Serving")
    deleteResource()
    try await pass()
    try await pass(after: DeletionPlan.graceOfAbsence)
    #expect(topic == nil)
  }

  @Test("a topic that was purged by hand is created again, and the loss is named until somebody acknowledges it")
  func loss() async throws {
    let id = try #require(topic?.id)
    cluster.serverState.withLock { $0.group?.topics = [:] }
    #expect(try await subject.settle())
    #expect(topic != nil && reason == "Recreated" && message.contains("with ID \(id) was deleted"))
    #expect(events("TopicLost", in: "shop").map { $0.hasPrefix("Warning topic 'shop.orders'") } == [true])
    annotate([Names.lossSeenAnnotation: try #require(resource?.status[path: "lastLoss", "time"])])
    try await pass()
    #expect(reason == "Serving" && resource?.status[path: "lastLoss", "id"]?.string == id)
    cluster.serverState.withLock { $0.group?.topics = [:] }
    try await pass(after: 1)
    #expect(reason == "Recreated" && events("TopicLost", in: "shop").count == 2)
  }

  private func byHand(_ change: @Sendable (inout InMemoryServers.Group) -> Void) {
    cluster.serverState.withLock {
      if var group = $0.group {
        change(&group)
        $0.group = group
      }
    }
  }

  @Test("a topic that the operator has deleted stays when it is undeleted")
  func undeleted() async throws {
    let id = try #require(topic?.id)
    deleteResource()
    try await pass()
    cluster.time.withLock { $0 += DeletionPlan.graceOfAbsence }
    try await subject.reconcile()
    #expect(topic == nil)
    byHand { $0.undelete(id, as: "shop.orders") }
    for _ in 0..<2 { try await pass(after: 9999) }
    #expect(topic?.id == id && pending == [])
  }

  @Test("no empty topic takes the name of one that can be undeleted", arguments: ["shop.orders", "shop.old"])
  func deletedByHand(newName: String) async throws {
    let id = try #require(topic?.id)
    byHand { $0.delete("shop.orders") }
    try await pass()
    #expect(
      topic == nil && reason == "TopicDeleted" && message.contains("logctl topics undelete shop.orders --id \(id)"))
    #expect(events("TopicDeleted", in: "shop").first?.hasPrefix("Warning") == true)
    byHand { $0.undelete(id, as: newName) }
    for _ in 0..<3 { try await pass(after: 9999) }
    #expect(subject.servers.group?.topics[newName]?.id == id && pending == [])
    #expect(reason == (newName == "shop.orders" ? "Serving" : "Recreated"))
  }

  @Test("a topic that was deleted by hand, and undeleted after its resource has gone, stays")
  func undeletedWithoutResource() async throws {
    let id = try #require(topic?.id)
    byHand { $0.delete("shop.orders") }
    try await pass()
    deleteResource()
    try await pass()
    byHand { $0.undelete(id, as: "shop.orders") }
    for _ in 0..<2 { try await pass(after: 9999) }
    #expect(topic?.id == id && events("TopicKept").first?.hasSuffix("somebody has undeleted it") == true)
  }

  @Test("what was changed by hand is set back or named, also beside a partition that cannot be removed")
  func changedByHand() async throws {
    byHand {
      $0.topics["shop.orders"] = $0.topics["shop.orders"]?.with(
        partitions: 2, retention: TopicRetention(age: .seconds(60)))
    }
    try await pass()
    #expect(topic?.retention == TopicRetention() && reason == "FewerPartitions")
    byHand { $0.topics["shop.orders"] = $0.topics["shop.orders"]?.with(cleanup: TopicCleanup(policy: .compact)) }
    apply(["partitions": 2])
    try await pass()
    #expect(reason == "OutsideSpec" && message.contains("cleanup.policy=compact") && resource?.isReady == true)
    #expect(events("OutsideSpec", in: "shop").first?.hasPrefix("Warning") == true)
  }

  @Test("the settings of version 3 reach the topic, and are set back")
  func version3Settings() async throws {
    apply(["config": ["max.message.bytes": "2Mi", "message.timestamp.type": "LogAppendTime"]])
    let wanted = ["max.message.bytes": "2097152", "message.timestamp.type": "LogAppendTime"]
    try await pass()
    #expect(topic?.config == wanted && reason == "Serving" && resource?.status["configWithoutEffect"]?.array == nil)
    byHand { $0.topics["shop.orders"]?.config?["max.message.bytes"] = "5" }
    try await pass()
    #expect(topic?.config == wanted)
  }

  @Test("another topic, or the same name in another log, is no loss")
  func noLoss() async throws {
    cluster.apply(spec: Self.log, name: "second")
    apply(["topic": "shop.other"])
    #expect(try await subject.settle())
    apply(["topic": "shop.other", "log": ["name": "second"]])
    #expect(try await subject.settle())
    #expect(reason == "Serving" && resource?.status["log"] == "default/second" && events("TopicLost", in: "shop") == [])
  }

  @Test("new records are counted now and then, and those that a restore lacks at once")
  func counts() throws {
    var current = try #require(resource)
    for (end, expected) in [(460, 450), (400, 400)] as [(UInt64, Int64)] {
      let status = current.status.merging(["records": 450, "endOffsets": [450]])
      current = KubernetesObject(current.content.merging(["status": status]))
      let found = TopicDescription(
        name: "shop.orders", id: try #require(topic?.id), partitions: [.init(offsets: 0..<end, appendedBytes: 0)],
        retention: TopicRetention())
      let next = TeamStatus.status(
        of: current, .served(found, configWithoutEffect: [], configOutsideSpec: []), isLost: false, failure: nil,
        time: 0, now: "")
      #expect(next["records"]?.integer == expected)
    }
  }

  @Test("the topic of a paused resource is neither changed, created nor deleted")
  func paused() async throws {
    annotate([Names.pausedAnnotation: "true"])
    try await pass()
    #expect(reason == "Paused" && resource?.isReady == true)
    apply(["partitions": 3])
    try await pass()
    #expect(reason == "Paused" && message.contains("3 partitions") && topic?.partitions.count == 1)
    let topics = subject.servers.group?.topics ?? [:]
    cluster.serverState.withLock { $0.group?.topics = [:] }
    try await pass()
    #expect(topic == nil && message.contains("was deleted"))
    cluster.serverState.withLock { $0.group?.topics = topics }
    deleteResource()
    try await pass()
    try await pass(after: 9999)
    #expect(topic != nil && pending == [])
  }

  @Test("a topic is changed, and goes with its resource again, once the pause has ended")
  func resumed() async throws {
    annotate([Names.pausedAnnotation: "true"])
    apply(["partitions": 3])
    try await pass()
    annotate([:])
    #expect(try await subject.settle())
    #expect(topic?.partitions.count == 3 && topic?.owner == "ProgLogTopic shop/orders, whenDeleted: Delete")
  }

  @Test("Kafka's settings reach the topic, and those without effect are named")
  func config() async throws {
    apply(["config": ["retention.ms": 5000, "delete.retention.ms": 7000, "segment.ms": 1000]])
    #expect(try await subject.settle())
    #expect(topic?.retention.age == .seconds(5) && topic?.cleanup.tombstoneAge == .seconds(7))
    #expect(reason == "Serving" && resource?.status["configWithoutEffect"] == ["segment.ms"])
    #expect(message.hasSuffix("without effect in spec.config: segment.ms"))
  }

  @Test("a topic and a user that come with their log cause no warning, and a topic that is refused does")
  func warnings() async throws {
    func warnings() -> [String] {
      cluster.all(.event).filter { $0.namespace == "shop" && $0.content["type"] == "Warning" }
        .compactMap { $0.content["reason"]?.string }
    }
    #expect(events("Changing", in: "shop").count == 1 && warnings() == [])
    cluster.apply(spec: Self.log.merging(["tls": ["mode": "Managed"]]), name: "second")
    cluster.edit(.progLogUser, "till", in: "shop") {
      $0["spec"] = ["log": ["name": "second", "namespace": "default"], "rules": [["topics": ["shop.*"]]]]
    }
    cluster.edit(.progLogTopic, "pay", in: "shop") { $0["spec"] = ["log": ["name": "log", "namespace": "default"]] }
    #expect(try await subject.settle())
    #expect(cluster[.progLogUser, "till", in: "shop"]?.isReady == true && warnings() == ["NotGranted"])
  }
}
