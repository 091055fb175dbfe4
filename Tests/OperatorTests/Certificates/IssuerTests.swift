import KubernetesClient
import Testing

@testable import Operator

/// `spec.tls.issuerRef`. `CopiedCertificatesTests` cover the Secrets that cert-manager then writes.
@Suite struct IssuerTests {
  private let cluster = InMemoryCluster()
  private let issuer: JSONValue = ["name": "company", "kind": "ClusterIssuer"]

  private func settle(users: JSONValue = [], api: (any KubernetesAPI)? = nil) async throws {
    cluster.apply(spec: ["tls": ["mode": "Secrets", "issuerRef": issuer], "users": users])
    #expect(try await OperatorUnderTest(cluster, api: api).settle())
  }

  @Test("servers, the operator and users get a Certificate with the marks of their profile")
  func certificates() async throws {
    try await settle(users: [["name": "alice"]])
    let server = try #require(cluster[.certificate, "log-server-0"]).spec
    #expect(server["issuerRef"] == issuer && server["commonName"] == "log-0" && server["duration"] == "2160h0m0s")
    #expect(server["uris"] == ["proglog:node"] && server["usages"]?.array?.contains("server auth") == true)
    #expect(server["dnsNames"]?.array?.contains("log-0.log-headless.default.svc") == true)
    #expect(server["ipAddresses"]?.array?.contains("203.0.113.9") == true)
    #expect(cluster[.certificate, "log-admin"]?.spec["uris"] == ["proglog:admin"])
    let user = try #require(cluster[.certificate, "log-user-alice"]).spec
    #expect(user["uris"] == nil && user["usages"] == ["digital signature", "client auth"])
    try await settle()
    #expect(cluster.all(.certificate).map(\.name) == ["log-admin", "log-server-0"])
  }

  @Test("a failed renewal is reported in cert-manager's words, although the Certificate is ready")
  func failedRenewal() async throws {
    try await settle()
    let issuing: JSONValue = ["type": "Issuing", "status": "False", "message": "denied by policy"]
    cluster.edit(.certificate, "log-admin") {
      $0["status"] = ["conditions": [["type": "Ready", "status": "True"], issuing]]
    }
    try await settle()
    let degraded = cluster.condition("Degraded")
    #expect(degraded.reason == "IssuerUnavailable" && degraded.message?.contains("denied by policy") == true)
  }

  @Test(
    "a missing kind or permission has its remedy",
    arguments: [(404, "install cert-manager"), (403, "rbac.certificates")])
  func unavailable(code: Int, remedy: String) async throws {
    let error = KubernetesError.status(APIStatus(code: code, reason: "", message: ""))
    try await settle(api: FaultyAPI(cluster) { $0.contains(" Certificate") ? .failBefore(error) : .pass })
    #expect(cluster.condition("Degraded").message?.contains(remedy) == true)
  }
}
