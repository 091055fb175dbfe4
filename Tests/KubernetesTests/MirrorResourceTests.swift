import Foundation
import TestSupport
import Testing

@Suite(.enabled(if: Cluster.isAvailable, "\(Cluster.reason)"))
struct MirrorResourceTests {
  @Test("a ProgLogMirror copies a topic of a plain log into one with TLS and a closed network policy")
  func copies() async throws {
    try await Self.scenario.value
  }

  /// Runs once. The test of the operator's rights waits for it too: nothing else uses those for mirrors.
  static let scenario = Task { try await MirrorResourceTests().mirrorTopic() }

  /// The source is the only open log of these tests, so this check shares it.
  private func isExposedOnlyWithConsent(_ log: ProgLogResource) async throws {
    func serviceType() async throws -> String {
      try await Cluster.kubectl("get", "service", "\(log.name)-0", "-n", log.namespace, "-o", "jsonpath={.spec.type}")
    }
    let pods = try await log.pods()
    #expect(try await log.hasCondition("Open", reason: "InsideOnly").contains("spec.exposeWithoutTLS"))
    #expect(try await serviceType() == "ClusterIP")
    for (consent, type) in [("true", "LoadBalancer"), ("null", "ClusterIP")] {
      try await log.patch(#"{"spec":{"exposeWithoutTLS":\#(consent)}}"#)
      try await log.converges()
      #expect(try await serviceType() == type)
    }
    #expect(try await log.pods() == pods)
  }

  private func mirrorTopic() async throws {
    try await Cluster.installOperator()
    try await Cluster.withNamespace("mirror") { home in
      let (source, log) = (try ProgLogResource(namespace: home, name: "old"), try ProgLogResource(namespace: home))
      try await source.apply(spec: [
        "tls": ["mode": "Disabled"], "users": [String](), "versionDelay": "0s",
      ])
      try await log.apply(spec: [
        "replicas": 3, "versionDelay": "0s", "networkPolicy": ["clients": [String]()],
      ])
      try await source.converges()
      try await log.converges()
      try await isExposedOnlyWithConsent(source)
      try await Cluster.kubectl(
        "apply", "-n", home, "-f", "-",
        input: """
          apiVersion: proglog.io/v1alpha1
          kind: ProgLogTopic
          metadata: {name: orders}
          spec: {log: {name: old}}
          ---
          apiVersion: proglog.io/v1alpha1
          kind: ProgLogMirror
          metadata: {name: shop}
          spec: {log: {name: log}, source: {bootstrapServers: ["old:9092"]}, topics: "orders$", rate: 1MB, podAnnotations: {a: b}}
          """)
      try await Cluster.eventually("a record is taken") { () -> Void? in
        let produce = ["exec", "old-0", "-n", home, "--", "logctl", "produce", "--topic", "orders", "2 chairs"]
        return try await Cluster.tryKubectl(produce).status == 0 ? () : nil
      }
      try await Cluster.eventually("the mirror has caught up", within: .seconds(180)) { () -> Void? in
        let path = "jsonpath={.status.conditions[0].reason} {.status.topics} {.status.lag}"
        let status = try await Cluster.kubectl("get", "plogmirror", "shop", "-n", home, "-o", path)
        return status == "Copying 1 0" ? () : nil
      }
      try await Cluster.kubectl(
        "apply", "-n", home, "-f", "-",
        input:
          "{apiVersion: proglog.io/v1alpha1, kind: ProgLogTopic, metadata: {name: copy}, spec: {log: {name: log}, topic: orders}}"
      )
      try await Cluster.kubectl(
        "patch", "plogmirror", "shop", "-n", home, "--type=merge", "-p", #"{"spec":{"suspend":true}}"#)
      try await Cluster.eventually("the topic waits for the mirror, which is suspended") { () -> Void? in
        let reasons = try await Cluster.kubectl(
          "get", "plogtopic/copy", "plogmirror/shop", "-n", home, "-o",
          "jsonpath={.items[*].status.conditions[0].reason}")
        return reasons == "AwaitingMirror Suspended" ? () : nil
      }
      try await Cluster.kubectl("delete", "plogmirror", "shop", "-n", home)
      try await Cluster.eventually("the copier is gone") { () -> Void? in
        try await Cluster.get("deployment", "shop-mirror", in: home) == nil ? () : nil
      }
    }
  }
}
