import Certificates
import FoundationEssentials
import KubernetesClient
import ProgLogClient
import Synchronization
import Testing

@testable import Operator

/// Servers whose reports a test changes.
struct EditedReports: MemberClient {
  let servers: InMemoryServers
  let edit: @Sendable (inout NodeReport) -> Void
  var refusesTransfers = false

  func report(of member: MemberEndpoint) async -> MemberAnswer {
    let answer = servers.answer(of: member.pod)
    guard var report = answer.report else { return answer }
    edit(&report)
    return .report(report)
  }

  func carryOut(_ change: Step.MembershipChange, at member: MemberEndpoint) async throws(MemberError) {
    if refusesTransfers, case .transferLeadership = change {
      servers.cluster.serverState.withLock { $0.changes.append("failed transfer") }
      throw MemberError(description: "timeout", mayPass: true)
    }
    try await servers.carryOut(change, at: member)
  }

  func topicSizes(at member: MemberEndpoint) async throws(MemberError) -> [String: UInt64] {
    try await servers.topicSizes(at: member)
  }

  func deletedTopics(at member: MemberEndpoint) async throws(MemberError) -> [DeletedTopic] {
    try await servers.deletedTopics(at: member)
  }

  func topics(at member: MemberEndpoint) async throws(MemberError) -> [TopicDescription] {
    try await servers.topics(at: member)
  }

  func carryOut(_ change: TopicPlan.Change, at leader: MemberEndpoint) async throws(MemberError) {
    try await servers.carryOut(change, at: leader)
  }
}

/// `spec.kafka.external`.
@Suite struct ExternalAccessTests {
  let cluster = InMemoryCluster()

  private static let hosts: JSONValue = ["bootstrapHost": "kafka.example.com", "brokerHost": "{pod}.example.com"]
  private static let gateway = hosts.merging(["gateway": ["name": "edge", "namespace": "infra"]])
  private static let ingress = hosts.merging(["ingressClassName": "nginx"])
  private static let tlsRoute = RouteKind.tlsRoute.types[0]
  private static let ingressType = RouteKind.ingress.types[0]

  private static func spec(_ external: JSONValue, _ more: JSONValue = [:]) -> JSONValue {
    let spec: JSONValue = [
      "access": ["type": "ClusterIP"], "tls": ["mode": "Managed"], "kafka": ["external": external],
    ]
    return spec.merging(more)
  }

  private func settle(
    _ external: JSONValue, _ more: JSONValue = [:], by subject: OperatorUnderTest? = nil
  ) async throws {
    cluster.apply(spec: Self.spec(external, more))
    #expect(try await (subject ?? OperatorUnderTest(cluster)).settle())
  }

  private var bootstrap: String? {
    cluster[.progLog, "log"]?.status[path: "kafka", "externalBootstrapServers"]?.string
  }

  private func file(_ name: String) -> String {
    cluster[.configMap, "log-config"]?.content["data"]?[name]?.string ?? ""
  }

  private func externalPort(of service: String) -> JSONValue? {
    cluster[.service, service]?.spec["ports"]?.array?.first { $0["name"] == "kafka-external" }
  }

  private func names(of pod: String) throws -> [String] {
    let contents = SecretContents(cluster[.secret, "log-tls"])
    let pair = try KeyPair(contents, certificate: Names.serverCertificate(pod), key: Names.serverKey(pod))
    return try pair.identity().names.map(\.description)
  }

  private func isDegraded(_ reason: String, _ words: String) -> Bool {
    let degraded = cluster.condition("Degraded")
    return degraded.reason == reason && degraded.message?.contains(words) == true
      && cluster.condition("Ready").status == "False"
  }

  // MARK: Addresses

  @Test func `An advertised host takes effect with ClusterIP, and a pod without one is reported`() async throws {
    let access: JSONValue = ["overrides": [["pod": "log-0", "advertisedHost": "a.example.com"]]]
    try await settle([:], ["access": access])
    #expect(file("addresses.yaml").contains(#"log-0: "a.example.com:8400""#))
    #expect(file("kafka-addresses.yaml").contains(#"log-0: "a.example.com:9094""#))
    #expect(try names(of: "log-0").contains("DNS:a.example.com"))
    #expect(bootstrap == "a.example.com:9094" && cluster.condition("Ready").reason == "Serving")
    try await settle([:], ["access": access, "replicas": 3])
    #expect(isDegraded("AddressInvalid", "no address of log-1, log-2"))
  }

  @Test func `One bootstrap address is in the status, the Secrets and every certificate, without a restart`()
    async throws
  {
    let more: JSONValue = ["replicas": 3, "users": [["name": "ann"]]]
    try await settle([:], more)
    #expect(bootstrap == nil && externalPort(of: "log") == nil)
    let pods = cluster.all(.pod).map(\.uid)
    try await settle(
      ["bootstrapHost": "kafka.example.com", "brokerHost": "b{ordinal}.example.com", "firstBrokerPort": 9000], more)
    #expect(bootstrap == "kafka.example.com:9094" && externalPort(of: "log") != nil)
    #expect(SecretContents(cluster[.secret, "log-user-ann"])["kafka-external-addrs"] == bootstrap)
    for ordinal in 0..<3 {
      #expect(file("kafka-addresses.yaml").contains("log-\(ordinal): \"b\(ordinal).example.com:900\(ordinal)\""))
      let outside = try names(of: "log-\(ordinal)").filter { $0.hasSuffix("example.com") }
      #expect(Set(outside) == ["DNS:kafka.example.com", "DNS:b\(ordinal).example.com"])
    }
    #expect(file("addresses.yaml").contains("members: {}") && cluster.all(.pod).map(\.uid) == pods)
    try await settle(["brokerHost": "example.com"], more)
    #expect(isDegraded("AddressInvalid", "log-0, log-1, log-2 are all advertised"))
  }

  @Test func `The load balancer in front of all servers is the bootstrap address`() async throws {
    try await settle([:], ["access": ["type": "NodePort"], "service": ["type": "LoadBalancer"]])
    #expect(bootstrap == "203.0.113.9:9094")
    #expect(try names(of: "log-0").contains("IP:203.0.113.9"))
  }

  @Test func `Node ports are chosen by Kubernetes or fixed, and advertised`() async throws {
    var more: JSONValue = ["replicas": 3, "access": ["type": "NodePort"], "service": ["type": "NodePort"]]
    try await settle(["bootstrapHost": "2001:db8::1"], more)
    let chosen = try #require(externalPort(of: "log")?["nodePort"]?.integer)
    #expect(bootstrap == "[2001:db8::1]:\(chosen)")
    more["access"]?["overrides"] = [["pod": "log-2", "kafkaNodePort": 30_500]]
    try await settle(["bootstrapHost": "nodes", "bootstrapNodePort": 30_010, "firstBrokerNodePort": 30_011], more)
    let ports = ["log", "log-0", "log-1", "log-2"].map { externalPort(of: $0)?["nodePort"]?.integer }
    #expect(ports == [30_010, 30_011, 30_012, 30_500] && bootstrap == "nodes:30010")
    #expect(file("kafka-addresses.yaml").contains(#"log-1: "192.0.2.1:30012""#))
  }

  @Test func `With one address every pod is advertised at the bootstrap address`() async throws {
    let external: JSONValue = ["oneAddress": true, "bootstrapHost": "kafka.example.com", "bootstrapPort": 443]
    try await settle(external, ["replicas": 3])
    for pod in ["log-0", "log-1", "log-2"] {
      #expect(file("kafka-addresses.yaml").contains("\(pod): \"kafka.example.com:443\""))
      #expect(try names(of: pod).contains("DNS:kafka.example.com"))
    }
    #expect(bootstrap == "kafka.example.com:443" && externalPort(of: "log") != nil)
    #expect(cluster.condition("Degraded").status == "False")
  }

  static let invalid: [(JSONValue, String)] = [
    (spec(["oneAddress": true]), "bootstrapHost is missing"),
    (spec(hosts.merging(["oneAddress": true])), "brokerHost has no effect with oneAddress"),
    (spec(["brokerHost": "{nodeId}.example.com"]), "brokerHost must be an IP address, or a host name"),
    (spec(["brokerHost": "0.0.0.0"]), "brokerHost must be"), (spec(["bootstrapHost": "::"]), "bootstrapHost must be"),
    (spec([:], ["access": ["overrides": [["pod": "log-0", "advertisedHost": "0::0"]]]]), "advertisedHost must be"),
    (spec(["brokerHost": "{ordinal}"]), "brokerHost must be"),
    (spec(["brokerPort": 1, "firstBrokerPort": 2]), "cannot be combined with brokerPort"),
    (spec(["bootstrapPort": 1]), "bootstrapHost is missing"),
    (spec(gateway.merging(ingress)), "cannot be combined with gateway"),
    (spec(["ingressClassName": "a", "bootstrapHost": "a"]), "brokerHost is missing"),
    (spec(["ingressClassName": "a", "brokerHost": "{pod}"]), "bootstrapHost is missing"),
    (spec(ingress.merging(["brokerHost": "same.example.com"])), "a separate host name"),
    (spec(ingress.merging(["bootstrapHost": "10.0.0.1"])), "a separate host name"),
    (spec(gateway, ["tls": ["mode": "Disabled"]]), "gateway needs TLS"),
    (spec(["certificateSecret": "a"], ["tls": ["mode": "Disabled"]]), "certificateSecret needs TLS"),
    (spec(["networkPolicyPeers": []], ["networkPolicy": ["enabled": false]]), "has no effect"),
    (spec(["bootstrapNodePort": 30_000]), "needs spec.service.type NodePort"),
    (spec(["firstBrokerNodePort": 30_000]), "needs spec.access.type NodePort"),
    (
      spec(
        ["firstBrokerNodePort": 30_000],
        ["access": ["type": "NodePort", "overrides": [["pod": "log-0", "rpcNodePort": 30_002]]]]),
      "port 30002, which is already used"
    ),
  ]

  @Test(arguments: invalid)
  func `Settings that cannot work are refused`(spec: JSONValue, message: String) {
    let error = #expect(throws: InvalidSpec.self) { try ProgLogSpec(of: ProgLogSpecTests.resource(spec)) }
    #expect(error?.description.contains(message) == true, "\(String(describing: error))")
  }

  @Test func `The external port admits its own peers`() {
    func admitted(_ peers: JSONValue?) -> [JSONValue?] {
      let policy = ObjectBuilderTests.builder({ $0.externalKafka.networkPolicyPeers = peers }).networkPolicy()
      let rules = policy?.object.spec["ingress"]?.array?.dropFirst() ?? []
      return rules.filter { $0["ports"]?.array?.contains { $0["port"] == 9094 } == true }.map { $0["from"] }
    }
    let proxies: JSONValue = [["podSelector": ["matchLabels": ["app": "envoy"]]]]
    #expect(admitted(.none) == [.none] && admitted(proxies) == [proxies] && admitted([]).isEmpty)
  }

  // MARK: Routes

  private func answerRoutes(_ conditions: JSONValue, from gateway: JSONValue = "edge") async throws {
    for route in cluster.all(Self.tlsRoute) {
      cluster.edit(Self.tlsRoute, route.name) {
        $0["status"] = ["parents": [["parentRef": ["name": gateway], "conditions": conditions]]]
      }
    }
    #expect(try await OperatorUnderTest(cluster).settle())
  }

  @Test func `A Gateway gets a route for each host, and its answer shows in the status`() async throws {
    try await settle(Self.gateway)
    #expect(bootstrap == "kafka.example.com:443" && file("kafka-addresses.yaml").contains("log-0.example.com:443"))
    let expected: JSONValue = [
      "parentRefs": [["name": "edge", "namespace": "infra"]], "hostnames": ["log-0.example.com"],
      "rules": [["backendRefs": [["name": "log-0", "port": 9094]]]],
    ]
    #expect(cluster[Self.tlsRoute, "log-kafka-0"]?.spec == expected)
    #expect(
      cluster[Self.tlsRoute, "log-kafka-bootstrap"]?.spec["rules"] == [
        ["backendRefs": [["name": "log", "port": 9094]]]
      ])
    #expect(cluster.condition("Ready").reason == "RoutePending")
    #expect(try await OperatorUnderTest(cluster).reconcileAfterSync() == .seconds(5))
    let accepted: JSONValue = ["type": "Accepted", "status": "True", "observedGeneration": 1]
    try await answerRoutes([accepted], from: "another")
    #expect(cluster.condition("Ready").reason == "RoutePending")
    try await answerRoutes([["type": "Accepted", "status": "False", "reason": "NotAllowedByListeners"]])
    #expect(isDegraded("RouteNotAccepted", "NotAllowedByListeners"))
    try await answerRoutes([accepted, ["type": "ResolvedRefs", "status": "False", "reason": "BackendNotFound"]])
    #expect(isDegraded("RouteNotAccepted", "BackendNotFound"))
    try await answerRoutes([accepted])
    #expect(cluster.condition("Ready").reason == "Serving")
    cluster.forgetWrites()
    try await OperatorUnderTest(cluster).settle()
    #expect(cluster.writes.isEmpty)
    try await settle(Self.gateway.merging(["gateway": ["sectionName": "tls"]]))
    #expect(cluster.condition("Ready").reason == "RoutePending")
  }

  @Test func `Routes follow the number of servers, and go when the spec drops them`() async throws {
    try await settle(Self.gateway, ["replicas": 3])
    #expect(cluster.all(Self.tlsRoute).count == 4)
    try await settle(Self.ingress)
    #expect(cluster.all(Self.tlsRoute).isEmpty)
    #expect(cluster.all(Self.ingressType).map(\.name) == ["log-kafka-0", "log-kafka-bootstrap"])
    #expect(cluster.condition("Ready").reason == "RoutePending")
    for ingress in cluster.all(Self.ingressType) {
      #expect(ingress.annotations["nginx.ingress.kubernetes.io/ssl-passthrough"] == "true")
      cluster.edit(Self.ingressType, ingress.name) {
        $0["status"] = ["loadBalancer": ["ingress": [["ip": "10.0.0.1"]]]]
      }
    }
    try await settle(Self.ingress)
    #expect(cluster.condition("Ready").reason == "Serving")
    try await settle([:], by: subject(failing: "Ingress", with: 403))
    #expect(cluster.all(Self.ingressType).count == 2 && cluster.condition("Ready").reason == "Serving")
    try await settle([:])
    #expect(cluster.all(Self.ingressType).isEmpty && cluster[.progLog, "log"]?.status["routeKinds"] == .none)
  }

  private func subject(
    failing requests: String, with code: Int, capabilities: Capabilities = Capabilities()
  ) -> OperatorUnderTest {
    let api = FaultyAPI(cluster) {
      $0.contains(requests) ? .failBefore(.status(APIStatus(code: code, reason: "", message: "no"))) : .pass
    }
    return OperatorUnderTest(cluster, api: api, capabilities: capabilities)
  }

  @Test(arguments: [(404, "which this cluster does not have"), (403, "set rbac.tlsRoutes to true")])
  func `Without the kind or the permission the log runs, and says so`(code: Int, words: String) async throws {
    try await settle(Self.gateway, by: subject(failing: "TLSRoute", with: code))
    #expect(isDegraded("RouteUnsupported", words) && cluster.all(Self.tlsRoute).isEmpty)
  }

  @Test func `An older Gateway API gets its version of the kind`() async throws {
    try await settle(Self.gateway, by: subject(failing: "TLSRoute in gateway.networking.k8s.io/v1 ", with: 404))
    #expect(cluster.all(RouteKind.tlsRoute.types[1]).count == 2)
  }

  @Test func `A log needs no permission for kinds that it does not use`() async throws {
    var capabilities = Capabilities()
    capabilities.hasPodMonitors = true
    try await settle([:], by: subject(failing: "PodMonitor", with: 403, capabilities: capabilities))
    #expect(cluster.condition("Ready").reason == "Serving")
  }

  // MARK: The certificate

  private func writeCertificate(for hosts: [String], lifetime: Duration = Lifetime.leaf) throws {
    let now = Date(seconds: cluster.time.withLock { $0 })
    let request = try CertificateRequest(
      profile: .server, name: "kafka", names: hosts.map { try AlternativeName(dns: $0) }, lifetime: lifetime)
    let issued = try CertificateAuthority(creating: "public", now: now).issue(request, now: now)
    let data = SecretContents.encoded(["tls.crt": try issued.certificateText(), "tls.key": try issued.privateKeyText()])
    cluster.edit(.secret, "public") { $0["data"] = data }
  }

  @Test func `The status follows the public certificate until every server has loaded it`() async throws {
    func report(_ state: String) async throws {
      let members = EditedReports(servers: InMemoryServers(cluster)) {
        $0.settings[Planner.externalCertificateSetting] = state
      }
      try await settle(
        Self.hosts.merging(["certificateSecret": "public"]), by: OperatorUnderTest(cluster, members: members))
    }
    func expiry() async throws -> Int64? {
      try await OperatorUnderTest(cluster).assessment.valid?.situation.externalCertificateExpiry
    }
    try await report("missing")
    #expect(isDegraded("ExternalCertificateInvalid", "it does not exist"))
    #expect(try await expiry() == 0)
    let pod = try #require(cluster[.pod, "log-0"])
    let volume = pod.spec["volumes"]?.array?.first { $0[path: "secret", "secretName"] == "public" }
    #expect(volume?[path: "secret", "optional"] == true)
    let container = try #require(pod.spec["containers"]?.array?.first)
    let mount = container["volumeMounts"]?.array?.first { $0["name"] == volume?["name"] }
    let variable = container["env"]?.array?.first { $0["name"] == "PROGLOG_KAFKA_EXTERNAL_TLS_KEY_FILE" }
    let directory = try #require(mount?["mountPath"]?.string)
    #expect(variable?["value"]?.string == "\(directory)/tls.key")

    try writeCertificate(for: ["kafka.example.com"])
    try await report("loaded")
    #expect(isDegraded("ExternalCertificateInvalid", "lack log-0.example.com"))
    try writeCertificate(for: ["*.example.com"], lifetime: .seconds(60))
    try await report("loaded")
    #expect(isDegraded("ExternalCertificateInvalid", "it expired at"))
    try writeCertificate(for: ["*.example.com"])
    try await report("missing")
    #expect(cluster.condition("Ready").status == "False")
    #expect(cluster.condition("Progressing").reason == "ExternalCertificatePending")
    try await report("loaded")
    #expect(cluster.condition("Ready").reason == "Serving" && cluster[.pod, "log-0"]?.uid == pod.uid)
    let end = try #require(try await expiry())
    #expect(end > OperatorUnderTest.time)
  }

  // MARK: Listeners

  private func settle(listener: JSONValue, certificate: String = "loaded") async throws {
    cluster.serverState.withLock {
      $0.settings[ListenerReports.key(of: "out")] = "tls=true,login=none"
      $0.settings["kafka-out-certificate"] = certificate
    }
    let entry = listener.merging(["name": "out", "port": 9095, "tls": true])
    cluster.apply(spec: ["tls": ["mode": "Managed"], "kafka": ["listeners": [entry]]])
    try await OperatorUnderTest(cluster).settle()
  }

  @Test func `A listener's own certificate is checked as its clients would`() async throws {
    let listener: JSONValue = [
      "oneAddress": "kafka.example.com:9095", "configuration": ["brokerCertChainAndKey": ["secretName": "public"]],
    ]
    try writeCertificate(for: ["other.example.com"])
    try await settle(listener: listener)
    #expect(cluster.condition("Ready").status == "False")
    #expect(cluster.condition("Degraded").message?.hasSuffix("lack kafka.example.com") == true)
    try writeCertificate(for: ["kafka.example.com"], lifetime: .seconds(20 * 86_400))
    try await settle(listener: listener, certificate: "missing")
    #expect(cluster.condition("Ready").reason == "ExternalCertificatePending")
    try await settle(listener: listener)
    #expect(cluster.condition("Ready").reason == "Serving")
    cluster.time.withLock { $0 += 19 * 86_400 }
    try await settle(listener: listener)
    #expect(
      cluster.condition("Ready").status == "True" && cluster.condition("Degraded").reason == "CertificateExpiring")
    let expiry = try await OperatorUnderTest(cluster).assessment.valid?.situation.externalCertificateExpiry
    #expect(try #require(expiry) < cluster.time.withLock { $0 } + 86_400)
  }

  @Test(
    arguments: [
      (["type": "nodeport", "oneAddress": "a.test:30001"], nil),
      (
        ["type": "nodeport", "oneAddress": "proxy.test:443", "configuration": ["bootstrap": ["nodePort": 30_002]]], nil
      ),
      (
        ["type": "nodeport", "oneAddress": "a.test:30001", "configuration": ["bootstrap": ["nodePort": 30_002]]],
        "node port is 30002"
      ),
      (
        ["type": "nodeport", "oneAddress": "192.0.2.1:9095", "configuration": ["bootstrap": ["nodePort": 30_002]]],
        "node port is 30002"
      ),
      (["type": "loadbalancer", "oneAddress": "203.0.113.9:9095"], nil),
      (["type": "loadbalancer", "oneAddress": "203.0.113.9:443"], "has the port 9095"),
    ] as [(JSONValue, String?)])
  func `A log is not ready while a listener publishes a port that its Service lacks`(
    listener: JSONValue, words: String?
  )
    async throws
  {
    try await settle(listener: listener)
    #expect(cluster.condition("Ready").reason == (words == nil ? "Serving" : "AddressInvalid"))
    #expect(words.map { cluster.condition("Degraded").message?.contains($0) } != .some(false))
  }
}

extension OperatorUnderTest {
  @discardableResult
  func reconcileAfterSync() async throws(KubernetesError) -> Duration? {
    sync()
    return try await reconcile()
  }
}
