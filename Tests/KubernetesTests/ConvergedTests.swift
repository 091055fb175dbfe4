import Foundation
import TestSupport
import Testing

/// Tests the operator when there is nothing to do, and when others meddle.
@Suite(.serialized, .enabled(if: Cluster.isAvailable, "\(Cluster.reason)"))
struct ConvergedTests {
  /// Informers relist, Leases are renewed and servers are asked in this time; none of it may become a write.
  private static let quietTime = Duration.seconds(60)

  @Test(
    "for a minute nothing is written about logs that are as they should be, not even by a new operator",
    .enabled(if: Cluster.auditLog != nil, "needs the API server's audit log"))
  func silence() async throws {
    try await Cluster.installOperator()
    try await Cluster.withNamespace("converged") { namespace in
      let logs = try (0..<2).map { try ProgLogResource(namespace: namespace, name: "log-\($0)") }
      try await logs[0].apply()
      try await logs[1].apply(spec: Self.additions(to: logs[1]))
      try await logs[1].converges()
      try await isReached(logs[1])
      var writes = try await writesInAMinute(about: logs, in: namespace)
      // On a busy machine a server may miss a question, and the operator is right to report that. A needless write would come again.
      for _ in 0..<2 where Set(writes.map(\.resource)) == ["proglogs/status", "events"] {
        writes = try await writesInAMinute(about: logs, in: namespace)
      }
      #expect(writes.isEmpty, "\(writes.map { "\($0.verb) \($0.resource) \($0.objectRef?.name ?? "")" })")
    }
  }

  /// Records are produced in that minute, and another operator takes over.
  private func writesInAMinute(about logs: [ProgLogResource], in namespace: String) async throws -> [AuditLog.Request] {
    for log in logs { try await log.converges() }
    try await Cluster.settled(namespace)
    let before = try AuditLog(since: Cluster.start).writes(to: namespace).count
    #expect(before > 0, "the audit log shows what the operator wrote to get here")
    let start = ContinuousClock.now
    try await logs[0].produce(["records", "are", "no", "news"])
    try await OperatorOutage.during {
      try await Cluster.killOperator()
      try await Cluster.operatorReconciles(logs.count)
    }
    try await Cluster.eventually("a minute is over", within: Self.quietTime * 2) {
      start.duration(to: .now) > Self.quietTime ? () : nil
    }
    return Array(try AuditLog(since: Cluster.start).writes(to: namespace).dropFirst(before))
  }

  /// All that people may add, written in ways that Kubernetes stores otherwise.
  private static func additions(to log: ProgLogResource) throws -> [String: Any] {
    let image = try #require(ProcessInfo.processInfo.environment["PROGLOG_LOGD_IMAGE"])
    let isRestricted: [String: Any] = ["allowPrivilegeEscalation": false, "capabilities": ["drop": ["ALL"]]]
    let user = "ada@example.com"
    return [
      "users": [["name": ProgLogResource.user], ["name": user]],
      "commonLabels": ["team": "logs"], "commonAnnotations": ["cost-centre": "7"],
      "serviceAccount": ["annotations": ["example.org/role": "reader"]],
      "env": [["name": "EMPTY", "value": ""]],
      "volumes": [
        ["name": "scratch", "emptyDir": ["sizeLimit": "1024Mi"]],
        ["name": "user", "secret": ["secretName": "\(log.name)-user-\(ProgLogResource.user)", "defaultMode": 0o440]],
      ],
      "volumeMounts": [
        ["name": "scratch", "mountPath": "/a", "readOnly": false],
        ["name": "scratch", "mountPath": "/b", "subPath": ""],
      ],
      "initContainers": [
        [
          "name": "first", "image": image, "command": ["/usr/local/bin/logctl", "version"],
          "resources": ["requests": ["cpu": 0.01], "limits": ["cpu": 1]], "securityContext": isRestricted,
        ]
      ],
      "sidecars": [
        [
          "name": "tail", "image": image, "tty": false, "securityContext": isRestricted,
          "command": [
            "/usr/local/bin/logctl", "consume", "--follow", "--context", log.name, "--addr", "localhost:8400",
            "--timeout", "60",
          ],
          "env": [["name": "LOGCTL_CONFIG", "value": "/etc/user/logctl.yaml"]],
          "volumeMounts": [
            ["name": "user", "mountPath": "/etc/user"], ["name": "data", "mountPath": "/records", "readOnly": true],
          ],
        ]
      ],
    ]
  }

  /// By its name alone, as a user who is called as people are.
  private func isReached(_ log: ProgLogResource) async throws {
    let user = ["--kube", "\(log.namespace)/\(log.name)", "--kube-user", "ada@example.com"]
    let produced = try await run(Products.path("logctl"), ["produce", "hello", "--timeout", "60"] + user)
    #expect(produced.output == "0\n", "\(produced.errors)")
    let output = try await Cluster.eventually("what runs beside the server reads it") { () -> String? in
      let text = try await Cluster.kubectl("logs", "\(log.name)-0", "-c", "tail", "-n", log.namespace)
      return text.isEmpty ? nil : text
    }
    #expect(output.contains("hello"))
    let labelled = try await Cluster.kubectl(
      "get", "pods,pvc,secrets", "-l", "team=logs", "-n", log.namespace, "-o", "name")
    #expect(labelled.split(separator: "\n").count == 6, "\(labelled)")
  }

  @Test("what others change is put back, and what others own is left alone until it is out of the way")
  func meddling() async throws {
    try await Cluster.installOperator()
    try await Cluster.withNamespace("meddling") { namespace in
      let log = try ProgLogResource(namespace: namespace)
      try await Cluster.kubectl("create", "service", "clusterip", "\(log.name)-0", "--tcp=80:80", "-n", namespace)
      let foreign = try await service(log)
      try await log.apply()
      let message = try await log.hasCondition("Degraded", reason: "NotOwned")
      #expect(message.contains("Service \(log.name)-0"), "\(message)")
      #expect(try await service(log) == foreign)
      #expect(try await Cluster.get("statefulset", log.name, in: namespace) == nil)
      try await Cluster.kubectl("delete", "service", "\(log.name)-0", "-n", namespace)
      try await log.converges()

      let pods = try await log.pods()
      try await Cluster.kubectl(
        "patch", "service", log.name, "-n", namespace, "-p",
        #"{"metadata":{"labels":{"example.org/a":"kept"}},"spec":{"selector":{"app.kubernetes.io/instance":"other"}}}"#
      )
      try await Cluster.eventually("the selector is put back") { () -> Void? in
        let selector = try await Cluster.kubectl(
          "get", "service", log.name, "-n", namespace, "-o",
          #"jsonpath={.spec.selector.app\.kubernetes\.io/instance} {.metadata.labels.example\.org/a}"#)
        return selector == "\(log.name) kept" ? () : nil
      }
      try await log.converges()
      #expect(try await log.pods() == pods)
    }
  }

  private func service(_ log: ProgLogResource) async throws -> String {
    try await Cluster.kubectl(
      "get", "service", "\(log.name)-0", "-n", log.namespace, "-o",
      "jsonpath={.metadata.uid} {.metadata.resourceVersion}")
  }
}
