import Foundation
import LogFormat
import TestSupport
import Testing

/// From an earlier release of the charts, the operator and the servers to this one and back, as `make test-upgrade` runs it.
@Suite(
  .enabled(if: Cluster.isAvailable, "\(Cluster.reason)"),
  .enabled(if: Cluster.earlierCharts != nil, "needs PROGLOG_EARLIER_CHARTS"))
struct OperatorUpgradeTests {
  private static let environment = ProcessInfo.processInfo.environment
  private static let release = ["proglog-operator", "--namespace", Cluster.operatorNamespace]

  @Test func `Helm upgrades the operator and a team's log under Kafka load, rolls them back, and raises the version`()
    async throws
  {
    let (earlier, current) = (try #require(Cluster.earlierCharts), "\(Cluster.root)/charts")
    try await Cluster.release(
      ["upgrade", "--install", "--create-namespace"] + Self.release + ["\(earlier)/proglog-operator"]
        + Cluster.imageValues(prefix: "PROGLOG_EARLIER"))
    try await Cluster.withNamespace("upgrade") { home in
      try await Cluster.withExtraNamespace("shop") { shop in
        let log = try ProgLogResource(namespace: home)
        let values = ["versionDelay=0s", "grants[0].namespace=\(shop)", "grants[0].prefix=shop."]
        try await Cluster.release(
          ["install", log.name, "\(earlier)/proglog", "-n", home] + values.flatMap { ["--set", $0] })
        try await createTeam(in: shop, of: log)
        try await serves(log, shop, with: "PROGLOG_EARLIER_LOGD_IMAGE")
        // Fetched once: a running program keeps the certificate that it was started with.
        let credentials = try UserCredentials(namespace: shop, secret: "till")
        let load = try await startLoad(on: log, credentials.flags())
        try await progresses(load)

        func upgrade(versionDelay: String) async throws {
          try await Cluster.release(
            [
              "upgrade", "--reuse-values", log.name, "\(current)/proglog", "-n", home, "--set",
              "versionDelay=\(versionDelay)",
            ])
          try await Cluster.release(
            ["upgrade", "--reuse-values"] + Self.release + ["\(current)/proglog-operator"] + Cluster.imageValues())
          try await serves(log, shop, with: "PROGLOG_LOGD_IMAGE")
          try await progresses(load)
        }
        try await upgrade(versionDelay: "24h")

        try await Cluster.release(["rollback"] + Self.release)
        try await serves(log, shop, with: "PROGLOG_EARLIER_LOGD_IMAGE")
        // Only now: its `versionDelay` would have had the new servers raised at once.
        try await Cluster.release(["rollback", log.name, "-n", home])
        try await progresses(load)

        try await upgrade(versionDelay: "0s")
        try await Cluster.kubectl(
          "wait", "proglog", log.name, "-n", home,
          "--for=jsonpath={.status.clusterVersion.present}=\(ClusterVersion.newest)", "--timeout=110s"
        )
        try await progresses(load)

        load.send(SIGTERM)
        let status = try await load.ended()
        #expect(status == 0, "\(load.errors.suffix(4000))")
        print(load.output.lastWholeLine ?? "")
        withExtendedLifetime(credentials) {}
      }
    }
  }

  private func createTeam(in namespace: String, of log: ProgLogResource) async throws {
    let reference = "log: {name: \(log.name), namespace: \(log.namespace)}"
    let objects = """
      apiVersion: proglog.io/v1alpha1
      kind: ProgLogTopic
      metadata: {name: orders}
      spec: {\(reference), topic: shop.orders, partitions: 3, whenDeleted: Delete}
      ---
      apiVersion: proglog.io/v1alpha1
      kind: ProgLogUser
      metadata: {name: till}
      spec: {\(reference), rules: [{topics: ["shop.*"]}]}
      """
    try await Cluster.kubectl("apply", "-n", namespace, "-f", "-", input: objects)
  }

  /// Waits until all servers run the image that the variable names, and the team's resources are served.
  private func serves(_ log: ProgLogResource, _ team: String, with variable: String) async throws {
    let image = try #require(Self.environment[variable])
    try await Cluster.eventually("three servers run \(image)", within: .seconds(400)) { () -> Void? in
      let images = try await Cluster.kubectl(
        "get", "pods", "-n", log.namespace, "-o", "jsonpath={.items[*].spec.containers[0].image}")
      return images == [image, image, image].joined(separator: " ") ? () : nil
    }
    try await log.converges()
    try await Cluster.eventually("the topic and the user are served") { () -> Void? in
      let reasons = try await Cluster.kubectl(
        "get", "plogtopic,ploguser", "-n", team, "-o",
        #"jsonpath={.items[*].status.conditions[?(@.type=="Ready")].reason}"#)
      return reasons == "Serving Serving" ? () : nil
    }
  }

  private func startLoad(on log: ProgLogResource, _ files: [String]) async throws -> ChildProcess {
    let brokers = try #require(try await (log.status()["kafka"] as? [String: String])?["externalBootstrapServers"])
    let settings = [
      "bootstrap.servers=\(brokers)", "security.protocol=ssl", "ssl.ca.location=\(files[1])",
      "ssl.certificate.location=\(files[3])", "ssl.key.location=\(files[5])",
    ]
    try await Cluster.eventually("the servers have the user's rules") { () -> Void? in
      let listed = try await run("/usr/bin/env", ["kcat", "-L"] + settings.flatMap { ["-X", $0] })
      return listed.output.contains("shop.orders") ? () : nil
    }
    return try ChildProcess(
      "\(Cluster.root)/.venv/bin/python3",
      ["-B", "\(Cluster.root)/Tests/ClusterTests/Python/kafka_steady.py", "shop.orders", "shop.readers"] + settings)
  }

  private func progresses(_ load: ChildProcess) async throws {
    func read() -> Int { load.output.lastWholeLine.flatMap { Int($0) } ?? 0 }
    let before = read()
    try await Cluster.eventually("more records are read") { () -> Void? in
      guard load.isRunning else { throw NeverHappened(description: "the load ended: \(load.errors.suffix(4000))") }
      return read() >= before + 20 ? () : nil
    }
  }
}
