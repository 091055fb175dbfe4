import Foundation
import TestSupport
import Testing

/// No topic is lost by surprise.
@Suite(
  .enabled(if: Cluster.isAvailable, "\(Cluster.reason)"))
struct TopicDeletionTests {
  private func apply(_ name: String, in namespace: String, _ spec: [String: Any]) async throws {
    let object: [String: Any] = [
      "apiVersion": "proglog.io/v1alpha1", "kind": "ProgLogTopic", "metadata": ["name": name, "namespace": namespace],
      "spec": spec.merging(["log": ["name": "log"]]) { $1 },
    ]
    let json = try JSONSerialization.data(withJSONObject: object)
    try await Cluster.kubectl("apply", "-f", "-", input: String(decoding: json, as: UTF8.self))
  }

  /// Waits until what `kubectl get` prints contains a text.
  private func expect(_ text: String, in namespace: String, _ arguments: String...) async throws {
    try await Cluster.eventually("\(arguments.joined(separator: " ")) shows \(text)") { () -> Void? in
      try await Cluster.tryKubectl(["get", "-n", namespace] + arguments).output.contains(text) ? () : nil
    }
  }

  @Test("a deletion is announced and can be called off, a loss is named, and a new log deletes no topic of the old one")
  func deletions() async throws {
    try await Cluster.installOperator()
    try await Cluster.withNamespace("topics") { namespace in
      let ready = "-o=jsonpath={.status.conditions[0].reason}: {.status.conditions[0].message}"
      let events = #"-o=jsonpath={range .items[*]}{.type} {.reason} {.message}{"\n"}{end}"#
      let log = try ProgLogResource(namespace: namespace)
      let spec: [String: Any] = [
        "versionDelay": "0s", "storage": ["retention": ["whenDeleted": "Retain"]],
        "acl": ["rules": [["subject": ProgLogResource.user, "object": "tuned", "actions": ["admin", "produce"]]]],
      ]
      try await log.apply(spec: spec)
      for name in ["cache", "orders"] { try await apply(name, in: namespace, ["whenDeleted": "Delete"]) }
      let config: [String: Any] = [
        "retention.ms": 60_000, "min.cleanable.dirty.ratio": 0.5, "preallocate": true, "max.message.bytes": "1Ki",
        "message.timestamp.type": "LogAppendTime",
      ]
      try await apply("tuned", in: namespace, ["retentionBytes": "1Gi", "config": config])
      try await log.converges()
      for name in ["cache", "orders"] { try await expect("Serving", in: namespace, "plogtopic", name, ready) }
      try await expect(
        "without effect in spec.config: min.cleanable.dirty.ratio, preallocate", in: namespace, "plogtopic", "tuned",
        ready)
      try await expect("proglogtopic.proglog.io/tuned", in: namespace, "proglog-all", "-o=name")
      let warnings = try await Cluster.kubectl(
        "get", "events", "-n", namespace, "--field-selector=involvedObject.kind=ProgLogTopic,type=Warning", events)
      #expect(warnings.isEmpty)

      let flags = try await log.clientFlags()
      /// Also starts a pass, which the operator would otherwise make within a minute.
      func byHand(_ command: String) async throws {
        try await Cluster.eventually("logctl \(command) succeeds") { () -> Void? in
          try await run(Products.path("logctl"), command.split(separator: " ").map(String.init) + flags).status == 0
            ? () : nil
        }
        try await Cluster.kubectl(
          "annotate", "--overwrite", "plogtopic", "tuned", "-n", namespace, "example.org/last=\(command)")
      }
      try await Cluster.eventually("a record above max.message.bytes is refused") { () -> Void? in
        let produce = ["produce", "--topic", "tuned", String(repeating: "x", count: 2000)]
        return try await run(Products.path("logctl"), produce + flags).errors.contains("max.message.bytes") ? () : nil
      }
      try await byHand("topics alter tuned --partitions 2 --retention-age 1s --yes")
      try await expect("set it to 2; the rest of the spec is in force", in: namespace, "plogtopic", "tuned", ready)
      try await Cluster.kubectl(
        "patch", "plogtopic", "tuned", "-n", namespace, "--type=merge", "-p", #"{"spec":{"partitions":2}}"#)
      try await byHand("topics alter tuned --cleanup compact --yes")
      try await expect("does not name: cleanup.policy=compact", in: namespace, "plogtopic", "tuned", ready)
      try await byHand("topics delete tuned --yes")
      try await expect("run 'logctl topics undelete tuned --id ", in: namespace, "plogtopic", "tuned", ready)
      try await byHand("topics undelete tuned")
      try await expect("OutsideSpec: ", in: namespace, "plogtopic", "tuned", ready)
      try await byHand("topics delete tuned --purge --yes")
      let leader = try await Cluster.leaseHolder()
      try await Cluster.kubectl("delete", "plogtopic", "cache", "-n", namespace)
      try await expect("Recreated: ", in: namespace, "plogtopic", "tuned", ready)
      try await expect("Warning TopicLost topic 'tuned'", in: namespace, "events", events)
      try await expect(
        "proglog.io/keep-topics=cache", in: namespace, "plog", log.name,
        "-o=jsonpath={.status.pendingDeletions[0].message}")
      try await expect("Warning TopicDeletionPending topic 'cache'", in: namespace, "events", events)
      if let lines = try await Cluster.log(ofLeader: leader) {
        #expect(lines.contains("and its records will be deleted at"))
      }
      try await Cluster.kubectl(
        "annotate", "--overwrite", "proglog", log.name, "-n", namespace, "proglog.io/keep-topics=cache")
      try await expect("Normal TopicKept topic 'cache'", in: namespace, "events", events)
      #expect(try await log.status()["pendingDeletions"] == nil)

      // On the old volume, the new log has the old one's topics and owners, as it has after a restore.
      try await Cluster.kubectl("delete", "plog", log.name, "-n", namespace)
      try await Cluster.kubectl("delete", "plogtopic", "orders", "-n", namespace)
      try await log.apply(spec: spec)
      try await expect(
        "topic 'orders' will not be deleted, because it came from another log", in: namespace, "events", events)
      try await expect("/", in: namespace, "plog", log.name, "-o=jsonpath={.status.topicOwnersCheckedFor}")
      #expect(try await log.status()["pendingDeletions"] == nil)
    }
  }
}
