import KubernetesClient
import Logd
import Testing

@testable import Operator

/// `spec.settings`, checked by logd's own rules.
@Suite struct ServerSettingsTests {
  private static let defaults = OperatorDefaults(image: "logd:test", settingsCheck: faultOfLogdSettings)
  private static let tokens: JSONValue = [
    "token-issuer": "https://login.example.com", "token-audience": "log",
    "token-jwks": "https://login.example.com/keys",
  ]

  /// Returns the refusal of a spec.
  private func refusal(_ spec: JSONValue) -> String? {
    do throws(InvalidSpec) {
      let spec = try ProgLogSpec(of: ProgLogSpecTests.resource(spec))
      var builder = ObjectBuilder(identity: ObjectBuilderTests.identity, spec: spec, defaults: Self.defaults)
      builder.inputs.tlsMode = spec.tls.mode
      try builder.checkSettings()
      return nil
    } catch { return error.description }
  }

  /// A new setting of logd must be added here, or to `ServerSettings`.
  private static let free: JSONValue = tokens.merging([
    "election-timeout": "2s", "heartbeat-interval": "200ms", "max-staleness": 0, "acl-subject": "uri",
    "preallocation-bytes": "1Mi", "tail-cache-bytes": 1_048_576, "retention-interval": "1m", "shutdown-timeout": "5s",
    "traces-file": "/var/lib/proglog/traces.json", "merge-rate": "64MiB", "scrub-interval": "1d", "scrub-rate": "8Mi",
    "io-threads": 2, "initial-cluster-version": 6, "max-metric-series": 0,
    "token-jwks-ca-file": "/etc/proglog-tls/ca.crt",
    "token-jwks-refresh": "1m", "token-subject-claim": "email", "token-clock-skew": "1m", "max-inflight-bytes": "8Mi",
    "kafka-follower-reads": false, "no-direct-io": true, "no-forwarding": "true",
    "http-allowed-origins": "https://a.example.com,https://b.example.com",
  ])

  @Test func `Each setting of logd can be set, or is refused by name`() throws {
    let owned = Array(ServerSettings.fields.keys) + ServerSettings.fixed
    let free = try #require(Self.free.object).keys
    #expect((owned + free).sorted() == SettingKey.allCases.map(\.rawValue).sorted())
    let defined = try CustomResourceDefinitionTests().schema[path: "properties", "settings", "properties"]?.object
    let chart = try CustomResourceDefinitionTests.document("../charts/proglog/values.schema.json")
    let ofChart = chart[path: "properties", "settings", "propertyNames", "enum"]?.array?.compactMap(\.string)
    #expect(defined?.keys.sorted() == free.sorted() && ofChart == free.sorted())
    let everything: JSONValue = [
      "archive": ["url": "s3://b", "endpoint": "http://127.0.0.1:1", "retention": "1d12h", "interval": "1m30s"],
      "schemaRegistry": true, "log": ["retentionAge": "1w", "eraseWithin": "2w", "offsetsRetention": "1.5d"],
      "kafka": ["usersSecret": "users"], "resources": ["requests": ["cpu": 4]], "settings": Self.free,
    ]
    #expect(refusal(everything) == nil)
    for name in owned { #expect(refusal(["settings": [name: "1"]])?.hasPrefix("spec.settings.\(name) ") == true) }
    for field in ServerSettings.fields.values {
      #expect(CustomResourceDefinitionTests.other.keys.contains { $0.hasPrefix(field) }, "spec.\(field)")
    }
  }

  @Test(
    arguments: [
      (["merge-rat": "1Mi"], "merge-rat is not valid: logd has no such setting; did you mean \"merge-rate\"?"),
      (["dataDir": "/x"], "dataDir is not valid: logd has no such setting"),
      (["config-file": "/x"], "config-file is not valid: logd has no such setting"),
      (["retention-age": "1d"], "retention-age cannot be set: use spec.log.retentionAge"),
      (["merge-rate": "fast"], "merge-rate is not valid: \"fast\" is not a valid size"),
      (["scrub-rate": ""], "scrub-rate is not valid: the value is empty"),
      (["scrub-rate": ["1Mi"]], "scrub-rate must be a number"),
      (["max-staleness": "1ms"], "max-staleness is not valid: a node cannot keep its staleness"),
      (["heartbeat-interval": "10s"], "heartbeat-interval is not valid: an election timeout"),
      (["token-issuer": "a"], "token-issuer is not valid: --token-audience and --token-jwks are missing"),
      (tokens.merging(["token-jwks": "/keys/jwks.json"]), "token-jwks is not valid: no volume is mounted at /keys/"),
      (["traces-file": "var/lib/proglog/traces"], "traces-file is not valid: no volume is mounted"),
    ] as [(JSONValue, String)])
  func `A setting with which logd would not start is refused by name`(settings: JSONValue, text: String) throws {
    let found = try #require(refusal(["settings": settings]))
    #expect(found.hasPrefix("spec.settings.\(text)"))
  }

  @Test func `Settings are judged together with the rest of the pod`() {
    #expect(refusal(["settings": Self.tokens, "tls": ["mode": "Disabled"]])?.contains("without TLS") == true)
    let mounted: JSONValue = [
      "settings": Self.tokens.merging(["token-jwks": "/keys/jwks.json"]),
      "volumes": [["name": "keys", "configMap": ["name": "keys"]]],
      "volumeMounts": [["name": "keys", "mountPath": "/keys"]],
    ]
    #expect(refusal(mounted) == nil)
    let wrong: JSONValue = ["env": [["name": "PROGLOG_SCRUB_RATE", "value": "x"]]]
    #expect(refusal(wrong) == nil)
    #expect(refusal(wrong.merging(["settings": ["scrub-rate": "1Mi"]])) == nil)
    #expect(refusal(wrong.merging(["settings": ["merge-rate": "1Mi"]]))?.contains("PROGLOG_SCRUB_RATE") == true)
  }

  @Test func `Settings become variables of the pod, which the kubelet does not expand`() {
    let plain = ObjectBuilderTests.builder()
    let builder = ObjectBuilderTests.builder({ $0.settings = ["token-audience": "$(A)$$", "merge-rate": "1Mi"] })
    let added = [
      ObjectBuilder.variable("LOGD_MERGE_RATE", "1Mi"), ObjectBuilder.variable("LOGD_TOKEN_AUDIENCE", "$$(A)$$$$"),
    ]
    #expect(builder.container()["env"]?.array == (plain.container()["env"]?.array ?? []) + added)
    #expect(builder.configMap() == plain.configMap())
  }

  @Test func `A wrong setting restarts no server, and a right one restarts all`() async throws {
    let cluster = InMemoryCluster()
    let subject = OperatorUnderTest(cluster, defaults: Self.defaults)
    func pods(with settings: JSONValue) async throws -> Set<String> {
      cluster.apply(spec: ["replicas": 3, "settings": settings])
      _ = try await subject.settle()
      return Set(cluster.all(.pod).compactMap { $0.metadata["uid"]?.string })
    }
    let first = try await pods(with: [:])
    #expect(try await pods(with: ["merge-rate": "fast"]) == first)
    #expect(cluster.condition("Degraded").reason == "InvalidSpec")
    #expect(cluster.condition("Degraded").message?.contains("spec.settings.merge-rate") == true)
    let restarted = try await pods(with: ["merge-rate": "64MiB"])
    #expect(restarted.count == 3 && restarted.isDisjoint(with: first))
    #expect(cluster.condition("Ready").status == "True")
  }
}
