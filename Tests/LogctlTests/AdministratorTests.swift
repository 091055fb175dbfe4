import ArgumentParser
import Certificates
import Foundation
import KubernetesClient
import ProgLogClient
import Testing

@testable import Logctl

/// `kubectl proglog logctl`, and logctl in a server's pod.
@Suite struct AdministratorTests {
  private func log(_ mode: String, tls: JSONValue = [:]) -> PublishedLog {
    PublishedLog(
      log: KubernetesObject([
        "metadata": ["name": "log", "namespace": "shop"], "spec": ["tls": tls], "status": ["tlsMode": .string(mode)],
      ]))
  }

  private func secret(_ texts: [String: String]) -> SecretContents {
    SecretContents(KubernetesObject(["data": SecretContents.encoded(texts)]))
  }

  @Test(arguments: [("ca-signing.crt", "ca.key"), ("ca-next.crt", "ca-next.key")])
  func `The log's authority signs an admin certificate`(certificate: String, key: String) throws {
    let authority = try CertificateAuthority(creating: "test", now: Date())
    let text = try authority.certificateText()
    let secrets = ["log-ca": self.secret(["ca.crt": text, certificate: text, key: try authority.privateKeyText()])]
    let tls = try #require(try self.log("Managed").administratorTLS(secrets, now: Date()))
    let leaf = try #require(try PEM.certificates(in: tls.cert?.text ?? "").first)
    #expect(try CertificateIdentity(leaf).role == .admin)
    #expect(tls.ca == .text(text))
  }

  @Test func `Without an authority, the operator's certificate is used, or none`() throws {
    let log = self.log("Secrets", tls: ["adminSecret": "boss"])
    #expect(log.administratorSecrets == ["boss", "log-tls"])
    var secrets = ["boss": self.secret(["ca.crt": "A", "tls.crt": "C", "tls.key": "K"])]
    secrets["log-tls"] = self.secret(["ca.crt": "B"])
    #expect(
      try log.administratorTLS(secrets, now: Date()) == TLSFields(ca: .text("A\nB"), cert: .text("C"), key: .text("K")))
    secrets["log-tls"] = self.secret(["ca.crt": "B", "operator.crt": "D", "operator.key": "L"])
    #expect(try log.administratorTLS(secrets, now: Date())?.cert == .text("D"))
    #expect(try self.log("Disabled", tls: ["mode": "Managed"]).administratorTLS([:], now: Date()) == nil)
    let error = #expect(throws: ContextError.self) { try self.log("Managed").administratorTLS([:], now: Date()) }
    #expect(error?.description.contains("shop/log-ca is missing") == true)
  }

  @Test func `An option that selects a cluster is never passed over`() throws {
    let command = try PluginLogctlCommand.parse(["-n", "shop", "--context", "a", "topics", "list", "--format", "json"])
    #expect(command.options.forKubectl == ["--context=a"] && command.command == ["topics", "list", "--format", "json"])
    for option in ["--context=a", "--kubeconfig=a", "--namespace=a", "--kube=a"] {
      #expect(throws: (any Error).self) { try PluginLogctlCommand.parse(["topics", "delete", "a", option]) }
    }
    _ = try PluginLogctlCommand.parse(["queues", "work", "q", "--", "./send", "--context=a"])
  }

  @Test func `In a server's pod logctl uses the node's certificate, unless it is told otherwise`() throws {
    let variables = [
      "LOGD_ADVERTISE_RPC_ADDR": "log-0.log-headless:8400", "LOGD_SERVER_TLS_CA_FILE": "/ca",
      "LOGD_PEER_TLS_CERT_FILE": "/cert", "LOGD_PEER_TLS_KEY_FILE": "/key",
    ]
    let environment = Environment { variables[$0] }
    func access(addr: String? = nil) throws -> ServerAccess {
      try ServerAccess(
        addr: addr, context: nil, tls: TLSFields(), environment: environment,
        contexts: ContextFile(environment: environment))
    }
    #expect(try access().seeds.map(\.description) == ["log-0.log-headless:8400"])
    #expect(try access().security == TLSFields(ca: .file("/ca"), cert: .file("/cert"), key: .file("/key")).security)
    #expect(try access(addr: "other:1").security == .plaintext)
  }
}
