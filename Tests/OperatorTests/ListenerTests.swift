import KubernetesClient
import Logd
import ProgLogClient
import Synchronization
import Testing

@testable import Operator

@Suite struct ListenerTests {
  // MARK: For CustomResourceDefinitionTests

  /// The entry in which each field is tried.
  static let entry: JSONValue = ["name": "a", "port": 9095, "tls": true, "oneAddress": "kafka:1"]

  /// Returns what an entry needs beside a field.
  static func beside(_ field: String) -> JSONValue {
    if field.contains("brokerCertChainAndKey") {
      return ["configuration": ["brokerCertChainAndKey": ["secretName": "a"]]]
    }
    return field.hasPrefix("configuration") ? ["type": "loadbalancer"] : [:]
  }

  /// A value of every field that is allowed and is not its default.
  static let otherValues: [String: JSONValue] = Dictionary(
    uniqueKeysWithValues: [("kafka.listeners", .array([entry]))] + ofEntry.map { ("kafka.listeners[].\($0)", $1) })

  private static let ofEntry: [String: JSONValue] = [
    "name": "b", "port": 9096, "type": "nodeport", "tls": false, "authentication.type": "tls", "oneAddress": "kafka:2",
    "networkPolicyPeers": [], "configuration.loadBalancerSourceRanges": ["10.0.0.0/8"],
    "configuration.bootstrap.nodePort": 31_020, "configuration.bootstrap.annotations": ["a": "b"],
    "configuration.brokerCertChainAndKey.secretName": "b", "configuration.brokerCertChainAndKey.certificate": "a.pem",
    "configuration.brokerCertChainAndKey.key": "b.pem", "configuration.class": "example.com/internal",
    "configuration.externalTrafficPolicy": "Local",
  ]

  // MARK: The listeners of these tests

  private static let plain: JSONValue = ["name": "plain", "port": 9095, "tls": false]
  private static let secure: JSONValue = [
    "name": "secure", "port": 9096, "tls": true, "authentication": ["type": "scram-sha-512"],
  ]
  private static let outside: JSONValue = [
    "name": "outside", "port": 9097, "tls": true, "type": "loadbalancer", "oneAddress": "kafka.example.com:9097",
    "authentication": ["type": "tls"],
  ]

  private static func spec(_ listeners: [JSONValue], _ more: JSONValue = [:]) -> JSONValue {
    more.merging(["kafka": ["listeners": .array(listeners)]])
  }

  private func builder(_ spec: JSONValue) throws -> ObjectBuilder {
    let decoded = try ProgLogSpec(of: ProgLogSpecTests.resource(spec))
    return ObjectBuilderTests.builder({ $0 = decoded }, inputs: { $0.tlsMode = decoded.tls.mode })
  }

  private static func rule(for port: Int64, in policy: KubernetesObject?) -> JSONValue? {
    policy?.spec["ingress"]?.array?.first { $0["ports"]?.array?.contains { $0["port"]?.integer == port } == true }
  }

  @Test func `logd takes the listeners as the pods are given them, in any order of the spec`() throws {
    let own = Self.outside.merging(["configuration": ["brokerCertChainAndKey": ["secretName": "public"]]])
    let listeners = [Self.secure, own, Self.plain]
    let builder = try builder(Self.spec(listeners, ["settings": ["merge-rate": "1Mi"]]))
    var checked = ObjectBuilder(
      identity: builder.identity, spec: builder.spec,
      defaults: OperatorDefaults(image: "logd:test", settingsCheck: faultOfLogdSettings))
    checked.inputs = builder.inputs
    try checked.checkSettings()
    let variable = builder.container()["env"]?.array?.first { $0["name"] == "PROGLOG_KAFKA_LISTENER" }
    let entries = (variable?["value"]?.string ?? "").split(separator: ";").map { String($0) }
    #expect(
      entries == [
        "name=outside,port=9097,tls=true,login=certificate,one-address=kafka.example.com:9097,"
          + "cert-file=/etc/proglog-listener-outside/tls.crt,key-file=/etc/proglog-listener-outside/tls.key",
        "name=plain,port=9095,tls=false,login=none", "name=secure,port=9096,tls=true,login=password",
      ])
    #expect(builder.listenerMounts.map { $0["mountPath"] } == ["/etc/proglog-listener-outside"])
    #expect(
      try self.builder(Self.spec(listeners)).podTemplate()
        == self.builder(Self.spec(listeners.reversed())).podTemplate())
  }

  @Test func `An outside listener can keep its clients' addresses and choose a class, without a restart`() throws {
    let configuration: JSONValue = ["externalTrafficPolicy": "Local", "class": "example.com/internal"]
    let configured = try builder(Self.spec([Self.outside.merging(["configuration": configuration])]))
    let service = try #require(configured.listenerServices.first).object
    #expect(service.spec["externalTrafficPolicy"] == "Local")
    #expect(service.spec["loadBalancerClass"] == "example.com/internal")
    #expect(try configured.podTemplate() == builder(Self.spec([Self.outside])).podTemplate())
  }

  @Test func `The Service of a removed listener is not explained by the number of servers`() async throws {
    let cluster = InMemoryCluster()
    let subject = OperatorUnderTest(cluster)
    cluster.apply(spec: Self.spec([Self.plain]))
    _ = try await subject.settle()
    cluster.apply(spec: [:])
    let steps = try await subject.plan
    #expect(steps.first { $0.object.name == "log-kafka-plain" }?.because == "the spec does not ask for it")
  }

  @Test func `An internal listener stays off the log's load balancers, and each has its own peers and names`() throws {
    let peers: JSONValue = [["podSelector": ["matchLabels": ["app": "till"]]]]
    let more: JSONValue = ["service": ["type": "LoadBalancer"]]
    let listeners = [
      Self.plain.merging(["networkPolicyPeers": []]), Self.secure.merging(["networkPolicyPeers": peers]), Self.outside,
    ]
    let builder = try builder(Self.spec(listeners, more))
    let without = try self.builder(more)
    #expect(builder.clientService() == without.clientService() && builder.podService(0) == without.podService(0))
    #expect(builder.configMap() == without.configMap())
    let types = builder.listenerServices.map { "\($0.object.name) \($0.object.spec["type"]?.string ?? "")" }
    #expect(types == ["log-kafka-outside LoadBalancer", "log-kafka-plain ClusterIP", "log-kafka-secure ClusterIP"])
    let policy = builder.networkPolicy()?.object
    #expect(Self.rule(for: 9095, in: policy)?.object == nil)
    #expect(Self.rule(for: 9096, in: policy)?["from"] == peers)
    #expect(Self.rule(for: 9097, in: policy)?.object?.keys.sorted() == ["ports"])
    let added = Set(builder.certificateNames(0)).subtracting(without.certificateNames(0))
    #expect(added.isSuperset(of: ["kafka.example.com", "log-kafka-secure.default.svc"]))
    #expect(!added.contains("log-kafka-plain"))
  }

  @Test(
    arguments: [
      (spec([plain, plain]), "[1].name is plain, which is already listed"),
      (spec([plain, secure.merging(["port": 9095])]), "[1].port is 9095"),
      (spec([plain.merging(["port": 9092])]), "[0].port is 9092"),
      (spec([plain], ["sidecars": [["name": "a", "ports": [["containerPort": 9095]]]]]), "[0].port is 9095"),
      (spec([plain.merging(["name": "external"])]), "[0].name must be"),
      (spec([["name": "a", "port": 9095]]), "[0].tls is missing"),
      (spec([outside.merging(["tls": false])]), "[0].authentication.type is tls"),
      (spec([plain.merging(["type": "nodeport"])]), "[0].oneAddress is missing"),
      (spec([plain.merging(["configuration": ["class": "a"]])]), "[0].configuration.class needs the type"),
      (
        spec([plain.merging(["configuration": ["externalTrafficPolicy": "Local"]])]),
        "[0].configuration.externalTrafficPolicy needs the type"
      ),
      (spec([plain.merging(["oneAddress": "0.0.0.0:1"])]), "[0].oneAddress must be"),
      (spec([plain.merging(["authentication": ["type": "oauth"]])]), "[0].authentication.type is oauth"),
      (spec([secure], ["tls": ["mode": "Disabled"]]), "[0].tls is true"),
      (spec([secure.merging(["tls": false])], ["tls": ["mode": "Disabled"]]), "[0].authentication asks for passwords"),
      (spec([plain], ["env": [["name": "PROGLOG_KAFKA_LISTENER"]]]), " sets PROGLOG_KAFKA_LISTENER"),
    ] as [(JSONValue, String)])
  func `A listener that cannot work is refused by its field`(spec: JSONValue, text: String) {
    let error = #expect(throws: InvalidSpec.self) { try ProgLogSpec(of: ProgLogSpecTests.resource(spec)) }
    #expect(error?.description.hasPrefix("spec.kafka.listeners\(text)") == true)
  }

  @Test func `One edit can hibernate a log, turn TLS on and add a listener with it`() async throws {
    let cluster = InMemoryCluster()
    let subject = OperatorUnderTest(
      cluster, defaults: OperatorDefaults(image: "logd:test", settingsCheck: faultOfLogdSettings))
    cluster.apply(spec: [:])
    try await subject.settle()
    let others: JSONValue = ["hibernated": true, "tls": ["mode": "Managed"], "settings": ["merge-rate": "1Mi"]]
    cluster.apply(spec: Self.spec([Self.secure], others))
    try await subject.settle()
    #expect(cluster[.progLog, "log"]?.status["tlsMode"] == "Managed")
  }

  private func report(_ names: [String], in cluster: InMemoryCluster) {
    cluster.serverState.withLock { state in
      for name in names { state.settings[ListenerReports.key(of: name)] = "tls=true,login=password" }
    }
  }

  private func statuses(in cluster: InMemoryCluster) -> [JSONValue] {
    cluster[.progLog, "log"]?.status[path: "kafka", "listeners"]?.array ?? []
  }

  @Test func `A listener opens once every pod has it, and closes while pods have other security`() async throws {
    let cluster = InMemoryCluster()
    let subject = OperatorUnderTest(cluster)
    let base: JSONValue = ["replicas": 3, "tls": ["mode": "Managed"], "kafka": ["usersSecret": "users"]]
    cluster.edit(.secret, "users") { $0["data"] = SecretContents.encoded(["users.yaml": "users: {}"]) }
    cluster.apply(spec: base)
    #expect(try await subject.settle())
    report(["plain"], in: cluster)
    for listener in [Self.plain, Self.plain.merging(["authentication": ["type": "scram-sha-512"]])] {
      let before = Set(cluster.all(.pod).map(\.uid))
      cluster.apply(spec: Self.spec([listener], base))
      subject.sync()
      try await subject.reconcile("log")
      #expect(statuses(in: cluster).map { $0["bootstrapServers"]?.string } == [nil])
      #expect(Self.rule(for: 9095, in: cluster[.networkPolicy, "log"])?.object == nil)
      #expect(try await subject.settle())
      #expect(before.isDisjoint(with: cluster.all(.pod).map(\.uid)))
      #expect(statuses(in: cluster).map { $0["bootstrapServers"]?.string } == ["log-kafka-plain.default.svc:9095"])
      #expect(Self.rule(for: 9095, in: cluster[.networkPolicy, "log"])?.object != nil)
      #expect(cluster.condition("Degraded").status == "False")
    }
    #expect(statuses(in: cluster).first?["warning"] == "passwords cross the Kafka listener plain in the clear")
    cluster.apply(spec: base)
    #expect(try await subject.settle())
    #expect(statuses(in: cluster).isEmpty && cluster[.service, "log-kafka-plain"] == nil)
  }

  @Test func `A certificate that is missing is named`() async throws {
    let lab = UserLab(
      Self.spec([Self.outside.merging(["configuration": ["brokerCertChainAndKey": ["secretName": "public"]]])]))
    report(["outside"], in: lab.cluster)
    try await lab.settle()
    #expect(lab.cluster.condition("Degraded").message?.contains("Secret public: the listener outside names it") == true)
    #expect(lab.cluster.condition("Ready").status == "False")
  }

  @Test func `A Secret gains and loses the configurations of the listeners at which its user can log in`() async throws
  {
    let base: JSONValue = ["kafka": ["userPasswords": true]]
    let lab = UserLab(base)
    lab.user("till", ["authentication": "Password"])
    lab.user("door")
    report(["plain", "secure", "outside"], in: lab.cluster)
    try await lab.settle()
    let before = lab.cluster[.secret, "till", in: "shop"]?.content["data"]
    lab.apply(Self.spec([Self.plain, Self.secure.merging(["tls": false]), Self.outside], base))
    try await lab.settle()
    let till = lab.secret("till")
    #expect(till["listener.plain.kafka-addrs"] == "log-kafka-plain.default.svc:9095")
    #expect(till["listener.plain.kcat.conf"] == nil && lab.secret("door")["listener.secure.kcat.conf"] == nil)
    let secure = try #require(till["listener.secure.kafka.properties"])
    #expect(
      secure.hasPrefix("bootstrap.servers=log-kafka-secure.default.svc:9096\nsecurity.protocol=SASL_PLAINTEXT\nsasl."))
    let outside = try #require(till["listener.outside.kcat.conf"])
    #expect(
      outside.hasPrefix("bootstrap.servers=kafka.example.com:9097\nsecurity.protocol=SSL\n")
        && !outside.contains("sasl"))
    lab.apply(base)
    try await lab.settle()
    #expect(lab.cluster[.secret, "till", in: "shop"]?.content["data"] == before)
  }
}
