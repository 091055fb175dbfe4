import LogFormat
import TestSupport
import Testing

/// From an earlier release of the servers to this one, as `make test-upgrade` runs it.
@Suite(
  .serialized, .enabled(if: Cluster.isAvailable, "\(Cluster.reason)"),
  .enabled(if: Cluster.earlierImage != nil, "needs PROGLOG_EARLIER_LOGD_IMAGE"),
  .enabled(if: GoProgram.isBuildable, "\(GoProgram.requirement)"))
struct ImageUpgradeTests {
  @Test("servers roll from an earlier release to this one, back and again, and no record or call is lost")
  func roll() async throws {
    let earlier = try #require(Cluster.earlierImage)
    try await Cluster.installOperator()
    try await Cluster.withNamespace("upgrade") { namespace in
      let log = try ProgLogResource(namespace: namespace)
      let rules: [[String: Any]] = ["*", "jobs", "packers", "packers.dead"].map {
        ["subject": ProgLogResource.user, "object": $0, "actions": ["produce", "consume", "admin"]]
      }
      try await log.apply(
        spec: ["replicas": 3, "image": earlier, "imagePullPolicy": "IfNotPresent", "acl": ["rules": rules]])
      try await log.converges()
      var load = try LoadedLog(log)
      try await load.goes(through: "to this release", restarting: .all) {
        try await log.patch(#"{"spec":{"image":null}}"#)
      }
      try await load.goes(through: "back to the earlier release", restarting: .all) {
        try await log.patch(#"{"spec":{"image":"\#(earlier)"}}"#)
      }
      try await load.goes(through: "to this release again", restarting: .all) {
        try await log.patch(#"{"spec":{"image":null}}"#)
      }
      try await load.goes(through: "to the newest version", restarting: .none) {
        try await log.patch(#"{"spec":{"versionDelay":"1s"}}"#)
        try await Cluster.kubectl(
          "wait", "proglog", "--all", "--namespace", namespace,
          "--for=jsonpath={.status.clusterVersion.present}=\(ClusterVersion.newest)",
          "--timeout=110s")
      }
      let flags = try await log.clientFlags() + ["--timeout", "60"]
      for command in ["topics create jobs", "produce --topic jobs chair", "queues create packers --topic jobs"] {
        let result = try await run(Products.path("logctl"), command.split(separator: " ").map(String.init) + flags)
        #expect(result.status == 0, "\(command): \(result.errors)")
      }
      let worked = try await run(
        Products.path("logctl"), ["queues", "work", "packers", "--limit", "1"] + flags + ["--", "cat"])
      #expect(worked.output == "chair", "\(worked.errors)")
    }
  }
}
