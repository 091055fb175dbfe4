import Authorization
import GroupProtocols
import KubernetesClient
import Synchronization
import Testing

@testable import Operator

/// A team applies a queue together with its topics and its log.
@Suite struct QueueLifeTests {
  private let cluster = InMemoryCluster()
  private let queues = InMemoryQueues()
  private let subject: OperatorUnderTest

  init() {
    subject = OperatorUnderTest(cluster, capabilities: Capabilities(hasTeams: true), queueClient: queues)
    cluster.apply(spec: [
      "tls": ["mode": "Managed"], "grants": [["namespace": "shop", "prefix": "shop."]], "versionDelay": "0s",
    ])
    apply(.progLogTopic, "shop.jobs", [:])
    apply(.progLogTopic, "shop.dead", ["config": ["errors.deadletterqueue.group.enable": true]])
    applyQueue()
  }

  private func apply(_ type: ResourceType, _ name: String, _ spec: JSONValue) {
    cluster.edit(type, name, in: "shop") {
      $0["spec"] = spec.merging(["log": ["name": "log", "namespace": "default"]])
    }
  }

  private func applyQueue(_ spec: JSONValue = [:]) {
    apply(.progLogQueue, "shop.mail", spec.merging(["topics": ["shop.jobs"], "deadLetterTopic": "shop.dead"]))
  }

  private func removeQueue() { cluster.remove(.progLogQueue, "shop.mail", in: "shop") }

  private func pass(after seconds: Int64 = 0) async throws {
    cluster.time.withLock { $0 += seconds }
    subject.sync()
    try await subject.reconcile()
  }

  private func ready(_ field: String) -> String {
    cluster[.progLogQueue, "shop.mail", in: "shop"]?.condition("Ready")?[field]?.string ?? ""
  }

  /// The reasons of the queue's events.
  private func events(_ type: JSONValue) -> Set<String> {
    let own = cluster.all(.event).map(\.content).filter { $0[path: "involvedObject", "kind"]?.string == "ProgLogQueue" }
    return Set(own.filter { $0["type"] == type }.compactMap { $0["reason"]?.string })
  }

  @Test("a queue is created without a warning, its settings are set back, and then nothing is written")
  func life() async throws {
    applyQueue(["config": ["share.delivery.count.limit": 3]])
    #expect(try await subject.settle())
    #expect(ready("reason") == "Serving" && events("Warning").isEmpty && queues.changeCount == 1)
    let created = try #require(queues["shop.mail"])
    let own: [GroupSetting: String] = [
      .deliveryLimit: "3", .deadLetterTopic: "shop.dead", .owner: "ProgLogQueue shop/shop.mail",
    ]
    #expect(created.settings == GroupSettings.ofNewQueue.merging(own) { $1 })
    queues["shop.mail"]?.settings.merge([.deliveryLimit: "9", .delay: "1"]) { $1 }
    #expect(try await subject.settle())
    #expect(queues["shop.mail"] == created)
    cluster.forgetWrites()
    try await pass(after: 600)
    #expect(cluster.writes.isEmpty && queues.changeCount == 2)

    queues["shop.mail"]?.problem = "99 bytes are used"
    try await pass()
    cluster.forgetWrites()
    queues["shop.mail"]?.problem = "100 bytes are used"
    try await pass()
    #expect(cluster.writes.isEmpty && events("Warning") == ["Blocked"])

    removeQueue()
    #expect(try await subject.settle())
    #expect(queues.changeCount == 2)
  }

  @Test("the status names a refusal, a queue that was deleted by hand, and a missing log")
  func obstacles() async throws {
    queues.state.withLock { $0.refused = "start" }
    #expect(try await subject.settle())
    #expect(ready("reason") == "Refused" && ready("message") == "the servers refuse")
    queues.state.withLock { $0.refused = nil }
    #expect(try await subject.settle())
    queues["shop.mail"] = nil
    try await pass()
    #expect(ready("reason") == "QueueDeleted" && queues["shop.mail"] == nil)
    cluster.remove(.progLog, "log")
    try await pass()
    #expect(ready("reason") == "LogMissing")
  }

  @Test(
    "a deletion is announced, can be called off, waits again after a pause, and spares a queue with workers",
    arguments: [false, true])
  func deletion(hasWorkers: Bool) async throws {
    applyQueue(["whenDeleted": "Delete"])
    #expect(try await subject.settle())
    removeQueue()
    try await pass()
    #expect(events("Warning") == ["QueueDeletionPending"])
    // The cache does not show yet that the resource is back.
    applyQueue(["whenDeleted": "Delete"])
    cluster.time.withLock { $0 += 600 }
    try await subject.reconcile()
    #expect(events("Normal").contains("QueueKept"))
    try await pass()

    removeQueue()
    for paused in ["false", "true", "false"] {
      cluster.annotate(Names.pausedAnnotation, paused)
      try await pass(after: 600)
    }
    try await pass(after: 599)
    #expect(queues.changeCount == 1)
    queues.state.withLock { $0.refused = hasWorkers ? "delete" : nil }
    try await pass(after: 1)
    #expect(hasWorkers ? events("Warning").contains("QueueDeletionFailed") : events("Normal").contains("QueueDeleted"))
    queues.state.withLock { $0.refused = nil }
    #expect(try await subject.settle())
    #expect((queues["shop.mail"] != nil) == hasWorkers)
  }

  @Test("the status announces a deletion, and its annotation keeps the queue even if no cache shows that yet")
  func keptByAnnotation() async throws {
    func pending() -> [JSONValue] { cluster[.progLog, "log"]?.status["pendingQueueDeletions"]?.array ?? [] }
    applyQueue(["whenDeleted": "Delete"])
    #expect(try await subject.settle())
    cluster.annotate(Names.keepTopicsAnnotation, "shop.mail")
    removeQueue()
    try await pass()
    let entry = try #require(pending().first)
    let due = cluster.time.withLock { $0 } + DeletionPlan.graceOfAbsence
    #expect(entry["resource"]?.string == "shop/shop.mail")
    #expect(entry["time"]?.string.flatMap(OperatorClock.seconds(of:)) == due)
    #expect(entry["message"]?.string?.hasSuffix("proglog log -n default proglog.io/keep-queues=shop.mail") == true)
    cluster.forgetWrites()
    try await pass(after: 1)
    #expect(cluster.writes.isEmpty)

    cluster.annotate(Names.keepQueuesAnnotation, "shop.other, shop.mail")
    cluster.time.withLock { $0 = due }
    try await subject.reconcile()
    try await pass()
    #expect(pending().isEmpty && events("Normal").contains("QueueKept"))
    cluster.annotate(Names.keepQueuesAnnotation, "")
    #expect(try await subject.settle())
    #expect(queues["shop.mail"]?.settings[.owner] == "ProgLogQueue shop/shop.mail")
  }

  @Test("a ProgLogUser can be confined to the work of one queue")
  func worker() async throws {
    apply(
      .progLogUser, "worker", ["rules": [["topics": ["shop.jobs"], "groups": ["shop.mail"], "actions": ["consume"]]]])
    #expect(try await subject.settle())
    let files = try #require(cluster[.configMap, "log-config"]?.content["data"])
    let policy = try AccessPolicy(
      model: SourceFile(name: "model", text: files["acl-model.conf"]?.string ?? ""),
      policy: SourceFile(name: "policy", text: files["acl-policy.csv"]?.string ?? ""))
    func consumes(_ name: String, _ kind: ObjectKind) -> Bool {
      policy.decide(subject: Subject("shop/worker"), object: Object(name), action: .consume, kind: kind).isAllowed
    }
    #expect(consumes("shop.mail", .group) && consumes("shop.jobs", .topic))
    #expect(!consumes("shop.other", .group) && !consumes("shop.dead", .topic))
  }
}
