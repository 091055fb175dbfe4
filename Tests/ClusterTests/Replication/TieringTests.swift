import Foundation
import TestSupport
import Testing

extension ReplicationTests.MergeTests {
  static let tiered = [
    "--max-store-bytes", "128KiB", "--max-record-bytes", "32KiB", "--local-bytes", "512KiB",
    "--archive-interval", "1s", "--retention-interval", "1s",
  ]
  private static let records = (0..<1000).map { "\($0) \(String(repeating: "x", count: 2000))\n" }.joined()

  @Test func `Old records leave the disks, and a new member and a restore read them`() async throws {
    let (s3, directory) = (try await S3Server(isFaulty: false), try TemporaryDirectory())
    let arguments = Self.tiered + ["--archive-url", "s3://backups/logs"]
    try await LogdCluster.with(3, arguments: arguments, environment: s3.environment) { cluster in
      func ask(_ command: String, input: String = "") async throws -> String {
        try await ClusterTests.logctl(command, at: cluster.addresses, input: input)
      }
      _ = try await ask("topics create audits")
      _ = try await ask("produce --quiet --max-batch-bytes 30000 --topic audits", input: Self.records)
      for node in cluster.nodes {
        try await eventually("\(node.name) has evicted", every: .milliseconds(200)) {
          try await node.metric("proglog_evicted_bytes_total") > 1_000_000 ? () : nil
        }
      }
      let node = try #require(try await cluster.others(than: cluster.leader()).first)
      try await replaceVolume(of: node, in: cluster)
      #expect(try await node.metric("proglog_merged_fetched_bytes_total") < 512_000)
      #expect(try await ask("consume --topic audits") == Self.records)
      #expect(try await ask("log status").contains("object storage has 1."))
      let refusal = await #expect(throws: NeverHappened.self) {
        try await ask("topics alter audits --cleanup compact --yes")
      }
      #expect(refusal?.description.contains("has records in object storage") == true)
      try await eventually("the backup has all", every: .milliseconds(500)) {
        try? await ClusterTests.logctl(
          "restore s3://backups/logs --topic audits --as copy", at: cluster.addresses, environment: s3.environment)
      }
      #expect(try await ask("consume --topic copy") == Self.records)
      _ = try await ask("topics delete copy --yes")
    }

    @Sendable func offline(_ command: String) async throws -> String {
      try await ClusterTests.logctl(command, environment: s3.environment)
    }
    #expect(try await offline("backup verify s3://backups/logs").contains("is sound"))
    #expect(
      try await offline("restore s3://backups/logs --data-dir \(directory.file("a"))").contains("stay in the old"))
    #expect(try await offline("log verify \(directory.file("a"))").contains("in object storage only"))
    let refused = try await run(Products.path("logd"), ["--data-dir", directory.file("a")])
    #expect(refused.errors.contains("start the node with --archive-url"))
    let restored = try await LogdProcess(
      dataDirectory: directory.file("a"), arguments: Self.tiered + ["--archive-url", "s3://backups/next"],
      environment: s3.environment)
    #expect(try await ClusterTests.logctl("consume --topic audits", at: restored.rpcAddress) == Self.records)
    try await eventually("nothing is borrowed", every: .milliseconds(200)) {
      let status = try await ClusterTests.logctl("log status", at: restored.rpcAddress)
      return status.contains("object storage has") && !status.contains("borrowed") ? () : nil
    }
    _ = try await offline("restore s3://backups/logs --full --data-dir \(directory.file("b"))")
    let full = try await LogdProcess(dataDirectory: directory.file("b"))
    #expect(try await ClusterTests.logctl("consume --topic audits", at: full.rpcAddress) == Self.records)
  }
}
