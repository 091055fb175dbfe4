import Foundation
import TestSupport
import Testing

/// A log that lives on in object storage, which runs on this machine.
@Suite(
  .enabled(if: Cluster.isAvailable, "\(Cluster.reason)"))
struct RestoreTests {
  @discardableResult
  private func logctl(_ command: String, on log: ProgLogResource, input: String = "") async throws -> String {
    let arguments = try await command.split(separator: " ").map(String.init) + log.clientFlags() + ["--timeout", "60"]
    let result = try await run(Products.path("logctl"), arguments, input: Data(input.utf8))
    guard result.status == 0 else { throw Cluster.Failure(description: "logctl \(command): \(result.errors)") }
    return result.output
  }

  /// This machine's address in the network of the nodes.
  private func host() async throws -> String {
    let node = try await Cluster.kubectl(
      "get", "nodes", "-o", #"jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}"#)
    let route = try await run("/usr/bin/env", ["ip", "route", "get", String(node.prefix { $0 != " " })]).output
    return String(try #require(route.split(separator: " ").drop { $0 != "src" }.dropFirst().first))
  }

  @Test("all volumes are lost, and a new log has every record up to a chosen second")
  func restore() async throws {
    try await Cluster.installOperator()
    let s3 = try await S3Server(host: host(), isFaulty: true)
    let bucket = ["url": "s3://backups/logs", "endpoint": s3.endpoint, "credentialsSecret": "keys"]
    try await Cluster.withNamespace("restore") { namespace in
      let keys = S3Server.keys.map { "--from-literal=\($0)=\($1)" }
      try await Cluster.kubectl("create", "secret", "generic", "keys", "-n", namespace, keys[0], keys[1])
      var spec: [String: Any] = [
        "archive": bucket.merging(["interval": "1s"]) { $1 }, "log": ["maxStoreBytes": 2 << 20],
        "env": [["name": "AWS_EC2_METADATA_DISABLED", "value": "true"]],
        "acl": [
          "rules": ["*", "noise"].map {
            ["subject": ProgLogResource.user, "object": $0, "actions": ["produce", "admin"]]
          }
        ],
      ]
      let old = try ProgLogResource(namespace: namespace, name: "old")
      try await old.apply(spec: spec)
      try await old.converges()
      try await Cluster.eventually("it has topics") {
        try? await logctl("topics create noise --retention-bytes 1", on: old)
      }
      let records = (0..<2000).map { "record \($0)\n" }
      try await logctl("produce --quiet", on: old, input: records[..<1000].joined())
      try await logctl(
        "produce --quiet --topic noise", on: old,
        input: String(repeating: String(repeating: "x", count: 10_000) + "\n", count: 600))
      try await Cluster.eventually("they are merged") {
        try await logctl("log verify", on: old).contains("reading 0 ") ? nil : ()
      }
      try await logctl("produce --quiet", on: old, input: records[1000...].joined())
      let second = Date(timeIntervalSince1970: Date.now.timeIntervalSince1970.rounded(.up))
      try await eventually("the second comes") { Date.now > second ? () : nil }
      try await logctl("produce mistake", on: old)
      try await Cluster.eventually("the archive has it") { () -> Void? in
        let verified = try await run(
          Products.path("logctl"), ["backup", "verify", "s3://backups/logs", "--to", second.ISO8601Format()],
          environment: s3.environment)
        return try await (old.status()["archive"] as? [String: String])?["restorableUntil"] != nil
          && verified.status == 0 ? () : nil
      }
      let oldID = try await old.status()["clusterID"] as? String
      try await Cluster.kubectl("delete", "plog,pvc", "--all", "-n", namespace)

      let new = try ProgLogResource(namespace: namespace, name: "new")
      spec["replicas"] = 3
      spec["restore"] = bucket.merging(["time": second.ISO8601Format()]) { $1 }
      try await new.apply(spec: spec)
      try await new.converges()
      let isWhole =
        try await Cluster.eventually("it is read") { try? await logctl("consume", on: new) } == records.joined()
      #expect(isWhole)
      #expect(try await new.status()["clusterID"] as? String != oldID)
      let verified = try await Cluster.eventually("it is verified") { try? await logctl("log verify", on: new) }
      #expect(verified.contains("all 3 members") && !verified.contains("reading 0 "), "\(verified)")
    }
    withExtendedLifetime(s3) {}
  }
}
