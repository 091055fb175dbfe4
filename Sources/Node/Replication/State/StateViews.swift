import CommitLog
import LogFormat
import ReplicaInterface
import ReplicatedState

/// The state that follows from a replica's log, in two views. Every change of the log is reported here, once. Confined to the
/// replica's event loop.
///
/// Name the one table that is meant, as in `proposed.topics`, and keep no copy across a write: it would be copied whole.
final class StateViews {
  /// With every entry of the log, committed or not. A leader decides by it.
  private(set) var proposed: LogLedger
  /// With the entries that are committed and on this disk. Readers see it.
  let committed: ReadableTopics
  private var readable: ReadableLog

  /// - Parameter state: of a log that holds the entries from `start` to `end`, all of them on the disk.
  init(_ state: DerivedState, start: LogEnd, end: LogEnd) {
    proposed = LogLedger(state, end: end)
    committed = ReadableTopics(state, end: end)
    readable = ReadableLog(start: start, found: end)
  }

  /// Behind the last entry that can be read.
  var end: LogEnd { readable.end }

  /// The readable offsets of topic `log`.
  var logExtent: LogExtent {
    let end = readable.end.nextOffset
    return LogExtent(start: min(proposed.start, end), end: end)
  }

  /// nil: the partition was deleted, or this node does not know it yet.
  func extent(of number: PartitionNumber, _ isolation: Isolation) -> LogExtent? {
    number == .log ? logExtent : committed.extent(of: number, isolation)
  }

  func offsets(of number: PartitionNumber) -> PartitionBounds? {
    guard number == .log else { return committed.offsets(of: number) }
    let extent = logExtent
    return PartitionBounds(start: extent.start, stableEnd: extent.end, end: extent.end)
  }

  // MARK: Changes of the log

  func appended(_ batches: [RecordBatch]) {
    readable.appended(batches)
    proposed.appended(batches)
    committed.appended(batches)
  }

  /// The entries from `index` on are cut off. The proposed state is unknown until ``truncationWritten(_:end:_:)``.
  func truncated(from index: LogIndex, _ ticket: WriteTicket) {
    readable.truncated(from: index)
    proposed.truncating(from: index, ticket)
    committed.truncated(from: index)
  }

  /// The storage thread has cut the log, which now ends at `end` with that state.
  func truncationWritten(_ state: DerivedState, end: LogEnd, _ ticket: WriteTicket?) {
    proposed.truncated(state, end: end, ticket)
    committed.found(state, end: end)
  }

  /// The log is replaced by an empty one that starts with that state.
  func reset(to state: DerivedState, start: LogEnd) {
    readable.reset(to: start)
    proposed.reset(to: state)
    committed.reset(to: state, start: start)
  }

  /// The disk has refused entries. The proposed state is unknown until the truncation that follows.
  func refused() { proposed.refused() }

  /// For ``PlantedNodeFault/leaderKnowsCommittedOnly``.
  func forgetUncommitted() {
    if let state = committed.state { proposed.reset(to: state) }
  }

  // MARK: Commits

  /// - Returns: whether these entries have moved the start of topic `log`.
  func commit(through index: LogIndex) -> Bool { proposed.committed(through: index) }

  /// Moves ``end`` to the last entry that is both committed and flushed.
  func advance(committed: LogIndex, flushed: LogIndex) -> ReadableLog.Step {
    readable.moved(committed: committed, flushed: flushed)
  }

  /// Answers ``ReadableLog/Step/locate(_:)``.
  func located(_ end: LogEnd) -> ReadableLog.Step { readable.located(end) }

  func notLocated() { readable.notLocated() }

  /// Applies the entries before ``end`` to the committed view.
  func applyReadable() -> ReadableTopics.VisibleChange { committed.moved(readable: readable.end) }
}
