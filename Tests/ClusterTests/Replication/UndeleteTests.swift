import Foundation
import TestSupport
import Testing

extension ReplicationTests {
  /// Deleted topics and the limits of tables, through `logctl`.
  @Suite struct UndeleteTests {
    private func expectRefusal(of command: String, _ words: String, _ cluster: LogdCluster) async {
      let error = await #expect(throws: NeverHappened.self) { try await logctl(command, at: cluster.addresses) }
      #expect(error?.description.contains(words) == true, "\(error?.description ?? command)")
    }

    @Test func `A deleted topic comes back with its records and offsets, and limits stay, after a restart`()
      async throws
    {
      try await LogdCluster.with(1) { cluster in
        @discardableResult func run(_ command: String) async throws -> String {
          try await logctl(command, at: cluster.addresses)
        }
        let node = cluster.nodes[0]
        for command in [
          "topics create orders", "produce --topic orders oldest", "topics delete orders --yes",
          "topics create orders", "produce --topic orders a b c", "consume --topic orders --group billing --limit 2",
          "topics delete orders --yes", "topics create orders", "cluster limits --group-bytes 8MiB",
        ] { try await run(command) }
        await expectRefusal(of: "cluster limits --producer-pairs 5", "choose 65536 to", cluster)
        try await node.crash()
        try await cluster.restart(node)

        #expect(try await run("topics list --deleted").lines(containing: "23h5").count == 2)
        await expectRefusal(of: "topics undelete orders", "another topic is named", cluster)
        await expectRefusal(of: "topics delete orders --purge --yes", "choose one with --id", cluster)
        #expect(
          try await run("topics undelete orders --as old") == "restored topic old with 1 partition and 3 records\n")
        #expect(try await run("consume --topic old --group billing") == "c\n")
        #expect(try await run("consume --topic orders") == "")
        #expect(node.log.contains("undelete topic orders as old"))

        try await run("topics delete old --yes")
        try await run("topics delete old --purge --yes")
        await expectRefusal(of: "topics undelete old", "its time is over, it was purged", cluster)

        let limits = try await run("cluster limits --format json")
        #expect(
          limits.contains(#""limit":8388608,"table":"groups""#) && limits.contains(#""limit":262144"#), "\(limits)")
        try await eventually("the gauge shows the limit") {
          (try? await node.metric(#"proglog_table_limit{table="groups"}"#)) == 8 << 20 ? () : nil
        }
      }
    }
  }
}
