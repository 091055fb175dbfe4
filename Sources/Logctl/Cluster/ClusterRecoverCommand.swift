import ArgumentParser
import ProgLogAPI
import ProgLogClient

/// Goes on with what one node has, when most voters are lost.
struct ClusterRecoverCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "recover",
    abstract: "Starts a new cluster with the log of one node, when most voters are lost for good.",
    discussion: """
      Use it only if the others cannot come back: with more than half of the voters, the cluster continues by itself \
      and loses nothing. --addr must name one remaining node. If there are several, choose the one with the highest \
      last_term in 'logctl cluster status --format json' and, among those, the highest last_index. Acknowledged \
      records that never reached that node are lost.

      The node keeps its log and becomes the only voter of a cluster with a new ID. The old cluster's other nodes do \
      not belong to it, even if they do come back: stop them, and let them join with empty data directories. A node \
      that still hears from a leader refuses.

      Examples:
        logctl cluster status
        logctl cluster recover --addr log-2.example.com:8400 --cluster-id 3f9a1c2b
      """)

  @Option(
    help: ArgumentHelp(
      "The ID of the old cluster: cluster_id in 'logctl cluster status --format json'.", valueName: "id"))
  var clusterID: String

  @Option(help: ArgumentHelp("The ID of the new cluster. Default: a random one.", valueName: "id"))
  var newClusterID: String?

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withServers { servers in
      let lines = try await Self.recover(
        seeds: servers.seeds, clusterID: self.clusterID, newClusterID: self.newClusterID,
        timeout: .seconds(self.connection.timeout), security: servers.security)
      for line in lines { try Terminal.say(line) }
    }
  }

  /// - Returns: what is so now, and what may be lost.
  static func recover(
    seeds: [NodeAddress], clusterID: String, newClusterID: String?, timeout: Duration,
    security: ClientSecurity = .plaintext
  ) async throws -> [String] {
    // Two nodes that go on alone would be two clusters.
    guard seeds.count == 1 else {
      throw ClusterRefusal(description: "only one node can continue: give only its address with --addr")
    }
    let admin = AdminClient(timeout: timeout, security: security)
    let before = try await admin.status(of: seeds[0])
    let recovered = try await admin.recover(
      seeds[0], abandoning: clusterID, newClusterID: newClusterID, lastIndex: before.lastIndex)
    let after = try await admin.status(of: seeds[0])
    let lackingFiles = after.clusterVersion > 1 ? try await admin.files(at: seeds[0]).lackingFiles : 0
    return Self.lines(before, clusterID, recovered, after, lackingFiles: lackingFiles)
  }

  static func lines(
    _ before: NodeReport, _ abandoned: String, _ recovered: RecoveredCluster, _ after: NodeReport,
    lackingFiles: UInt32 = 0
  ) -> [String] {
    let name = before.identity.name
    let uncertain =
      before.endOffset < after.endOffset
      ? "; those from offset \(before.endOffset) on may never have been acknowledged" : ""
    // The other nodes' directories may hold the last copies, so the usual advice would destroy records.
    let next =
      lackingFiles == 0
      ? "let new nodes join, or old ones with empty data directories"
      : "keep the other nodes' data directories: \(name) lacks \(lackingFiles) of the merged files. Copy the *.merged files that it "
        + "lacks into its data directory, from theirs or from a backup, until 'logctl log status' shows none lacking"
    return [
      "cluster \(recovered.clusterID) has begun with \(name) alone; cluster \(abandoned) is given up",
      "kept: all that \(name) had, offsets \(after.startOffset) up to but not \(after.endOffset)\(uncertain)",
      "lost: what the others acknowledged beyond that (entries after index \(recovered.lastIndex)), if there was any",
      "next: \(next)",
    ]
  }
}
