import Foundation
import TestSupport
import Testing

/// The charts under the real Helm. hack/check-charts has what needs no cluster.
@Suite(.enabled(if: Cluster.isAvailable, "\(Cluster.reason)"))
struct HelmTests {
  /// A release of the chart `proglog`. YAML would read its name as a boolean.
  private struct Release {
    let name = "y"
    var namespace: String

    func upgrade(_ values: [String], _ flags: String...) async throws {
      let chart = "\(Cluster.root)/charts/proglog"
      try await helm(
        ["upgrade", "--install", name, chart, "--reset-values"] + values.flatMap { ["--set", $0] } + flags)
    }

    @discardableResult
    func helm(_ arguments: [String]) async throws -> String {
      try await HelmTests.helm(arguments + ["-n", namespace])
    }

    func field(_ path: String) async throws -> String {
      try await Cluster.kubectl("get", "plog", name, "-n", namespace, "-o", "jsonpath={\(path)}")
    }
  }

  @discardableResult
  private static func helm(_ arguments: [String]) async throws -> String {
    let result = try await Cluster.helm(arguments)
    guard result.status == 0 else {
      throw Cluster.Failure(description: "helm \(arguments.joined(separator: " ")): \(result.output)\(result.errors)")
    }
    return result.output
  }

  @Test("every map and list that a release had can be taken out again")
  func emptied() async throws {
    let maps = [
      "podAnnotations", "podLabels", "nodeSelector", "commonLabels", "commonAnnotations", "access.annotations",
      "access.labels", "service.annotations", "service.labels", "serviceAccount.annotations",
      "monitoring.podMonitorLabels",
    ]
    let others = [
      "users[0].name=gone", "tls.extraNames[0]=gone", "env[0].name=gone", "imagePullSecrets[0].name=gone",
      "tolerations[0].key=gone", "volumes[0].name=gone", "resources.requests.gone=1", "kafka.usersSecret=gone",
    ]
    try await Cluster.installOperator()
    try await Cluster.withNamespace("emptied") { namespace in
      let release = Release(namespace: namespace)
      try await release.upgrade(["hibernated=true"] + maps.map { "\($0).gone=b" } + others)
      try await release.upgrade(["hibernated=true"])
      #expect(try await !release.field(".spec").contains("gone"))
      try await release.helm(["rollback", release.name, "1"])
      #expect(try await release.field(".spec.podAnnotations.gone") == "b")

      // As Helm applies a revision of a chart that wrote empty maps.
      let object = """
        {"apiVersion": "proglog.io/v1alpha1", "kind": "ProgLog", "metadata": {"name": "y"},
         "spec": {"hibernated": true, "podAnnotations": {}, "nodeSelector": {}, "access": {"labels": {}}}}
        """
      try await Cluster.kubectl(
        "apply", "--server-side", "--field-manager=helm", "-n", namespace, "-f", "-", input: object)
      try await ProgLogResource(namespace: namespace, name: release.name).hasCondition("Ready", reason: "Hibernated")
    }
  }

  /// Once for all tests: no other makes the operator use its right to patch ProgLogs.
  static let scaling = Task {
    try await Cluster.installOperator()
    return try await Cluster.withNamespace("scaled") { namespace in
      let release = Release(namespace: namespace)
      func scale(to replicas: Int) async throws {
        try await Cluster.kubectl("scale", "plog/\(release.name)", "-n", namespace, "--replicas=\(replicas)")
        try await Cluster.eventually("the operator has released the claim of kubectl scale") { () -> Void? in
          try await release.field(".metadata.managedFields[*].subresource").contains("scale") ? nil : ()
        }
      }
      var replicas: [String] = []
      try await release.upgrade(["hibernated=true"])
      try await scale(to: 5)
      try await release.upgrade(["hibernated=true", "logLevel=debug"])
      replicas.append(try await release.field(".spec.replicas"))
      try await release.upgrade(["hibernated=true", "replicas=7"])
      replicas.append(try await release.field(".spec.replicas"))
      try await scale(to: 9)
      try await release.helm(["rollback", release.name, "2"])
      replicas.append(try await release.field(".spec.replicas"))
      return replicas
    }
  }

  @Test("what kubectl scale asked for stays through an upgrade, and yields to another value and to a rollback")
  func scaled() async throws {
    #expect(try await Self.scaling.value == ["5", "7", "5"])
  }

  @Test("--wait returns when the log matches its values, and helm test passes only while it serves")
  func waitAndTest() async throws {
    let image = try #require(ProcessInfo.processInfo.environment["PROGLOG_LOGD_IMAGE"])
    // Helm 3 does not wait for custom resources.
    let waits = try await !Self.helm(["version", "--short"]).hasPrefix("v3")
    try await Cluster.installOperator()
    try await Cluster.withNamespace("wait") { namespace in
      try await Cluster.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
      let release = Release(namespace: namespace)
      let log = try ProgLogResource(namespace: namespace, name: release.name)
      let values = [
        "replicas=1", "access.type=ClusterIP", "resources.requests.cpu=30m", "users[0].name=no", "tests.image=\(image)",
        "networkPolicy.clients[0].podSelector.matchLabels.app=other", "rolloutSettlingTime=1s",
      ]
      for round in ["first", "second"] {
        try await release.upgrade(values + ["podAnnotations.round=\(round)"], "--wait")
        if !waits { try await log.converges() }
        let pod = try await Cluster.kubectl(
          "get", "pod", "y-0", "-n", namespace, "-o",
          "jsonpath={.metadata.annotations.round} {.status.containerStatuses[0].ready}")
        #expect(pod == "\(round) true")
      }
      let output = try await release.helm(["test", release.name, "--logs"])
      #expect(output.contains("y-0") && output.contains("leader"), "\(output)")

      try await log.patch(#"{"spec":{"hibernated":true}}"#)
      try await Cluster.eventually("the server is gone") { try await log.podUID() == nil ? () : nil }
      let failed = try await Cluster.helm(["test", release.name, "-n", namespace, "--logs"])
      #expect(failed.status != 0 && failed.output.contains("logctl: "), "\(failed.output)\(failed.errors)")
    }
  }

  @Test("helm test of the operator has it issue a certificate, and leaves no log behind")
  func operatorTest() async throws {
    try await Cluster.installOperator()
    try await Cluster.operatorTurn.whileMine {
      let namespace = Cluster.operatorNamespace
      let result = try await Cluster.helm(["test", "proglog-operator", "-n", namespace, "--logs"])
      // Other tests wait for this namespace to have no pods.
      try await Cluster.kubectl("delete", "pod", "-l", "app.kubernetes.io/name=proglog-operator-test", "-n", namespace)
      #expect(result.status == 0 && result.output.contains("/user/tls.crt"), "\(result.output)\(result.errors)")
      #expect(try await Cluster.kubectl("get", "plog", "-n", namespace, "-o", "name").isEmpty)
    }
  }

  @Test("the commands that make a log in the operator's notes run as they are printed")
  func notes() async throws {
    try await Cluster.installOperator()
    let notes = try await Self.helm([
      "install", "notes", "\(Cluster.root)/charts/proglog-operator", "--dry-run=client", "--set", "crds.install=false",
    ])
    let commands = notes.split(separator: "\n").drop { !$0.hasPrefix("Create a log") }.drop { !$0.hasPrefix(" ") }
      .prefix { $0.hasPrefix(" ") }
    // The API server judges the log without storing it, so there is nothing to wait for.
    let kubectl = #"kubectl() { if [ "$1" = apply ]; then command kubectl "$@" --dry-run=server; else echo "$1"; fi; }"#
    let result = try await run("/usr/bin/env", ["bash", "-ec", ([kubectl[...]] + commands).joined(separator: "\n")])
    #expect(result.status == 0 && result.output.hasSuffix("(server dry run)\nwait\nget\n"), "\(result)")
  }
}
