import ProgLogAPI

/// The records that a recovery from one node keeps, or has kept.
package struct RecoveryReport: Sendable, Hashable {
  /// The node has given up its cluster, and the new one has not begun.
  package var isRunning = false
  package var hasArchive = false
  /// Why the archive may have entries that the node has not taken.
  package var archiveProblem: String?
  /// The topics that have records, in a clause.
  package var topics = "no records"

  package init() {}

  init(_ status: Proglog_Admin_V1_RecoveryStatus) {
    self.isRunning = status.isRunning
    self.hasArchive = status.hasArchive_p
    self.archiveProblem = status.archiveProblem.nonEmpty
    guard !status.topics.isEmpty else { return }
    let listed = status.topics.map {
      "\($0.name) has \($0.offsets) \($0.offsets == 1 ? "offset" : "offsets")"
        + ($0.fromArchive > 0 ? " (\($0.fromArchive) from the archive)" : "")
    }
    self.topics =
      listed.joined(separator: ", ")
      + (status.moreTopics > 0 ? ", and \(status.moreTopics) more topics have records" : "")
  }
}
