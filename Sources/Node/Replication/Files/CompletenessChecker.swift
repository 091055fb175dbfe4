import CommitLog
import CoreMetrics
import LogFormat
import Logging
import ReplicaInterface

/// Keeps the replica's ``Completeness`` current, and reports a loss.
struct CompletenessChecker {
  private let files: NodeFiles
  /// The log was whole when it began at this entry. It stays so until its start moves.
  private var wholeAt: LogIndex?
  /// A quorum has confirmed this node's state while its segments began here.
  private var confirmed: LogFront?
  private var reported: Completeness?
  private let lostEntries = Gauge(label: "proglog_log_lost_entries")

  init(files: NodeFiles) { self.files = files }

  mutating func check() async throws {
    guard wholeAt != files.log.start.nextIndex else { return }
    // The front is read first, so that the state has the entry that moved it.
    let front = try await files.runBlocking { [log = files.log] in try log.front() }
    guard var state = try await files.replica.fileView()?.committed.state else { return }
    if Completeness(front, by: state, isCurrent: confirmed == front) == .awaitsEntries {
      do {
        guard let view = try await files.replica.confirmedFileView() else { return }
        state = view.committed.state
        confirmed = front
      } catch is EndUnconfirmed {}
    }
    let found = Completeness(front, by: state, isCurrent: confirmed == front)
    wholeAt = found == .whole ? front.index : nil
    report(found)
  }

  private mutating func report(_ found: Completeness) {
    guard found != reported else { return }
    let before = exchange(&reported, with: found)
    files.replica.updateFiles { $0.completeness = found }
    lostEntries.record(found.lostEntries.map { $0.upperBound.rawValue - $0.lowerBound.rawValue } ?? 0)
    if let entries = found.lostEntries {
      files.logger.error(
        "the oldest segments are missing, although nothing has deleted them",
        metadata: [
          "from_index": "\(entries.lowerBound)", "before_index": "\(entries.upperBound)",
          "what_to_do": "stop the node and put the files back, or follow 'logctl cluster status'",
        ])
    } else if found == .whole, before?.lostEntries != nil {
      files.logger.notice("the log lacks no segments any more")
    }
  }
}
