import Foundation
import TestSupport
import Testing

/// It restarts the operator with a flag, so it runs alone and on request.
@Suite(.enabled(if: Cluster.isAvailable && ProcessInfo.processInfo.environment["PROGLOG_MIRROR_TEST"] != nil))
struct MirrorResourceTests {
  @Test("a ProgLogMirror copies a topic of a plain log into one with TLS and a closed network policy")
  func copies() async throws {
    try await Cluster.installOperator()
    for file in ["proglogmirrors.proglog.io.yaml", "rbac.yaml"] {
      try await Cluster.kubectl("apply", "-f", "\(Cluster.root)/manifests/unreleased/\(file)")
    }
    let deployment = ["deployment", "proglog-operator", "-n", Cluster.operatorNamespace]
    if try await !Cluster.tryKubectl(["get"] + deployment + ["-o", "json"]).output.contains("--unreleased-version-3") {
      try await Cluster.kubectl(
        "patch", "deployment", "proglog-operator", "-n", Cluster.operatorNamespace, "--type=json", "-p",
        #"[{"op":"add","path":"/spec/template/spec/containers/0/args/-","value":"--unreleased-version-3"}]"#)
    }
    try await Cluster.operatorIsReady()
    try await Cluster.withNamespace("mirror") { home in
      let (source, log) = (try ProgLogResource(namespace: home, name: "old"), try ProgLogResource(namespace: home))
      try await source.apply(spec: [
        "tls": ["mode": "Disabled"], "users": [String](), "versionDelay": "0s",
      ])
      try await log.apply(spec: [
        "replicas": 3, "versionDelay": "0s", "networkPolicy": ["clients": [String]()],
        "env": [["name": "PROGLOG_UNRELEASED_VERSION_3", "value": "true"]],
      ])
      try await source.converges()
      try await log.converges()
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
          spec: {log: {name: log}, source: {bootstrapServers: ["old:9092"]}, topics: "orders$", rate: 1MB}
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
      try await Cluster.kubectl("delete", "plogmirror", "shop", "-n", home)
      try await Cluster.eventually("the copier is gone") { () -> Void? in
        try await Cluster.get("deployment", "shop-mirror", in: home) == nil ? () : nil
      }
    }
  }
}
