import CommitLog
import LogFormat
import Raft
import ReplicatedState

/// The proposed view, the committed view and the log each apply every entry, and so would hold the tables three times. Now and then
/// the first is given to the other two: the tables are copied on write, page by page.
extension Replica {
  /// An estimate of a pair of producer and partition in memory.
  private static let producerPairBytes = 160
  /// Pages that change are copied again after each sharing, so it waits a second for each so many bytes of tables.
  private static let sharedBytesPerSecond = 64 << 20

  /// Call it once a second.
  func shareState() {
    let state = state
    guard let proposed = state.views.proposed.state else { return }
    let bytes =
      proposed.topicProducers.count * Self.producerPairBytes + proposed.groups.byteCount
      + proposed.transactions.byteCount
    state.secondsSinceSharing += 1
    guard bytes >= configuration.leastSharedTableBytes, state.secondsSinceSharing > bytes / Self.sharedBytesPerSecond,
      case let last = state.core.status.lastIndex, state.views.committed.share(proposed, asOf: last)
    else { return }
    state.secondsSinceSharing = 0
    storage.submit { (writer) throws(LogWriterError) in try writer.submitShared(proposed, asOf: last) }
  }
}
