import KubernetesClient
import Logd
import ProgLogClient
import Synchronization
import Testing

@testable import Operator

/// Logs without TLS: their addresses outside Kubernetes, and their passwords.
@Suite struct ExposureTests {
  let cluster = InMemoryCluster()

  private static let open: JSONValue = ["tls": ["mode": "Disabled"]]
  private static let inside: JSONValue = ["access": ["type": "ClusterIP"]]
  static let listener: JSONValue = ["name": "a", "port": 9095, "tls": false, "oneAddress": "kafka:9095"]

  private static func withListener(_ type: JSONValue, _ configuration: JSONValue) -> JSONValue {
    inside.merging(["kafka": ["listeners": [listener.merging(["type": type, "configuration": configuration])]]])
  }

  /// Each way to ask for an outside address.
  static let ways: [JSONValue] = [
    [:], ["access": ["type": "NodePort", "overrides": [["pod": "log-0", "rpcNodePort": 30_000]]]],
    inside.merging(["service": ["type": "LoadBalancer"], "schemaRegistry": true]),
    inside.merging(["service": ["type": "NodePort"], "kafka": ["external": ["bootstrapNodePort": 30_000]]]),
    inside.merging(["kafka": ["external": ["brokerHost": "{pod}.example.com"]]]),
    inside.merging(["access": ["overrides": [["pod": "log-0", "advertisedHost": "log.example.com"]]]]),
    withListener("nodeport", ["bootstrap": ["nodePort": 30_000]]),
    withListener("loadbalancer", ["loadBalancerSourceRanges": ["10.0.0.0/8"]]),
  ]

  private func settle(_ spec: JSONValue, consent: JSONValue? = .none) async throws {
    var spec = Self.open.merging(spec)
    spec["exposeWithoutTLS"] = consent
    cluster.apply(spec: spec)
    cluster.serverState.withLock { $0.settings[ListenerReports.key(of: "a")] = "tls=false,login=none" }
    let defaults = OperatorDefaults(image: "logd:test", settingsCheck: faultOfLogdSettings)
    #expect(try await OperatorUnderTest(cluster, defaults: defaults).settle())
  }

  /// Leaves a log as an operator that asked for no consent left it.
  private func settleAsBefore(_ spec: JSONValue) async throws {
    try await settle(spec, consent: true)
    cluster.edit(.progLog, "log") { $0["status"]?["conditions"] = [] }
  }

  /// The Services that can be reached from outside, and the files that advertise an outside address.
  private var outside: [String] {
    let services = cluster.all(.service).filter { service in
      service.spec["type"]?.string ?? "ClusterIP" != "ClusterIP" || service.spec["loadBalancerSourceRanges"] != .none
    }
    let files = [Names.addressesFile, Names.kafkaAddressesFile].filter { file in
      cluster[.configMap, "log-config"]?.content[path: "data", file]?.string?.contains("members: {}") == false
    }
    return services.map(\.name).sorted() + files
  }

  private var pods: [String] { cluster.all(.pod).map(\.uid).sorted() }

  @Test(arguments: ways)
  func `An open log has outside addresses only while its spec consents`(way: JSONValue) async throws {
    try await settle(way)
    let before = pods
    #expect(outside == [] && cluster.condition("Ready").status == "True")
    #expect(cluster.condition("Open").message?.contains("because spec.exposeWithoutTLS is not true") == true)
    try await settle(way, consent: true)
    #expect(outside != [] && cluster.condition("Open").reason == "Exposed")
    try await settle(way)
    #expect(outside == [] && pods == before)
  }

  @Test(arguments: ways, [true, false])
  func `One that has them keeps them, and is degraded until its owner decides`(way: JSONValue, keeps: Bool) async throws
  {
    try await settleAsBefore(way)
    let (addresses, services, before) = (outside, cluster.all(.service), pods)
    try await settle(way)
    #expect(outside == addresses && cluster.all(.service) == services && cluster.condition("Ready").status == "True")
    #expect(cluster.condition("Degraded").message?.contains("false to remove them, or to true to keep them") == true)
    try await settle(way, consent: .bool(keeps))
    #expect(outside == (keeps ? addresses : []) && pods == before)
    #expect(cluster.condition("Degraded").reason != "ExposedWithoutConsent")
  }

  @Test func `Until then, a new or deleted Service gets no outside address`() async throws {
    try await settleAsBefore(["replicas": 3])
    cluster.remove(.service, "log-0")
    try await settle(["replicas": 5, "service": ["type": "LoadBalancer"]])
    #expect(outside.filter { $0.hasPrefix("log") } == ["log-1", "log-2"] && cluster.voters.count == 5)
    #expect(cluster.condition("Ready").status == "True" && cluster.condition("Degraded").status == "True")
  }

  @Test func `An invalid spec does not turn a withdrawn consent into a reason to keep addresses`() async throws {
    try await settle([:], consent: true)
    try await settle(["replicas": 2])
    try await settle([:])
    #expect(outside == [])
  }

  @Test func `A log that gives up TLS starts only once its load balancers are gone`() async throws {
    try await settle(["tls": ["mode": "Managed"]])
    #expect(
      cluster.condition("Degraded").message == "nothing needs attention" && cluster.condition("Open").status == nil)
    try await settle([:])
    #expect(outside.contains("log-0"), "the servers still have TLS")
    try await settle(["tls": ["mode": "Managed"], "hibernated": true])
    cluster.apply(spec: Self.open)
    let refusal = KubernetesError.status(APIStatus(code: 403, reason: "Forbidden", message: "denied by a policy"))
    let api = FaultyAPI(cluster) { $0 == "apply Service log-0" ? .failBefore(refusal) : .pass }
    let hindered = OperatorUnderTest(cluster, api: api)
    for _ in 0..<3 {
      hindered.sync()
      _ = try? await hindered.reconcile()
      cluster.runControllers()
    }
    #expect(pods == [])
    try await settle([:])
    #expect(outside == [] && cluster.condition("Ready").status == "True")
  }

  @Test func `A spec that asks for TLS exposes nothing while the servers have none`() async throws {
    try await settle([:])
    let external: JSONValue = ["bootstrapHost": "kafka", "brokerHost": "{pod}", "ingressClassName": "nginx"]
    try await settle(["tls": ["mode": "Managed"], "kafka": ["external": external]])
    #expect(outside == [] && cluster.all(RouteKind.ingress.types[0]) == [])
  }

  @Test func `A load balancer's wildcard address is not advertised`() async throws {
    try await settle([:], consent: true)
    cluster.edit(.service, "log-0") { $0["status"] = ["loadBalancer": ["ingress": [["ip": "0.0.0.0"]]]] }
    try await settle([:], consent: true)
    #expect(outside == ["log-0"])
  }

  static let passwords: [JSONValue] = [
    ["kafka": ["usersSecret": "users"]], ["env": [["name": "PROGLOG_KAFKA_USERS_FILE", "value": "/users.yaml"]]],
    ["env": [["name": "PROGLOG_KAFKA_LISTENER", "value": "name=a,port=9095,tls=false,login=password"]]],
  ]

  @Test(arguments: passwords, ["Disabled", "Managed"])
  func `Servers without TLS are given no passwords, and keep running`(passwords: JSONValue, mode: String) async throws {
    try await settle([:])
    let before = pods
    try await settle(passwords.merging(["tls": ["mode": .string(mode)]]))
    #expect(pods == before && cluster.condition("Degraded").message?.contains("spec.hibernated to true") == true)
  }

  @Test func `The edit that the status asks for turns TLS on`() async throws {
    try await settle([:])
    let spec = Self.passwords[0].merging(["tls": ["mode": "Managed"], "settings": ["merge-rate": "1Mi"]])
    try await settle(spec.merging(["hibernated": true]))
    try await settle(spec)
    #expect(cluster[.progLog, "log"]?.status["tlsMode"] == "Managed" && cluster.condition("Ready").status == "True")
  }
}
