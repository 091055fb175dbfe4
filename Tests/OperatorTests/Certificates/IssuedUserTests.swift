import Certificates
import FoundationEssentials
import KubernetesClient
import Testing
import X509

@testable import Operator

@Suite struct IssuedUserTests {
  private func expectOnlyNewAuthority(_ lab: IssuerLab, parties count: Int = 4) throws {
    let trusted = try lab.parties().values.map { $0.trusted.map(\.subject) }
    #expect(trusted == Array(repeating: [lab.authority.certificate.subject], count: count))
    #expect(lab.cluster.condition("Ready").reason == "Serving")
  }

  @Test(
    "a renewed CA locks nobody out, whoever is renewed first",
    arguments: [
      ["log-0", "proglog-operator", "alice", "shop/till"], ["alice", "proglog-operator", "shop/till", "log-0"],
    ])
  func renewedAuthority(order: [String]) async throws {
    var lab = try IssuerLab()
    try await lab.settle()
    lab.authority = try CertificateAuthority(creating: "second", now: lab.now)
    for name in order {
      try lab.issue(lab.certificate(of: name))
      try await lab.settle()
    }
    try expectOnlyNewAuthority(lab)
  }

  @Test("another issuer locks nobody out, also from servers that are added meanwhile")
  func otherIssuer() async throws {
    var lab = try IssuerLab()
    try await lab.settle()
    lab.authority = try CertificateAuthority(creating: "second", now: lab.now)
    lab.apply(issuer: "other", ["replicas": 3, "readers": 1])
    try await lab.settle()
    try expectOnlyNewAuthority(lab, parties: 7)
  }

  @Test("Ready waits for the Secrets of spec.users but not for a team's, and each has the files of the own CA")
  func secrets() async throws {
    var lab = try IssuerLab()
    let own = UserLab(["users": [["name": "alice"]], "kafka": ["userPasswords": true]])
    lab.apply(["kafka": ["userPasswords": true]])
    for log in [own, lab.log] { log.user("till", ["authentication": "Password"]) }
    lab.unapproved = ["log-user-alice", "log-issued-\(lab.cluster[.progLogUser, "till", in: "shop"]?.uid ?? "")"]
    try await lab.settle()
    #expect(lab.cluster.condition("Ready").status == "False")
    lab.unapproved.remove("log-user-alice")
    try await lab.settle()
    #expect(lab.cluster.condition("Ready").reason == "Serving" && lab.log.ready("till").reason != "Serving")
    lab.unapproved = []
    try await lab.settle()
    try await own.settle()
    #expect(lab.log.ready("till").reason == "Serving")
    for (name, namespace) in [("log-user-alice", "default"), ("till", "shop")] {
      let keys = [own, lab.log].map { $0.cluster[.secret, name, in: namespace]?.content["data"]?.object?.keys.sorted() }
      #expect(keys[0] == keys[1] && keys[1]?.contains("logctl.yaml") == true)
    }
  }

  @Test("a removed user's certificate stays refused when the name returns")
  func removal() async throws {
    var lab = try IssuerLab()
    func accepted(_ parties: [String: Reading]) throws -> [Bool] {
      try ["alice", "till"].map { name in
        let line = try #require(lab.validity.split(separator: "\n").first { $0.contains("\(name)\":") })
        let from = OperatorClock.seconds(of: String(line.split(separator: " ")[1])) ?? 0
        return try #require(parties[name]).leaf.notValidBefore >= Date(seconds: from)
      }
    }
    try await lab.settle()
    let former = try lab.parties()
    #expect(try accepted(former) == [true, true])
    lab.apply(users: [])
    lab.cluster.remove(.progLogUser, "till", in: "shop")
    try await lab.settle()
    #expect(try accepted(former) == [false, false])
    #expect(!lab.cluster.all(.secret).contains { $0.name.contains("issued") || $0.name.contains("alice") })
    lab.apply()
    lab.log.user("till")
    try await lab.settle()
    #expect(try accepted(former) + accepted(lab.parties()) == [false, false, true, true])
  }

  @Test("a Secret that cert-manager wrote for 0.4.0 is taken over, and a team's own is left alone")
  func upgrade() async throws {
    var lab = try IssuerLab()
    let spec: JSONValue = [
      "secretName": "log-user-alice", "commonName": "alice",
      "secretTemplate": ["labels": .object(Names.labels("log", .certificates))],
    ]
    try lab.issue(KubernetesObject(["metadata": ["name": "log-user-alice"], "spec": spec]))
    lab.cluster.remove(.certificate, "log-user-alice")
    lab.log.write("till", "tls.crt", "the team's")
    let uid = lab.cluster[.secret, "log-user-alice"]?.uid
    try await lab.settle()
    #expect(lab.cluster[.secret, "log-user-alice"]?.uid == uid)
    #expect(lab.log.secret("log-user-alice", in: "default").has("logctl.yaml"))
    #expect(lab.log.secret("till")["tls.crt"] == "the team's" && lab.log.ready("till").reason == "Serving")
    #expect(lab.validity.contains("\"shop/till\": all") && !lab.validity.contains("*/*"))
  }

  @Test("a team's own certificate stays valid when its ProgLogUser is created again")
  func ownCertificate() async throws {
    var lab = try IssuerLab()
    lab.log.write("till", "tls.crt", try lab.authority.certificateText())
    try await lab.settle()
    lab.cluster.remove(.progLogUser, "till", in: "shop")
    try await lab.settle()
    lab.log.user("till")
    try await lab.settle()
    #expect(lab.validity.contains("\"shop/till\": \(DateText.text(lab.authority.certificate.notValidBefore))"))
  }

  @Test("a renewal that nobody begins, or a CA that nobody renews, degrades the log in time", arguments: [true, false])
  func neglect(ofAuthority: Bool) async throws {
    var lab = try IssuerLab()
    try await lab.settle()
    let certificate = try lab.certificate(of: "log-0")
    if ofAuthority {
      let ending = try CertificateAuthority(
        creating: "first", lifetime: .seconds(100 * 86_400), now: lab.now - 95 * 86_400)
      let secret = certificate.spec["secretName"]?.string ?? ""
      let chain = try #require(lab.log.secret(secret, in: "default")["tls.crt"])
      lab.log.write(secret, in: "default", "tls.crt", try chain + ending.certificateText())
    } else {
      lab.cluster.edit(.certificate, certificate.name) {
        $0["status"]?["renewalTime"] = .string(DateText.text(lab.now - 600))
      }
    }
    try await lab.log.settle()
    let degraded = lab.cluster.condition("Degraded")
    #expect(degraded.reason == "IssuerUnavailable")
    #expect(degraded.message?.contains(ofAuthority ? "renew it" : "check that cert-manager runs") == true)
  }

  @Test("servers that wait for their certificates hold up no change of the others")
  func waitingServers() async throws {
    var lab = try IssuerLab()
    try await lab.settle()
    lab.unapproved = ["log-server-1", "log-server-2"]
    lab.apply(["replicas": 3, "image": "logd:2"])
    try await lab.settle()
    let spec = try #require(lab.cluster[.statefulSet, "log"]).spec
    #expect(spec["replicas"] == 1)
    #expect(try await lab.log.subject.plan.contains { $0.stopsPod && $0.because == "spec.image changed" })
  }

  @Test("an unrelated Secret of a user's name is not taken for its certificate")
  func unrelatedSecret() async throws {
    var lab = try IssuerLab()
    lab.log.write("till", "database-password", "secret")
    try await lab.settle()
    #expect(lab.log.ready("till").reason == "NotOwned" && lab.log.secret("till")["database-password"] == "secret")
  }

  @Test("a certificate that would outlive its CA is renewed before the CA expires")
  func shortAuthority() async throws {
    var lab = try IssuerLab()
    try await lab.settle()
    let certificate = try lab.certificate(of: "alice")
    #expect(certificate.spec["renewBefore"] == .none)
    let start = try #require(lab.parties()["alice"]).leaf.notValidBefore
    let short = try CertificateAuthority(creating: "short", lifetime: .seconds(30 * 86_400), now: start)
    lab.log.write(certificate.spec["secretName"]?.string ?? "", in: "default", "ca.crt", try short.certificateText())
    try await lab.log.settle()
    // This is 20 days after the start of 90 days and five minutes.
    #expect(try lab.certificate(of: "alice").spec["renewBefore"] == "1680h5m0s")
  }
}
