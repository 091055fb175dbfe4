import FoundationEssentials
import KubernetesClient
import Synchronization
import Testing

@testable import Operator

@Suite struct RegistryTests {
  private static let url = "https://log.default.svc:8081"

  @Test(
    "only the field opens the port: on the pods, on the clients' Service and in the NetworkPolicy",
    arguments: [false, true])
  func port(isOn: Bool) {
    let builder = ObjectBuilderTests.builder({ $0.hasSchemaRegistry = isOn })
    func entry(_ holder: JSONValue, _ field: String = "port") -> JSONValue? {
      holder["ports"]?.array?.first { $0[field]?.integer == 8081 }
    }
    let name = isOn ? "registry" : nil
    #expect(entry(builder.container(), "containerPort")?["name"]?.string == name)
    #expect(entry(builder.clientService().object.spec)?["targetPort"]?.string == name)
    let variable = ObjectBuilder.variable("PROGLOG_REGISTRY_PORT", "8081")
    #expect(builder.container()["env"]?.array?.contains(variable) == isOn)
    let rules = builder.networkPolicy()?.object.spec["ingress"]?.array ?? []
    #expect(rules.map { entry($0)?.object != nil } == [isOn, isOn, false])
    #expect(builder.podService(0) == ObjectBuilderTests.builder().podService(0))
    #expect(builder.configMap() == ObjectBuilderTests.builder().configMap(), "older servers refuse unknown settings")
  }

  private static let rivals: [JSONValue] = [
    ["sidecars": [["name": "karapace", "ports": [["containerPort": 8081]]]]],
    ["env": [["name": "PROGLOG_REGISTRY_PORT", "value": "9000"]]],
  ]

  @Test("the port and its variable are reserved only with the field", arguments: rivals)
  func reserved(spec: JSONValue) throws {
    _ = try ProgLogSpec(of: ProgLogSpecTests.resource(spec))
    let error = #expect(throws: InvalidSpec.self) {
      try ProgLogSpec(of: ProgLogSpecTests.resource(spec.merging(["schemaRegistry": true])))
    }
    #expect(error?.field == "spec.schemaRegistry")
  }

  @Test(
    "a Secret gains and loses the settings for its user's login, and nothing else changes", arguments: [false, true])
  func secret(hasPassword: Bool) async throws {
    let plain: JSONValue = ["kafka": ["userPasswords": true]]
    let lab = UserLab(plain)
    lab.user("till", ["authentication": hasPassword ? "Password" : "Certificate"])
    func data() -> [String: JSONValue] { lab.cluster[.secret, "till", in: "shop"]?.content["data"]?.object ?? [:] }
    try await lab.settle()
    let before = data()
    lab.apply(plain.merging(["schemaRegistry": true]))
    try await lab.settle()
    #expect(data().filter { !Names.registryKeys.contains($0.key) } == before)

    let secret = lab.secret("till")
    func inline(_ key: String) -> String { (secret[key] ?? "").replacing("\n", with: "\\n") }
    var python = ["url": Self.url, "ssl.ca.location": "ca.crt"]
    var java = [
      "schema.registry.url=\(Self.url)", "schema.registry.ssl.truststore.type=PEM",
      "schema.registry.ssl.truststore.certificates=\(inline("ca.crt"))",
    ]
    if hasPassword {
      let login = "shop/till:\(inline("password"))"
      python["basic.auth.user.info"] = login
      java += ["basic.auth.credentials.source=USER_INFO", "basic.auth.user.info=\(login)"]
    } else {
      python["ssl.certificate.location"] = "tls.crt"
      python["ssl.key.location"] = "tls.key"
      java += [
        "schema.registry.ssl.keystore.type=PEM", "schema.registry.ssl.keystore.certificate.chain=\(inline("tls.crt"))",
        "schema.registry.ssl.keystore.key=\(inline("tls.key"))",
      ]
    }
    #expect(secret["registry-url"] == Self.url)
    #expect(secret["registry.properties"] == java.joined(separator: "\n") + "\n")
    let json = Data((secret["registry.json"] ?? "").utf8)
    #expect(try JSONDecoder().decode([String: String].self, from: json) == python)

    lab.apply(plain)
    try await lab.settle()
    #expect(data() == before)
  }

  @Test("the registry counts as absent until the pods have its port")
  func restart() async throws {
    let lab = UserLab()
    try await lab.settle()
    lab.apply(["schemaRegistry": true])
    #expect(try await lab.subject.assessment.valid?.situation.registryAbsence?.contains("restart") == true)
    try await lab.settle()
    #expect(try await lab.subject.assessment.valid?.situation.registryAbsence == nil)
  }
}
