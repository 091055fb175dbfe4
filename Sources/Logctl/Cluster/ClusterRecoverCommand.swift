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
      and loses nothing. --addr must name one remaining node. The command refuses if another member that answers has \
      a longer log. The node first takes what its archive has beyond its log. Acknowledged records that reached neither \
      are lost. Open transactions are aborted, and the members of groups join again.

      If the archive cannot be read, the command changes nothing. If it fails later, the node waits for it. You can \
      interrupt the command and repeat it, also with --without-archive.

      The node keeps its log and becomes the only voter of a cluster with a new ID. The old cluster's other nodes do \
      not belong to it, even if they do come back: stop them, and let them join with empty data directories. A node \
      that still hears from a leader refuses.

      Examples:
        logctl cluster status
        logctl cluster recover --addr log-2.example.com:8400 --cluster-id 3f9a1c2b
      """)

  /// A node that was down for days has as many of entries to read.
  private static let archiveTimeout = Duration.seconds(86_400)
  /// The time between two looks at a node that reads its archive.
  private static let watchInterval = Duration.seconds(1)

  @Option(
    help: ArgumentHelp(
      "The ID of the old cluster: cluster_id in 'logctl cluster status --format json'.", valueName: "id"))
  var clusterID: String

  @Option(help: ArgumentHelp("The ID of the new cluster. Default: a random one.", valueName: "id"))
  var newClusterID: String?

  @Flag(help: "Go on although the archive cannot be read, and may have more than the node.")
  var withoutArchive = false

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withServers { servers in
      let lines = try await Self.recover(
        seeds: servers.seeds, clusterID: self.clusterID, newClusterID: self.newClusterID,
        usesArchive: !self.withoutArchive,
        timeout: .seconds(self.connection.timeout), security: servers.security)
      for line in lines { try Terminal.say(line) }
    }
  }

  /// - Returns: what is so now, and what may be lost.
  static func recover(
    seeds: [NodeAddress], clusterID: String, newClusterID: String?, usesArchive: Bool = true, timeout: Duration,
    security: ClientSecurity = .plaintext
  ) async throws -> [String] {
    // Two nodes that go on alone would be two clusters.
    guard seeds.count == 1 else {
      throw ClusterRefusal(description: "only one node can continue: give only its address with --addr")
    }
    // The node's cluster is about to change, so there is no pin. One connection keeps a balancer from picking another node.
    let admin = AdminClient(timeout: timeout, security: security, connections: MemberConnections(), pin: nil)
    let before = try await admin.status(of: seeds[0])
    if before.leaderName == nil, before.clusterID == clusterID, before.recovery?.isRunning != true {
      try await Self.checkLongest(before, seeds: seeds, AdminClient(timeout: timeout, security: security))
    }
    let readsArchive = usesArchive && before.recovery?.hasArchive == true
    if readsArchive {
      Terminal.complain("comparing the log with its archive; 'logctl cluster status' shows the log grow")
    }
    let recovered = try await withThrowingTaskGroup(of: Void.self) { tasks in
      if usesArchive { tasks.addTask { try await Self.reportWaits(of: seeds[0], admin) } }
      defer { tasks.cancelAll() }
      var patient = admin
      if readsArchive { patient.timeout = Self.archiveTimeout }
      return try await patient.recover(
        seeds[0], abandoning: clusterID, newClusterID: newClusterID, lastIndex: before.lastIndex,
        usesArchive: usesArchive)
    }
    let after = try await admin.status(of: seeds[0])
    let lackingFiles = try await admin.files(at: seeds[0]).lackingFiles
    return Self.lines(before, clusterID, recovered, after, lackingFiles: lackingFiles)
  }

  /// Says what a node waits for and what to do, in a clause without a subject.
  static func waiting(for problem: String) -> String {
    "waits for the archive: \(problem). It goes on once that can be read. To give up what only the archive has, repeat "
      + "'logctl cluster recover' with --without-archive"
  }

  private static func reportWaits(of node: NodeAddress, _ admin: AdminClient) async throws {
    var reported: String?
    while true {
      try await Task.sleep(for: Self.watchInterval)
      guard let recovery = try? await admin.status(of: node).recovery, recovery.isRunning else { continue }
      if let problem = recovery.archiveProblem, problem != reported {
        Terminal.complain("the node \(Self.waiting(for: problem))")
      }
      reported = recovery.archiveProblem
    }
  }

  private static func checkLongest(_ chosen: NodeReport, seeds: [NodeAddress], _ admin: AdminClient) async throws {
    let others = try await ClusterSurvey(client: admin).answers(seeds: seeds).compactMap(\.known).filter {
      $0.clusterID == chosen.clusterID
    }
    guard let longest = others.max(by: { ($0.lastTerm, $0.lastIndex) < ($1.lastTerm, $1.lastIndex) }),
      (longest.lastTerm, longest.lastIndex) > (chosen.lastTerm, chosen.lastIndex)
    else { return }
    throw ClusterRefusal(
      description:
        "\(longest.identity.name) has a longer log than \(chosen.identity.name), and nothing was changed: recover with "
        + "--addr \(longest.address), or stop that node first")
  }

  static func lines(
    _ before: NodeReport, _ abandoned: String, _ recovered: Proglog_Admin_V1_RecoverResponse, _ after: NodeReport,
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
      : "keep the other nodes' data directories: \(name) lacks \(lackingFiles) of the merged files. Unless it finds them in object storage, "
        + "copy the *.merged files that it "
        + "lacks into its data directory, from theirs or from a backup, until 'logctl log status' shows none lacking"
    let ofLog =
      after.endOffset > 0 ? ", offsets \(after.startOffset) up to but not \(after.endOffset)\(uncertain)" : ""
    let recovery = after.recovery.map { recovery in
      ["topics: \(recovery.topics)"]
        + (recovery.hasArchive
          ? ["archive: " + (recovery.archiveProblem.map { "it may have more: \($0)" } ?? "all its entries are kept")]
          : [])
    }
    return [
      "cluster \(recovered.clusterID) has begun with \(name) alone; "
        + "\(abandoned == recovered.clusterID ? "the old cluster" : "cluster \(abandoned)") is given up",
      "kept: all that \(name) had\(ofLog)",
      "lost: what the others acknowledged beyond that (entries after index \(recovered.lastIndex)), if there was any",
      "next: \(next)",
    ] + (recovery ?? [])
  }
}
