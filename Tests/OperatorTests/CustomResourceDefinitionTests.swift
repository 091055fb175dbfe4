import FoundationEssentials
import KubernetesClient
import Testing
import Yams

@testable import Operator

/// The CRD and `ProgLogSpec` say the same thing twice; here they are held against each other.
@Suite struct CustomResourceDefinitionTests {
  /// The schema of `spec`.
  let schema: JSONValue

  private static let manifests = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    .deletingLastPathComponent().appending(path: "manifests")

  init() throws {
    let definition = try Self.document("crd/proglogs.proglog.io.yaml")
    let version = try #require(definition[path: "spec", "versions"]?.array?.first)
    schema = try #require(version[path: "schema", "openAPIV3Schema", "properties", "spec"])
    #expect(definition["metadata"]?["name"]?.string == "proglogs.proglog.io")
    #expect(version["name"]?.string == ResourceType.progLog.version)
  }

  /// Returns the paths of a schema's properties that the chart lacks; whatever it passes on unchecked counts as
  /// complete.
  private static func missing(
    _ schema: JSONValue, in chart: JSONValue, _ definitions: JSONValue, at path: String = ""
  ) -> [String] {
    var chart = chart
    if let reference = chart["$ref"]?.string, let name = reference.split(separator: "/").last {
      chart = definitions[String(name)] ?? chart
    }
    if let items = schema["items"], let chartItems = chart["items"] {
      return missing(items, in: chartItems, definitions, at: path + "[]")
    }
    guard chart["additionalProperties"] == false, let fields = schema["properties"]?.object,
      let known = chart["properties"]?.object
    else { return [] }
    return fields.sorted { $0.key < $1.key }.flatMap { name, field in
      let path = path.isEmpty ? name : "\(path).\(name)"
      return known[name].map { missing(field, in: $0, definitions, at: path) } ?? [path]
    }
  }

  @Test("the chart of a log takes every field of the spec")
  func chart() throws {
    let charts = Self.manifests.deletingLastPathComponent().appending(path: "charts/proglog/values.schema.json")
    let values = try JSONValue(yaml: String(contentsOf: charts, encoding: .utf8))
    #expect(Self.missing(schema, in: values, values["definitions"] ?? [:]) == [])
  }

  static func document(_ path: String) throws -> JSONValue {
    try JSONValue(yaml: String(contentsOf: manifests.appending(path: path), encoding: .utf8))
  }

  /// A value of every field that is allowed and is not its default. `[]` stands for an entry of a list.
  static let other = ofLog.merging(ListenerTests.otherValues) { $1 }

  private static let ofLog: [String: JSONValue] = [
    "replicas": 5, "hibernated": true, "image": "logd:2", "imagePullPolicy": "Never",
    "imagePullSecrets": [["name": "registry"]], "imagePullSecrets[].name": "other", "logLevel": "debug",
    "log.maxStoreBytes": 4_194_304, "log.maxIndexBytes": 65_536, "log.maxRecordBytes": 2048, "log.maxBatchBytes": 4096,
    "log.retentionBytes": 1_073_741_824, "log.retentionAge": "168h", "log.eraseWithin": "90d",
    "log.offsetsRetention": "45d", "http.values": "Text", "settings": ["merge-rate": "64MiB"],
    "storage.size": "2Gi", "storage.growTo": "9Gi",
    "storage.storageClassName": "fast", "storage.retention.whenDeleted": "Delete",
    "storage.retention.whenScaled": "Retain", "access.type": "NodePort", "access.annotations": ["a": "b"],
    "access.labels": ["a": "b"], "access.loadBalancerSourceRanges": ["10.0.0.0/8"],
    "access.loadBalancerClass": "example.com/internal", "access.externalTrafficPolicy": "Local",
    "service.externalTrafficPolicy": "Cluster", "access.overrides": [["pod": "log-1"]],
    "access.overrides[].pod": "log-2", "access.overrides[].annotations": ["a": "b"],
    "access.overrides[].loadBalancerIP": "203.0.113.9", "access.overrides[].rpcNodePort": 31_000,
    "access.overrides[].httpNodePort": 31_001, "access.overrides[].advertisedHost": "log-0.example.com",
    "access.overrides[].kafkaNodePort": 31_002, "leader.preferredZone": "eu-west-1a",
    "kafka.external.bootstrapHost": "a.example.com", "kafka.external.bootstrapPort": 443,
    "kafka.external.bootstrapNodePort": 31_003, "kafka.external.brokerHost": "{pod}.example.com",
    "kafka.external.oneAddress": true, "kafka.external.brokerPort": 443, "kafka.external.firstBrokerPort": 9000,
    "kafka.external.firstBrokerNodePort": 31_010, "kafka.external.certificateSecret": "public",
    "kafka.external.gateway.name": "other", "kafka.external.gateway.namespace": "infra",
    "kafka.external.gateway.sectionName": "tls", "kafka.external.ingressClassName": "nginx",
    "kafka.external.routeAnnotations": ["a": "b"], "kafka.external.networkPolicyPeers": [["podSelector": [:]]],
    "service.type": "NodePort", "service.annotations": ["a": "b"], "service.labels": ["a": "b"],
    "service.loadBalancerSourceRanges": ["2001:db8::/32"], "service.loadBalancerClass": "internal",
    "tls.mode": "Disabled", "tls.leafLifetime": "24h", "tls.trustGracePeriod": "1h30m", "tls.secretPrefix": "log",
    "tls.issuerRef.name": "other", "tls.issuerRef.kind": "ClusterIssuer", "tls.issuerRef.group": "example.com",
    "replaceAfter": "15m", "rolloutDeadline": "20m", "rolloutSettlingTime": "5m", "readers": 2,
    "access.allocateLoadBalancerNodePorts": false,
    "service.allocateLoadBalancerNodePorts": false, "exposeWithoutTLS": true,
    "readerPods.resources.requests": ["cpu": 1], "readerPods.resources.limits": ["memory": "1Gi"],
    "readerPods.nodeSelector": ["zone": "b"], "readerPods.affinity": ["nodeAffinity": [:]],
    "readerPods.tolerations": [["operator": "Exists"]], "readerPods.topologySpreadConstraints": [],
    "readerPods.priorityClassName": "low",
    "tls.adminSecret": "log-admin", "tls.extraNames": ["log.example.com"],
    "acl.rules": [["subject": "a", "actions": ["admin"]]], "acl.rules[].subject": "bob", "acl.rules[].object": "orders",
    "acl.rules[].actions": ["admin"], "acl.rules[].effect": "Deny", "acl.configMap": "rules",
    "users": [["name": "a"]], "users[].name": "bob", "users[].actions": ["admin"],
    "users[].secret.labels": ["a": "b"], "users[].secret.annotations": ["a": "b"], "kafka.userPasswords": true,
    "resources.requests": ["cpu": 1], "resources.limits": ["memory": "1Gi"], "podAnnotations": ["a": "b"],
    "podLabels": ["a": "b"], "nodeSelector": ["zone": "b"], "affinity": ["nodeAffinity": [:]],
    "tolerations": [["operator": "Exists"]], "topologySpreadConstraints": [], "priorityClassName": "high",
    "securityContext": ["runAsUser": 1000], "terminationGracePeriodSeconds": 90, "networkPolicy.enabled": false,
    "networkPolicy.clients": [["podSelector": [:]]], "podDisruptionBudget.enabled": false,
    "monitoring.podMonitor": true,
    "monitoring.podMonitorLabels": ["release": "prometheus"], "commonLabels": ["a": "b"],
    "commonAnnotations": ["a": "b"], "serviceAccount.annotations": ["a": "b"], "env": [["name": "A", "value": "b"]],
    "env[].name": "B", "sidecars": [["name": "exporter"]], "sidecars[].name": "other",
    "initContainers": [["name": "first"]], "initContainers[].name": "other", "volumes": [["name": "plugins"]],
    "volumes[].name": "other", "volumeMounts": [["name": "plugins", "mountPath": "/plugins"]],
    "volumeMounts[].name": "other", "volumeMounts[].mountPath": "/other", "versionDelay": "1h",
    "grants": [["namespace": "shop", "prefix": "shop."]], "grants[].namespace": "other", "grants[].prefix": "other",
    "grants[].limits.produceRate": 5, "grants[].limits.consumeRate": 5, "grants[].limits.partitions": 5,
    "grants[].limits.keptBytes": 5, "grants[].subjects": ["shop/"], "kafka.usersSecret": "passwords",
    "kafka.autoCreatePartitions": 3,
    "archive.url": "s3://b/f", "archive.endpoint": "http://s3:9000", "archive.region": "eu-west-1",
    "archive.credentialsSecret": "keys", "archive.interval": "5s", "archive.retention": "30d",
    "archive.localBytes": 1_073_741_824, "schemaRegistry": true, "proxyProtocolFrom": ["10.0.1.0/24"],
    "restore.url": "s3://b/f", "restore.endpoint": "http://s3:9000", "restore.region": "eu-west-1",
    "restore.credentialsSecret": "keys", "restore.clusterID": "abc", "restore.time": "2026-11-21T15:04:05Z",
  ]

  /// The least entry of each list of objects.
  static let entries: [String: JSONValue] = [
    "imagePullSecrets": ["name": "registry"], "access.overrides": ["pod": "log-0"],
    "acl.rules": ["subject": "alice", "actions": ["produce"]], "users": ["name": "alice"],
    "env": ["name": "A"], "sidecars": ["name": "exporter"], "initContainers": ["name": "first"],
    "volumes": ["name": "plugins"], "volumeMounts": ["name": "plugins", "mountPath": "/plugins"],
    "grants": ["namespace": "shop", "prefix": "shop."], "kafka.listeners": ListenerTests.entry,
  ]

  static let buckets: JSONValue = ["archive": ["url": "s3://b"], "restore": ["url": "s3://b"]]

  static let hosts: JSONValue = ["kafka": ["external": ["bootstrapHost": "kafka", "brokerHost": "{pod}"]]]
  static let gateway = hosts.merging(["kafka": ["external": ["gateway": ["name": "edge"]]]])

  static let issuer: JSONValue = ["tls": ["mode": "Secrets", "issuerRef": ["name": "ca"]]]

  /// The other fields that each field requires.
  static let beside: [String: JSONValue] = [
    "log.maxRecordBytes": ["log": ["maxStoreBytes": 134_217_728]],
    "tls.mode": ["tls": ["secretPrefix": "log", "adminSecret": "log-admin"]],
    "tls.issuerRef.name": issuer, "tls.issuerRef.kind": issuer, "tls.issuerRef.group": issuer,
    "kafka.external.oneAddress": ["kafka": ["external": ["bootstrapHost": "kafka"]]],
    "kafka.external.bootstrapPort": hosts, "kafka.external.bootstrapNodePort": ["service": ["type": "NodePort"]],
    "kafka.external.gateway.name": gateway, "kafka.external.gateway.namespace": gateway,
    "kafka.external.gateway.sectionName": gateway, "kafka.external.ingressClassName": hosts,
    "kafka.listeners[].authentication.type": ["settings": ["token-issuer": "https://login.example.com"]],
    "archive.endpoint": buckets, "archive.region": buckets, "archive.credentialsSecret": buckets,
    "archive.localBytes": buckets.merging(["log": ["maxStoreBytes": 2_097_152]]),
    "archive.interval": buckets, "archive.retention": buckets, "restore.endpoint": buckets, "restore.region": buckets,
    "restore.credentialsSecret": buckets, "restore.clusterID": buckets, "restore.time": buckets,
  ]

  @Test("both have the same fields, and each field is read")
  func fields() throws {
    #expect(Set(leaves(schema).keys) == Set(Self.other.keys))
    for (path, value) in Self.other {
      #expect(try decode(path, value) != decode(path, nil), "spec.\(path) is not read")
    }
  }

  @Test("both have the same defaults")
  func defaults() throws {
    let defaulted = try ProgLogSpec(of: ProgLogSpecTests.resource(defaults(of: schema)))
    #expect(defaulted == ProgLogSpec())
    for (path, leaf) in leaves(schema) {
      guard let value = leaf["default"] else { continue }
      #expect(value != Self.other[path])
      #expect(try decode(path, value) == decode(path, nil), "the default of spec.\(path)")
    }
  }

  @Test("both have the same limits of numbers, and the same choices")
  func limits() throws {
    #expect(leaves(schema).values.filter { $0["minimum"]?.integer != nil }.count == 24)
    #expect(leaves(schema).values.filter { $0["enum"] != nil }.count == 15)
    for (path, leaf) in leaves(schema) {
      let choices = leaf["enum"]?.array ?? []
      for choice in choices { _ = try decode(path, choice) }
      if !choices.isEmpty { #expect(throws: InvalidSpec.self) { try decode(path, "Nonsense") } }
      if let minimum = leaf["minimum"]?.integer, let maximum = leaf["maximum"]?.integer {
        for bound in [minimum, maximum] { _ = try decode(path, .integer(bound)) }
        let within = choices.isEmpty ? [] : (minimum...maximum).filter { !choices.contains(.integer($0)) }
        for beyond in [minimum - 1, maximum + 1] + within {
          #expect(throws: InvalidSpec.self, "spec.\(path)") { try decode(path, .integer(beyond)) }
        }
      }
    }
  }

  /// A list of so many entries, each another one.
  static let lists: [String: @Sendable (Int) -> JSONValue] = [
    "imagePullSecrets": { .array((0..<$0).map { ["name": "s\($0)"] }) },
    "access.loadBalancerSourceRanges": { .array((0..<$0).map { "10.0.\($0).0/24" }) },
    "access.overrides": { .array((0..<$0).map { ["pod": "log-\($0)"] }) },
    "proxyProtocolFrom": { .array((0..<$0).map { "10.0.\($0).0/24" }) },
    "service.loadBalancerSourceRanges": { .array((0..<$0).map { "10.0.\($0).0/24" }) },
    "kafka.external.networkPolicyPeers": { .array((0..<$0).map { ["podSelector": ["matchLabels": ["a": "\($0)"]]] }) },
    "tls.extraNames": { .array((0..<$0).map { "h\($0)" }) },
    "acl.rules": { .array((0..<$0).map { ["subject": "s\($0)", "actions": ["produce"]] }) },
    "users": { .array((0..<$0).map { ["name": "u\($0)"] }) },
    "env": { .array((0..<$0).map { ["name": "A\($0)"] }) }, "sidecars": { .array((0..<$0).map { ["name": "c\($0)"] }) },
    "initContainers": { .array((0..<$0).map { ["name": "c\($0)"] }) },
    "volumes": { .array((0..<$0).map { ["name": "v\($0)"] }) },
    "volumeMounts": { .array((0..<$0).map { ["name": "v", "mountPath": "/\($0)"] }) },
    "tolerations": { .array((0..<$0).map { ["key": "k\($0)"] }) },
    "topologySpreadConstraints": { .array((0..<$0).map { ["topologyKey": "k\($0)"] }) },
    "networkPolicy.clients": { .array((0..<$0).map { ["podSelector": ["matchLabels": ["a": "\($0)"]]] }) },
    "kafka.listeners": {
      .array((0..<$0).map { ["name": "l\($0)", "port": .integer(9100 + Int64($0)), "tls": true] })
    },
    "kafka.listeners[].networkPolicyPeers": {
      .array((0..<$0).map { ["podSelector": ["matchLabels": ["a": "\($0)"]]] })
    },
    "kafka.listeners[].configuration.loadBalancerSourceRanges": { .array((0..<$0).map { "10.0.\($0).0/24" }) },
    "grants[].subjects": { .array((0..<$0).map { "s\($0)/" }) },
    "grants": { .array((0..<$0).map { ["namespace": "n\($0)", "prefix": "p"] }) },
  ]

  @Test("every list, map and text has a bound, and both the same")
  func bounds() throws {
    for (path, leaf) in leaves(schema) {
      switch leaf["type"]?.string {
      case "array" where leaf["items"]?["enum"] == nil:
        let list = try #require(Self.lists[path.replacing("readerPods.", with: "")], "spec.\(path)")
        let most = try #require(leaf["maxItems"]?.integer.map(Int.init), "spec.\(path)")
        _ = try decode(path, list(most))
        #expect(throws: InvalidSpec.self, "spec.\(path)") { try decode(path, list(most + 1)) }
      case "object" where leaf["additionalProperties"] != nil:
        let most = try #require(leaf["maxProperties"]?.integer.map(Int.init), "spec.\(path)")
        let map = { JSONValue.object(Dictionary(uniqueKeysWithValues: (0..<$0).map { ("k\($0)", "1") })) }
        _ = try decode(path, map(most))
        #expect(throws: InvalidSpec.self, "spec.\(path)") { try decode(path, map(most + 1)) }
        let longest = try #require(leaf[path: "additionalProperties", "maxLength"]?.integer.map(Int.init))
        #expect(throws: InvalidSpec.self, "spec.\(path)") {
          try decode(path, ["k": .string(String(repeating: "1", count: longest + 1))])
        }
      case "string" where leaf["enum"] == nil:
        let longest = try #require(leaf["maxLength"]?.integer.map(Int.init), "spec.\(path)")
        #expect(throws: InvalidSpec.self, "spec.\(path)") {
          try decode(path, .string(String(repeating: "a", count: longest + 1)))
        }
      default: continue
      }
    }
  }

  /// Texts that both take, or neither.
  static let texts: [(path: String, allowed: [String], refused: [String])] = [
    ("imagePullSecrets[].name", ["a", "a.b-c"], ["A", "-a", "a-", "a..b", "a."]),
    ("log.retentionAge", ["0s", "500ms", "1000000d", "1w", "1h30m"], ["1", "h", "-1h"]),
    ("log.offsetsRetention", ["1s", "45d", "1000000d"], ["1"]), ("log.eraseWithin", ["0s", "90d"], ["1"]),
    ("storage.growTo", ["500Gi", "1.5T"], ["much", "-1Gi", "100m"]),
    ("storage.storageClassName", ["gp3", "a.b"], ["Fast", "a/b", ".a"]),
    ("access.overrides[].loadBalancerIP", ["10.0.0.1", "2001:db8::1"], ["host"]),
    ("access.overrides[].pod", ["log-0", "log-8"], ["log-9", "log-", "log-08", "0"]),
    (
      "access.overrides[].advertisedHost", ["a.example.com", "10.0.0.1", "::1"], ["*.example.com", "a b", "a..b", "-a"]
    ),
    ("kafka.external.bootstrapHost", ["a.example.com", "10.0.0.1", "::1"], ["*.example.com", "{pod}", "a:9094x"]),
    (
      "kafka.external.brokerHost", ["{pod}.example.com", "b-{ordinal}", "10.0.0.1", "::1"], ["*.a", "{nodeId}", "a b"]
    ),
    ("leader.preferredZone", ["eu-west-1a", "1"], ["a b", "-a"]),
    ("access.loadBalancerClass", ["internal", "example.com/Internal_1"], ["/a", "a/", "a b", "-a"]),
    ("tls.leafLifetime", ["1h", "1h0m", "90m", "3600s", "90d", "1.5h"], ["1", "h", "1y"]),
    ("tls.secretPrefix", ["log", "a.b"], ["Log", "log-"]),
    ("acl.rules[].subject", ["alice", "CN of a, b", "billing.example.com"], ["", "a\nb", "a\u{7F}"]),
    ("acl.configMap", ["rules"], ["Rules"]),
    ("users[].name", ["alice", "a-1", "0", "Ada_L", "ada@example.com", "a+b@c"], ["-a", "a@", "a b", "a/b", "é"]),
    ("env[].name", ["HTTPS_PROXY", "a.b-c", "_x"], ["1A", "a=b", "A B"]),
    ("sidecars[].name", ["a-1"], ["a.b", "A"]), ("initContainers[].name", ["a-1"], ["a.b", "A"]),
    ("volumes[].name", ["a-1"], ["a.b", "A"]), ("volumeMounts[].name", ["a-1"], ["a.b", "A"]),
    ("volumeMounts[].mountPath", ["/a", "/srv/a b"], ["a", "~/a"]),
    ("priorityClassName", ["high", "system.high"], ["High"]),
    ("grants[].namespace", ["shop", "a-1"], ["Shop", "a.b"]),
    ("grants[].prefix", ["shop.", "A_-"], ["shop*", "a b", ""]),
    ("grants[].limits.produceRate", ["10MiB", "10Mi", "1.5G", "500 KB", "1024"], ["10m", "10mb", "MiB", "-1", "1iB"]),
    ("grants[].limits.consumeRate", ["10MiB", "100k"], ["10MiB/s"]), ("grants[].limits.keptBytes", ["1Pi"], ["1Ei"]),
    ("kafka.listeners[].name", ["plain", "tls2", "1"], ["Plain", "a-b"]),
    ("kafka.listeners[].oneAddress", ["a.example.com:1", "[::1]:9095"], ["a", "a:0", "a,b:1", "$(A):1", "::1:9"]),
    ("kafka.listeners[].configuration.brokerCertChainAndKey.key", ["tls.key"], ["..", "a,b", "a/b"]),
    ("kafka.usersSecret", ["users", "a.b-1"], ["Users", "a/b"]),
    ("archive.url", ["s3://b", "s3://b/f/g/"], ["b", "s3://", "s3://b/..", "s3://b/$(X)"]),
    ("archive.endpoint", ["https://a.b", "http://[::1]:9000/"], ["a.b", "http://a/b"]),
    ("archive.interval", ["1s", "999s", "1m30s"], ["1"]), ("archive.retention", ["1m", "99999d", "1d12h"], ["1"]),
    ("restore.time", ["2026-11-21T15:04:05+01:00"], ["1h", "2026-11-21"]),
    ("replaceAfter", ["10s", "1h30m", "1d"], ["15"]),
    ("tls.issuerRef.name", ["ca", "a.b"], ["A", "a b"]), ("tls.issuerRef.kind", ["ClusterIssuer"], ["a b"]),
    ("tls.issuerRef.group", ["cert-manager.io"], ["cert-manager.io/v1"]),
    ("versionDelay", ["0s", "24h", "1d"], ["1"]),
  ]

  @Test("both take the same texts", arguments: texts)
  func patterns(path: String, allowed: [String], refused: [String]) throws {
    let pattern = try Regex(#require(leaves(schema)[path]?["pattern"]?.string))
    for text in allowed {
      #expect(text.wholeMatch(of: pattern) != nil, "the CRD refuses \(text) as spec.\(path)")
      _ = try decode(path, .string(text))
    }
    for text in refused {
      #expect(text.wholeMatch(of: pattern) == nil, "the CRD takes \(text) as spec.\(path)")
      #expect(throws: InvalidSpec.self, "spec.\(path)") { try decode(path, .string(text)) }
    }
  }

  @Test("all durations have one pattern, and no rule gives days to CEL, which has none")
  func durations() throws {
    let pattern = try #require(leaves(schema)["replaceAfter"]?["pattern"])
    let topics = try Self.document("crd/proglogtopics.proglog.io.yaml")[path: "spec", "versions"]?.array?.first
    let ofTopics = try #require(topics?[path: "schema", "openAPIV3Schema", "properties", "spec"])
    #expect(leaves(ofTopics)["retentionAge"]?["pattern"] == pattern)
    for (path, value) in Self.other where value.string.flatMap(Syntax.duration) != nil {
      let leaf = try #require(leaves(schema)[path])
      #expect(leaf["pattern"] == pattern, "spec.\(path)")
      for rule in leaf["x-kubernetes-validations"]?.array ?? [] {
        #expect(rule["rule"]?.string?.hasPrefix("self.contains('d') || self.contains('w') || ") == true, "spec.\(path)")
      }
    }
  }

  @Test(arguments: [
    ("rolloutSettlingTime", "2d"), ("replaceAfter", "366d"), ("replaceAfter", "9999ms"), ("tls.trustGracePeriod", "2d"),
    ("archive.interval", "1d"),
    ("archive.interval", "0s"), ("archive.retention", "0d"), ("log.offsetsRetention", "500ms"),
    ("log.eraseWithin", "5ms"),
  ])
  func `The operator checks the range of a duration in any unit`(path: String, text: String) {
    let error = #expect(throws: InvalidSpec.self) { try decode(path, .string(text)) }
    #expect(error?.field == "spec.\(path)")
  }

  @Test("every sample can be carried out", arguments: ["proglog", "kind", "cloud", "plaintext"])
  func samples(name: String) throws {
    let sample = try Self.document("samples/\(name).yaml")
    let spec = try ProgLogSpec(of: KubernetesObject(sample))
    #expect(spec != ProgLogSpec())
    #expect(sample["kind"]?.string == ResourceType.progLog.kind)
    #expect(sample["apiVersion"]?.string == ResourceType.progLog.apiVersion)
  }

  /// A value of every field that is allowed and is not its default.
  static let ofTopics: [String: JSONValue] = [
    "topic": "orders", "partitions": 2, "retentionAge": "7d", "retentionBytes": 5, "whenDeleted": "Delete",
    "adopt": true, "cleanupPolicy": "compact", "config": ["retention.ms": 5],
  ]

  @Test("the definition of topics has the fields that are read, and the same defaults")
  func topics() throws {
    let definition = try Self.document("crd/proglogtopics.proglog.io.yaml")
    let version = try #require(definition[path: "spec", "versions"]?.array?.first)
    let schema = try #require(version[path: "schema", "openAPIV3Schema", "properties", "spec"])
    let fields = try #require(schema["properties"]?.object)
    #expect(Set(fields.keys) == Set(Self.ofTopics.keys).union(["log"]))
    func decode(_ spec: JSONValue) throws(InvalidSpec) -> TopicSpec {
      try TopicSpec(of: KubernetesObject(["metadata": ["name": "x"], "spec": spec]))
    }
    #expect(try decode(defaults(of: schema) ?? [:]) == decode([:]))
    for (name, value) in Self.ofTopics {
      #expect(try decode([name: value]) != decode([:]), "spec.\(name) is not read")
    }
    #expect(definition[path: "metadata", "name"]?.string == "\(ResourceType.progLogTopic.plural).proglog.io")
    for object in everything(schema) { #expect(object["description"] != nil, "\(object)") }
  }

  @Test("the definition of queues has the fields that are read, and the same defaults")
  func queues() throws {
    let definition = try Self.document("crd/\(ResourceType.progLogQueue.plural).proglog.io.yaml")
    let version = try #require(definition[path: "spec", "versions"]?.array?.first)
    let schema = try #require(version[path: "schema", "openAPIV3Schema", "properties", "spec"])
    let fields = try #require(schema["properties"]?.object)
    let samples: [String: JSONValue] = [
      "queue": "y", "topics": ["b"], "deadLetterTopic": "c", "config": ["share.delivery.count.limit": 2],
      "whenDeleted": "Delete", "adopt": true,
    ]
    #expect(Set(fields.keys) == Set(samples.keys).union(["log"]))
    func decode(_ spec: JSONValue) throws(InvalidSpec) -> QueueSpec {
      let least: JSONValue = ["topics": ["a"]]
      return try QueueSpec(of: KubernetesObject(["metadata": ["name": "x"], "spec": least.merging(spec)]))
    }
    #expect(try decode(defaults(of: schema) ?? [:]) == decode([:]))
    for (name, value) in samples { #expect(try decode([name: value]) != decode([:]), "spec.\(name) is not read") }
    #expect(fields["topics"]?["maxItems"]?.integer == Int64(QueueSpec.mostTopics))
    for object in everything(schema) { #expect(object["description"] != nil, "\(object)") }
  }

  @Test("the definition of users takes the rules that are read")
  func users() throws {
    let definition = try Self.document("crd/proglogusers.proglog.io.yaml")
    let version = try #require(definition[path: "spec", "versions"]?.array?.first)
    let schema = try #require(version[path: "schema", "openAPIV3Schema", "properties", "spec"])
    let rule = try #require(schema[path: "properties", "rules"]?["items"])
    #expect(
      Set(try #require(rule["properties"]?.object).keys) == [
        "topics", "actions", "groups", "transactionalIDs", "subjects",
      ])
    let pattern = try Regex(#require(rule[path: "properties", "topics", "items"]?["pattern"]?.string))
    for (text, isAllowed) in [("a", true), ("shop.*", true), ("*", true), ("a*b", false), ("a b", false)] {
      #expect((text.wholeMatch(of: pattern) != nil) == isAllowed, "\(text)")
      let rule = Result { () throws(InvalidSpec) in try TopicRule(SpecReader(["topics": [.string(text)]], at: "rule")) }
      #expect(((try? rule.get()) != nil) == isAllowed, "\(text)")
    }
    #expect(definition[path: "metadata", "name"]?.string == "\(ResourceType.progLogUser.plural).proglog.io")
    for object in everything(schema) { #expect(object["description"] != nil, "\(object)") }
  }

  @Test("every map may be null, as server-side apply leaves one that it has emptied, and is read as none")
  func nullMaps() throws {
    let maps = leaves(schema).filter { $0.value["type"] == "object" }
    #expect(maps.keys.contains("podAnnotations"))
    for (path, map) in maps {
      #expect(map["nullable"] == true, "spec.\(path)")
      #expect(try decode(path, .some(.null)) == decode(path, nil), "spec.\(path)")
    }
  }

  @Test(
    "a new resource has a status whose generation is not observed, so that Helm waits for it",
    arguments: ["proglogs", "proglogtopics", "proglogusers", "proglogqueues"])
  func defaultStatus(plural: String) throws {
    let version = try Self.document("crd/\(plural).proglog.io.yaml")[path: "spec", "versions"]?.array?.first
    #expect(version?[path: "schema", "openAPIV3Schema", "properties", "status", "default"] == ["observedGeneration": 0])
  }

  @Test("every rule says what is wrong")
  func rules() {
    let rules = everything(schema).flatMap { $0["x-kubernetes-validations"]?.array ?? [] }
    #expect(rules.count == 29)
    for rule in rules {
      #expect((rule["message"]?.string?.count ?? 0) > 10)
      // The operator decides which transitions are allowed: it can carry out more than a rule can express.
      #expect(rule["rule"]?.string?.contains("oldSelf") == false)
    }
  }

  @Test("every field says what it is for")
  func descriptions() {
    for (path, leaf) in leaves(schema) {
      #expect((leaf["description"]?.string?.count ?? 0) > 20, "spec.\(path)")
    }
    for object in everything(schema) { #expect(object["description"] != nil, "\(object)") }
  }

  /// The spec with one field, or, with nil, with what the field needs around it.
  private func decode(_ path: String, _ value: JSONValue?) throws(InvalidSpec) -> ProgLogSpec {
    let spec = nested(path.split(separator: ".").map(String.init)[...], at: "", value)
    return try ProgLogSpec(of: ProgLogSpecTests.resource(merged(Self.beside[path] ?? [:], spec)))
  }

  private func nested(_ path: ArraySlice<String>, at parent: String, _ value: JSONValue?) -> JSONValue {
    guard let first = path.first else { return value ?? [:] }
    let isEntry = first.hasSuffix("[]")
    let name = isEntry ? String(first.dropLast(2)) : first
    let whole = parent.isEmpty ? name : "\(parent).\(name)"
    if path.count == 1, !isEntry { return value.map { [name: $0] } ?? [:] }
    let inner = nested(path.dropFirst(), at: whole, value)
    let beside = whole == "kafka.listeners" ? ListenerTests.beside(path.dropFirst().joined(separator: ".")) : [:]
    return [name: isEntry ? [merged(merged(Self.entries[whole] ?? [:], beside), inner)] : inner]
  }

  /// Objects laid over each other; what is in `over` wins.
  private func merged(_ under: JSONValue, _ over: JSONValue) -> JSONValue {
    guard let low = under.object, let high = over.object else { return over }
    return .object(low.merging(high) { merged($0, $1) })
  }

  /// Fields that are no objects with fields of their own, by path; lists of objects and the fields of their entries.
  private func leaves(_ schema: JSONValue, at path: String = "") -> [String: JSONValue] {
    if let entry = schema["items"], entry["properties"] != nil {
      return leaves(entry, at: "\(path)[]").merging([path: schema]) { $1 }
    }
    // `ServerSettingsTests` has the settings.
    guard let properties = schema["properties"]?.object, path != "settings" else { return [path: schema] }
    return properties.reduce(into: [:]) { result, property in
      let path = path.isEmpty ? property.key : "\(path).\(property.key)"
      result.merge(leaves(property.value, at: path)) { $1 }
    }
  }

  /// Every schema inside, itself too, but for what a map holds.
  private func everything(_ schema: JSONValue) -> [JSONValue] {
    let inner = (schema["properties"]?.object ?? [:]).values + [schema["items"]].compactMap { $0 }
    return [schema] + inner.flatMap(everything)
  }

  /// Returns the defaults that the API server applies to an empty object.
  private func defaults(of schema: JSONValue) -> JSONValue? {
    guard let properties = schema["properties"]?.object else { return schema["default"] }
    let members = properties.compactMapValues { property -> JSONValue? in
      // Defaults inside an absent object are not applied, so every such object has a default itself.
      property["properties"] == nil || property["default"] != nil ? defaults(of: property) : nil
    }
    return .object(members)
  }
}

extension JSONValue {
  init(yaml: String) throws {
    self = try Self(node: #require(try Yams.compose(yaml: yaml)))
  }

  private init(node: Node) throws {
    switch node {
    case .mapping(let mapping):
      let members = try mapping.map { (try #require($0.key.string), try JSONValue(node: $0.value)) }
      self = .object(Dictionary(uniqueKeysWithValues: members))
    case .sequence(let sequence): self = .array(try sequence.map(JSONValue.init(node:)))
    case .scalar(let scalar):
      let isPlain = scalar.style == .plain
      if isPlain, let number = node.int {
        self = .integer(Int64(number))
      } else if isPlain, let flag = node.bool {
        self = .bool(flag)
      } else {
        self = .string(scalar.string)
      }
    case .alias: throw InvalidSpec(field: "yaml", message: "must have no aliases")
    }
  }
}
