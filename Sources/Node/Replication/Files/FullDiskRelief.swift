import CommitLog
import LogFormat
import Raft
import ReplicaInterface

/// Lets a member whose disk is full catch up, in a cluster that has only the topic `log`.
///
/// Such a member accepts no record, so it never gets to the entry that deletes. With other topics it waits for the
/// leader's merges, and then starts again from the leader's first segment.
struct FullDiskRelief {
  /// Between two rounds of questions to the other members.
  private static let interval = Duration.seconds(1)

  let files: NodeFiles

  func relieve() async throws {
    guard try await files.replica.isFullWithoutTopics() else { return }
    // No merge needs the reserve, and a quorum may need this member to take the leader's last records.
    if !files.needsMerges { try await files.runBlocking { [files] in try files.reserve.resize(to: 0) } }
    let status = try await files.nodeStatus()
    let reports = await files.reports(of: status.sources.map(\.peer), in: status)
    if let start = reports.values.map(\.committedStart).max() { files.replica.removeRecords(before: start) }
    try await files.replica.environment.sleep(for: Self.interval)
  }
}
