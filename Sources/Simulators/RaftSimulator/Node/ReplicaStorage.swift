package import LogFormat
package import Raft
package import ReplicatedState

/// The disk of a simulated node: a log and a hard state, as they are after a crash now. What is asked for and not yet on
/// it is the node's ``DiskQueue``.
package protocol ReplicaStorage: Sendable {
  var restored: RaftCore.Restored { get }
  var start: LogEnd { get }
  var end: LogEnd { get }
  var hardState: HardState { get }
  /// The state derived from the batches before `start`.
  var stateAtStart: DerivedState { get }

  func term(at index: LogIndex) -> Term?
  /// Batches from `index` on, one at least if it is there.
  func read(from index: LogIndex, maximumBytes: Int) -> [RecordBatch]
  /// Batches from the one with the record at `offset` on, `count` at most; nil before the start.
  func read(fromOffset offset: Offset, count: Int) -> [RecordBatch]?
  /// The total size of all batches.
  var byteCount: Int { get }
  /// Up to where the log is known to be committed, noted on a full disk.
  var committed: LogIndex? { get set }
  /// The power was lost, and the core has not verified the end of the log since.
  var isTailUnverified: Bool { get set }
  /// The first offset that retention keeps when it keeps that many bytes.
  func start(keeping bytes: Int) -> Offset
  /// The last entry of those whose records are all before the offset.
  func lastIndex(before offset: Offset) -> LogIndex
  /// nil for a log that was never cut.
  func snapshot() -> Snapshot?

  /// Writes and syncs.
  mutating func carryOut(_ write: StorageWrite)
  /// The power goes while these are under way: a number of them is there, the last one in part.
  /// - Returns: how many are there whole, and whether one is there in part.
  mutating func crash(during writes: [StorageWrite], keeping seed: UInt64) -> (whole: Int, hasPart: Bool)
  /// The entries from `index` on are gone, though they were synced.
  ///
  /// - Parameter keepsMark: whether the note of the log's end outlives them, as it does not in a snapshot of the disk.
  mutating func lose(from index: LogIndex, keepsMark: Bool)
  /// Retention: the log starts at `index` from now on.
  mutating func removeEntries(before index: LogIndex)
}
