import KubernetesClient
import Testing

@testable import Operator

/// A log with its own authority in namespace `default`, which grants `shop.` to namespace `shop`.
struct UserLab {
  let cluster = InMemoryCluster()
  let subject: OperatorUnderTest

  init(_ spec: JSONValue = [:]) {
    var capabilities = Capabilities()
    capabilities.hasTeams = true
    subject = OperatorUnderTest(cluster, capabilities: capabilities)
    apply(spec)
  }

  func apply(_ spec: JSONValue) {
    let base: JSONValue = ["tls": ["mode": "Managed"], "grants": [["namespace": "shop", "prefix": "shop."]]]
    cluster.apply(spec: base.merging(spec))
  }

  func user(_ name: String, in namespace: String = "shop", _ spec: JSONValue = [:]) {
    let base: JSONValue = ["log": ["name": "log", "namespace": "default"], "rules": [["topics": ["shop.*"]]]]
    cluster.edit(.progLogUser, name, in: namespace) { $0["spec"] = base.merging(spec) }
  }

  func settle(sourceLocation: SourceLocation = #_sourceLocation) async throws {
    #expect(try await subject.settle(), sourceLocation: sourceLocation)
  }

  func ready(_ name: String, in namespace: String = "shop") -> (reason: String?, message: String) {
    let condition = cluster[.progLogUser, name, in: namespace]?.condition("Ready")
    return (condition?["reason"]?.string, condition?["message"]?.string ?? "")
  }

  func secret(_ name: String, in namespace: String = "shop") -> SecretContents {
    SecretContents(cluster[.secret, name, in: namespace])
  }

  /// Sets one key of a Secret, as a person would; nil removes it.
  func write(_ name: String, in namespace: String = "shop", _ key: String, _ text: String?) {
    cluster.edit(.secret, name, in: namespace) { content in
      var data = content["data"] ?? [:]
      data[key] = text.flatMap { SecretContents.encoded([key: $0])[key] }
      content["data"] = data
    }
  }

  func hasWarning(_ reason: String) -> Bool {
    cluster.all(.event).contains { $0.content["reason"]?.string == reason && $0.content["type"]?.string == "Warning" }
  }
}
