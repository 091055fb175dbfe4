import Foundation
import TestSupport
import Testing

@Suite(
  .enabled(if: Cluster.isAvailable, "\(Cluster.reason)"),
  .enabled(if: !JavaPods.kafkaHome.isEmpty, "set KAFKA_HOME to an Apache Kafka 4.3"))
struct UserSecretTests {
  private func apply(
    _ kind: String, _ name: String, in namespace: String, _ log: ProgLogResource, _ spec: [String: Any]
  ) async throws {
    var spec = spec
    spec["log"] = ["name": log.name, "namespace": log.namespace]
    if kind == "ProgLogUser" { spec["rules"] = [["topics": ["shop.*"]]] }
    let object: [String: Any] = [
      "apiVersion": "proglog.io/v1alpha1", "kind": kind, "metadata": ["name": name], "spec": spec,
    ]
    let json = try JSONSerialization.data(withJSONObject: object)
    try await Cluster.kubectl("apply", "-n", namespace, "-f", "-", input: String(decoding: json, as: UTF8.self))
  }

  private func field(_ path: String, of object: String, in namespace: String) async throws -> String {
    try await Cluster.kubectl("get", object, "-n", namespace, "-o", "jsonpath={\(path)}")
  }

  /// - Returns: the message of the condition.
  @discardableResult
  private func becomes(_ reason: String, _ object: String, in namespace: String) async throws -> String {
    try await Cluster.eventually("\(object) is \(reason)") { () -> String? in
      let ready = #".status.conditions[?(@.type=="Ready")]"#
      let text = try await field("\(ready).reason} {\(ready).message", of: object, in: namespace)
      return text.hasPrefix("\(reason) ") ? text : nil
    }
  }

  @Test("Java programs in a team's namespace need nothing but their Secrets, also after those were adopted")
  func java() async throws {
    try await Cluster.installOperator()
    let pods = try await JavaPods()
    try await Cluster.withNamespace("secrets") { home in
      try await Cluster.withExtraNamespace("java") { shop in
        let log = try ProgLogResource(namespace: home)
        try await create(log, for: shop)
        try await adopt(log, shop)

        try await pods.start("producer", "produce", secret: "till", in: shop)
        for name in ["reader-a", "reader-b"] { try await pods.start(name, "consume", secret: "reader", in: shop) }
        _ = try await pods.output(of: "producer", in: shop)
        var read: Set<Substring> = []
        for name in ["reader-a", "reader-b"] {
          let output = try await pods.output(of: name, in: shop)
          read.formUnion(output.split(separator: "\n").filter { $0.hasPrefix("order ") })
        }
        #expect(read.count == 100)

        let encoded = try await field(".data.password", of: "secret/reader", in: shop)
        let password = String(decoding: try #require(Data(base64Encoded: encoded)), as: UTF8.self)
        let operatorLog = try await Cluster.eventually("an operator leads") {
          try await Cluster.log(ofLeader: try await Cluster.leaseHolder())
        }
        #expect(!operatorLog.contains(password))
      }
    }
  }

  /// With a `usersSecret` that is missing at first, and a user whose Secret's name is taken.
  private func create(_ log: ProgLogResource, for shop: String) async throws {
    let home = log.namespace
    try await Cluster.kubectl("create", "secret", "generic", "taken", "-n", home, "--from-literal=a=b")
    try await apply("ProgLogUser", "taken", in: home, log, [:])
    try await apply(
      "ProgLogUser", "till", in: shop, log, ["quotas": ["produceRate": "1Mi"], "secret": ["labels": ["team": "shop"]]])
    try await apply("ProgLogUser", "reader", in: shop, log, ["authentication": "Password"])
    try await apply("ProgLogTopic", "orders", in: shop, log, ["topic": "shop.orders", "partitions": 2])
    let kafka: [String: Any] = ["usersSecret": "people", "userPasswords": true]
    try await log.apply(spec: [
      "kafka": kafka, "versionDelay": "0s", "grants": [["namespace": shop, "prefix": "shop."]],
    ])
    try await log.hasCondition("Degraded", reason: "UsersSecretMissing")
    try await Cluster.eventually("there is an event") { () -> Void? in
      try await field(".items[*].reason", of: "events", in: home).contains("UsersSecretMissing") ? () : nil
    }
    try await Cluster.kubectl(
      "create", "secret", "generic", "people", "-n", home, "--from-literal=users.yaml=users: {ann: sesame}")
    try await log.hasCondition("Ready", reason: "Serving")
    let taken = try await becomes("NotOwned", "ploguser/taken", in: home)
    #expect(taken.contains("the name is taken"), "\(taken)")
    try await becomes("Serving", "plogtopic/orders", in: shop)
    try await becomes("Serving", "ploguser/reader", in: shop)

    // Server-side apply alone does not remove a label that the Secret was created with.
    #expect(try await field(".metadata.labels.team", of: "secret/till", in: shop) == "shop")
    try await apply("ProgLogUser", "till", in: shop, log, ["quotas": ["produceRate": 1_048_576]])
    try await Cluster.eventually("the label is removed") { () -> Void? in
      try await field(".metadata.labels.team", of: "secret/till", in: shop).isEmpty ? () : nil
    }
  }

  /// Secrets lose their owners, as in a restore from a backup.
  private func adopt(_ log: ProgLogResource, _ shop: String) async throws {
    let cases = [("secret/log-ca", "plog/log", log.namespace), ("secret/till", "ploguser/till", shop)]
    for (secret, owner, namespace) in cases {
      let before = try await field(".data", of: secret, in: namespace)
      try await Cluster.kubectl(
        "patch", secret, "-n", namespace, "--type=merge", "-p", #"{"metadata":{"ownerReferences":null}}"#)
      let message = try await becomes("NotOwned", owner, in: namespace)
      #expect(message.contains("proglog.io/adopt=true"), "\(message)")
      try await Cluster.kubectl("annotate", owner, "-n", namespace, "proglog.io/adopt=true")
      try await becomes("Serving", owner, in: namespace)
      let isKept = try await field(".data", of: secret, in: namespace) == before
      #expect(isKept, "the contents of \(secret) changed")
    }
  }
}
