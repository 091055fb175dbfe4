import CommitLog
import LogFormat
import Raft
import ReplicaInterface
import ReplicatedState

/// The proposed view, the committed view and the log each apply every entry, and so would hold the tables three times. Now and then
/// the first is given to the other two: the tables are copied on write, page by page.
extension Replica {
  /// Pages that change are copied again after each sharing, so it waits a second for each so many bytes of the tables' memory.
  private static let sharedBytesPerSecond = 256 << 20

  /// Call it once a second.
  func shareState() {
    let state = state
    guard let proposed = state.views.proposed.state else { return }
    let sizes = TableSizes(proposed)
    let bytes = BoundedTable.allCases.reduce(0) { $0 + sizes.memoryBytes(of: $1) }
    state.secondsSinceSharing += 1
    guard bytes >= configuration.leastSharedTableBytes, state.secondsSinceSharing > bytes / Self.sharedBytesPerSecond,
      case let last = state.core.status.lastIndex, state.views.committed.share(proposed, asOf: last)
    else { return }
    state.secondsSinceSharing = 0
    storage.submit { (writer) throws(LogWriterError) in try writer.submitShared(proposed, asOf: last) }
  }
}
