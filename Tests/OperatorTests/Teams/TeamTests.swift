import Authorization
import Certificates
import KubernetesClient
import ProgLogClient
import Synchronization
import Testing

@testable import Operator

/// A log in namespace `default`, and teams that use it from their own.
@Suite struct TeamTests {
  let cluster = InMemoryCluster()
  let subject: OperatorUnderTest

  private static var capabilities: Capabilities {
    var capabilities = Capabilities()
    capabilities.hasTeams = true
    return capabilities
  }

  init() {
    subject = OperatorUnderTest(cluster, capabilities: Self.capabilities)
    apply()
  }

  private func apply(_ spec: JSONValue = [:]) {
    let base: JSONValue = [
      "tls": ["mode": "Managed"], "grants": [["namespace": "shop", "prefix": "shop."]], "versionDelay": "0s",
    ]
    cluster.apply(spec: base.merging(spec))
  }

  private func make(_ type: ResourceType, _ name: String, in namespace: String = "shop", _ spec: JSONValue) {
    cluster.edit(type, name, in: namespace) {
      $0["spec"] = JSONValue.object(["log": ["name": "log", "namespace": "default"]]).merging(spec)
    }
  }

  private func ready(_ type: ResourceType, _ name: String, in namespace: String = "shop") -> String? {
    cluster[type, name, in: namespace]?.condition("Ready")?["reason"]?.string
  }

  private var topics: [String: TopicDescription] { subject.servers.group?.topics ?? [:] }

  private func policy() throws -> AccessPolicy {
    let files = try #require(cluster[.configMap, "log-config"]?.content["data"])
    return try AccessPolicy(
      model: SourceFile(name: "model", text: files["acl-model.conf"]?.string ?? ""),
      policy: SourceFile(name: "policy", text: files["acl-policy.csv"]?.string ?? ""))
  }

  @Test(
    "Kafka's clients are told each pod's own address, in the status, their Secret and by the servers",
    arguments: ["LoadBalancer", "NodePort"])
  func kafka(type: String) async throws {
    apply(["access": ["type": .string(type)], "kafka": ["usersSecret": "passwords"]])
    make(.progLogUser, "till", ["rules": [["topics": ["shop.*"]]]])
    #expect(try await subject.settle())
    let status = try #require(cluster[.progLog, "log"]?.status["kafka"])
    #expect(status["bootstrapServers"] == "log.default.svc:9092")
    let first = try #require(status["externalBootstrapServers"]?.string?.split(separator: ",").first)
    let port = cluster[.service, "log-0"]?.spec["ports"]?.array?.first { $0["name"] == "kafka-external" }
    #expect(first.hasSuffix(":\(port?[type == "NodePort" ? "nodePort" : "port"]?.integer ?? 0)"))
    let file = cluster[.configMap, "log-config"]?.content["data"]?["kafka-addresses.yaml"]?.string
    #expect(file?.contains("log-0: \"\(first)\"") == true)
    #expect(cluster[.secret, "till", in: "shop"]?.content["data"]?["kafka-external-addrs"] != nil)
  }

  @Test("a log that is to be restored never begins empty, and only its first pod may restore")
  func restore() async throws {
    apply(["restore": ["url": "s3://b"]])
    _ = try await subject.settle()
    #expect(subject.servers.group == nil)
    #expect(ready(.progLog, "log", in: "default") == "RestoreFailed")
    #expect(cluster[.configMap, "log-config"]?.content["data"]?["restoring-pod"] == "log-0")
  }

  @Test("a restore that has left an existing log as it was does not pass for done", arguments: [false, true])
  func skippedRestore(isCreatedAgain: Bool) async throws {
    apply([:])
    #expect(try await subject.settle())
    apply(["restore": ["url": "s3://b"]])
    if isCreatedAgain {
      cluster.edit(.persistentVolumeClaim, "data-log-0") {
        $0["metadata"]?["creationTimestamp"] = "2020-01-01T00:00:00Z"
      }
      cluster.edit(.progLog, "log") {
        $0["metadata"]?["creationTimestamp"] = "2020-01-02T00:00:00Z"
        $0["status"]?["firstMember"] = .none
      }
    }
    _ = try await subject.settle()
    #expect(cluster.condition("Degraded").reason == "RestoreSkipped")
    apply([:])
    #expect(try await subject.settle())
    #expect(cluster.condition("Degraded").status == "False")
  }

  @Test("no pod restores once the log has begun")
  func lateRestore() async throws {
    #expect(try await subject.settle())
    apply(["restore": ["url": "s3://b"]])
    #expect(try await subject.settle())
    #expect(cluster[.configMap, "log-config"]?.content["data"]?["restoring-pod"] == "none")
  }

  @Test("a topic keeps its cleanup policy until its resource names another")
  func cleanupPolicy() async throws {
    for (policy, expected): (JSONValue, TopicCleanup.Policy) in [
      ("compact", .compact), (.null, .compact), ("delete", .delete),
    ] {
      make(.progLogTopic, "prices", ["topic": "shop.prices", "cleanupPolicy": policy])
      #expect(try await subject.settle())
      #expect(topics["shop.prices"]?.cleanup.policy == expected)
    }
  }

  @Test("a team gets its topic, and a certificate with rights on topics of its prefix alone")
  func team() async throws {
    make(.progLogTopic, "orders", ["topic": "shop.orders", "partitions": 2])
    make(.progLogUser, "till", ["rules": [["topics": ["shop.*"]], ["topics": ["shop.prices"], "actions": ["admin"]]]])
    #expect(try await subject.settle())
    #expect(ready(.progLogTopic, "orders") == "Serving")
    #expect(topics["shop.orders"]?.partitions.count == 2)
    #expect(ready(.progLogUser, "till") == "Serving")

    let secret = try #require(cluster[.secret, "till", in: "shop"])
    #expect(secret.controllerUID == cluster[.progLogUser, "till", in: "shop"]?.uid)
    let contents = SecretContents(secret)
    let pair = try KeyPair(contents, certificate: "tls.crt", key: "tls.key")
    #expect(try pair.identity().commonName == "shop/till")
    #expect(contents["addrs"]?.hasPrefix("log.default.svc:8400") == true)
    #expect(contents["logctl.yaml"]?.contains("current-context: \"log\"") == true)

    let policy = try policy()
    func permits(_ action: Authorization.Action, _ object: Object) -> Bool {
      policy.decide(subject: Subject("shop/till"), object: object, action: action).isAllowed
    }
    #expect(permits(.produce, Object("shop.orders")) && permits(.consume, Object("shop.x")))
    #expect(permits(.admin, Object("shop.prices")) && !permits(.admin, Object("shop.orders")))
    #expect(!permits(.produce, .log) && !permits(.produce, Object("shop")) && !permits(.consume, Object("pay.orders")))
  }

  @Test("the limits of a grant are what the servers read")
  func limits() async throws {
    apply(["grants": [["namespace": "shop", "prefix": "shop.", "limits": ["produceRate": 1000, "partitions": 7]]]])
    #expect(try await subject.settle())
    #expect(
      cluster[.configMap, "log-config"]?.content[path: "data", "limits.yaml"]?.string == """
        # Written by proglog-operator from ProgLog log; changes here are undone.
        topics:
          "shop.*": {produce-rate: 1000, partitions: 7}

        """)
  }

  @Test("once all is done, nothing is written, and a new operator writes nothing either")
  func silence() async throws {
    make(.progLogTopic, "orders", ["topic": "shop.orders"])
    make(.progLogUser, "till", ["rules": [["topics": ["shop.*"]]]])
    #expect(try await subject.settle())
    cluster.forgetWrites()
    for operatorOfTheDay in [subject, OperatorUnderTest(cluster, capabilities: Self.capabilities)] {
      for _ in 0..<3 {
        operatorOfTheDay.sync()
        try await operatorOfTheDay.reconcile()
      }
    }
    #expect(cluster.writes == [])
  }

  @Test("what was not granted is refused in the resource's own status, and the log stays as it is")
  func refusals() async throws {
    make(.progLogUser, "thief", ["rules": [["topics": ["*"]]]])
    make(.progLogUser, "reader", in: "other", ["rules": [["topics": ["shop.orders"]]]])
    make(.progLogTopic, "pay", ["topic": "pay.orders"])
    make(.progLogUser, "lost", ["log": ["name": "none"], "rules": []])
    #expect(try await subject.settle())
    #expect(ready(.progLogUser, "thief") == "NotGranted" && ready(.progLogUser, "reader", in: "other") == "NotGranted")
    #expect(ready(.progLogTopic, "pay") == "NotGranted")
    #expect(topics == [:] && cluster[.secret, "thief", in: "shop"] == nil)
    #expect(try policy().ruleCount == 0)
    #expect(cluster.condition("Ready").reason == "Serving" && cluster.condition("Degraded").status == "False")
    try await subject.reconcile("none")
    #expect(ready(.progLogUser, "lost") == "LogMissing")
  }

  @Test("a Secret of somebody else is not written over, and holds up neither the log nor a new key for its authority")
  func strangersSecret() async throws {
    cluster.edit(.secret, "till", in: "shop") { $0["data"] = ["precious": "eA=="] }
    make(.progLogUser, "till", ["rules": [["topics": ["shop.*"]]]])
    #expect(try await subject.settle())
    #expect(cluster[.secret, "till", in: "shop"]?.content["data"] == ["precious": "eA=="])
    #expect(ready(.progLogUser, "till") == "NotOwned")
    let message = cluster[.progLogUser, "till", in: "shop"]?.condition("Ready")?["message"]?.string
    #expect(message?.contains("not controlled by this ProgLogUser") == true, "\(message ?? "")")
    #expect(cluster.condition("Ready").reason == "Serving")

    cluster.annotate(Names.rollAuthorityAnnotation, "1")
    #expect(try await subject.settle())
    #expect(cluster[.progLog, "log"]?.status[path: "certificates", "lastRoll"]?.string == "1")
  }

  @Test("objects with the log's labels in another namespace are none of its own")
  func forgedLabels() async throws {
    #expect(try await subject.settle())
    for type in [ResourceType.pod, .persistentVolumeClaim, .service] {
      cluster.edit(type, "log-7", in: "shop") { content in
        content["metadata"]?["labels"] = .object(
          Names.labels("log", .server).merging([Names.logNamespaceLabel: "default"]) { $1 })
      }
    }
    cluster.forgetWrites()
    subject.sync()
    #expect(try await subject.plan == [])
  }

  @Test("a key of the authority is dropped only when every team has the new one")
  func roll() async throws {
    make(.progLogUser, "till", ["rules": [["topics": ["shop.*"]]]])
    #expect(try await subject.settle())
    let before = SecretContents(cluster[.secret, "till", in: "shop"])["ca.crt"]
    cluster.annotate(Names.rollAuthorityAnnotation, "1")
    #expect(try await subject.settle())
    let contents = SecretContents(cluster[.secret, "till", in: "shop"])
    #expect(contents["ca.crt"] != before && contents["ca.crt"] == SecretContents(cluster[.secret, "log-tls"])["ca.crt"])
    let pair = try KeyPair(contents, certificate: "tls.crt", key: "tls.key")
    let trusted = try TrustBundle(pem: contents["ca.crt"] ?? "").authorities
    #expect(pair.anchor(among: trusted) != nil)
  }

  @Test("the cluster's version is raised after the delay, and never before all support it")
  func version() async throws {
    cluster.serverState.withLock { $0.supportedVersion = 6 }
    #expect(try await subject.settle())
    #expect(subject.servers.group?.clusterVersion == 6)

    apply(["versionDelay": "3h"])
    cluster.serverState.withLock { $0.supportedVersion = 7 }
    subject.sync()
    try await subject.reconcile()
    let version = cluster[.progLog, "log"]?.status["clusterVersion"]
    #expect(version?["present"] == 6 && version?["next"] == 7)
    let (since, due) = (version?["nextSince"]?.string ?? "", version?["nextDue"]?.string ?? "")
    #expect((OperatorClock.seconds(of: due) ?? 0) - (OperatorClock.seconds(of: since) ?? 0) == 3 * 3600)
    cluster.time.withLock { $0 += 3 * 3600 - 1 }
    subject.sync()
    try await subject.reconcile()
    #expect(subject.servers.group?.clusterVersion == 6)
    cluster.time.withLock { $0 += 1 }
    subject.sync()
    try await subject.reconcile()
    #expect(subject.servers.group?.clusterVersion == 7)
    #expect(try await subject.settle())
    #expect(cluster[.progLog, "log"]?.status["clusterVersion"] == ["present": 7])
  }

  @Test("a topic outlives its resource by ten minutes if it is to go with it, and for good if not")
  func deletion() async throws {
    make(.progLogTopic, "orders", ["topic": "shop.orders"])
    make(.progLogTopic, "cache", ["topic": "shop.cache", "whenDeleted": "Delete"])
    #expect(try await subject.settle())
    cluster.remove(.progLogTopic, "orders", in: "shop")
    cluster.remove(.progLogTopic, "cache", in: "shop")
    subject.sync()
    try await subject.reconcile()
    #expect(Set(topics.keys) == ["shop.orders", "shop.cache"])
    cluster.time.withLock { $0 += DeletionPlan.graceOfAbsence }
    subject.sync()
    try await subject.reconcile()
    #expect(Set(topics.keys) == ["shop.orders"])
  }
}
