import DequeModule
import LogFormat
import ReplicaInterface
import ReplicatedState

/// The topics as readers may see them: what follows from the entries that can be read, which are committed and on this disk.
///
/// It does no I/O. The log tells its state at its end, which may be ahead of what can be read; what came since is applied entry by entry.
/// A class, because Swift would copy a structure with all its tables for each question, and a Fetch asks several for each partition.
final class ReadableTopics {
  /// As of ``index``, unless ``isLost``. Not an optional, because a test for nil would copy all of it, and that for every entry.
  private var known: DerivedState
  /// Whether a truncation has invalidated `known`.
  private var isLost = false
  private(set) var index: LogIndex
  /// Entries that change something and cannot be read yet, in log order.
  private var pending: Deque<RecordBatch> = []
  /// The state as of an entry that cannot be read yet. It replaces `known` then, so that both share their memory.
  private var shared: (index: LogIndex, state: DerivedState)?
  /// Behind everything that can be read.
  private var readable = LogIndex(0)
  /// The entry kinds of the tables that may have changed since ``takeChangedTables()``.
  private(set) var changedTables = allTables
  private static let allTables = Set(DerivedState.tables.map { $0.entryKind })
  private static let tablesMovingOffsets = Set(DerivedState.tables.filter { $0.movesOffsets }.map { $0.entryKind })

  /// - Parameters:
  ///   - state: of a log that ends at `end`.
  init(_ state: DerivedState, end: LogEnd) {
    known = state
    index = end.lastIndex
  }

  /// nil while what can be read ends before the state that is known.
  var state: DerivedState? { isKnown ? known : nil }
  /// The same without a copy of all the rest.
  var topics: TopicTable? { isKnown ? known.topics : nil }
  var groups: GroupTable? { isKnown ? known.groups : nil }
  var transactions: TransactionTable? { isKnown ? known.transactions : nil }
  var producers: TopicProducers? { isKnown ? known.topicProducers : nil }
  subscript<Table: ReplicatedTable>(table: Table.Type) -> Table? { isKnown ? known[table] : nil }
  var clusterVersion: ClusterVersion? { isKnown ? known.clusterVersion : nil }

  /// By what was last known, which a node without a leader has, too.
  var lastKnownVersion: ClusterVersion { known.clusterVersion }
  func lastKnown<Table: ReplicatedTable>(_ table: Table.Type) -> Table { known[table] }
  var limits: StateLimits { known.limits }
  var manifest: Manifest { known.manifest }

  private var isKnown: Bool { index <= readable && !isLost }

  /// The readable offsets of a partition other than `log`. nil: it was deleted, or is not known yet.
  func extent(of number: PartitionNumber, _ isolation: Isolation) -> LogExtent? {
    guard isKnown, let partition = known.topics.livePartition(number) else { return nil }
    let end = isolation == .readCommitted ? known.transactions.stableEnd(of: partition) : partition.nextOffset
    return LogExtent(start: partition.startOffset, end: end)
  }

  func offsets(of number: PartitionNumber) -> PartitionBounds? {
    guard isKnown, let partition = known.topics.livePartition(number) else { return nil }
    return PartitionBounds(
      start: partition.startOffset, stableEnd: known.transactions.stableEnd(of: partition), end: partition.nextOffset)
  }

  /// While the state is unknown, the tables remain changed.
  func takeChangedTables() -> Set<BatchKind> {
    defer { if isKnown { changedTables = [] } }
    return changedTables
  }

  func appended(_ batches: [RecordBatch]) {
    pending.append(contentsOf: batches.lazy.filter(\.changesTopics))
  }

  /// Offers the state as of the last entry that was appended.
  ///
  /// - Returns: false if the previous offer still waits, as it does while the disk has stalled.
  func share(_ state: DerivedState, asOf last: LogIndex) -> Bool {
    guard isKnown, shared == nil else { return false }
    shared = (last, state)
    adoptShared()
    return true
  }

  private func adoptShared() {
    guard let last = shared?.index, last <= readable, pending.first.map({ $0.index > last }) ?? true,
      let state = shared.take()?.state
    else { return }
    (known, index) = (state, last)
  }

  /// Records that the entries from `cut` on were truncated.
  func truncated(from cut: LogIndex) {
    while let last = pending.last, last.index >= cut { pending.removeLast() }
    shared = nil
    // The log will tell the state of what is left.
    if index >= cut { isLost = true }
  }

  /// The log was cut, and ends at `end` with that state.
  func found(_ state: DerivedState, end: LogEnd) {
    guard isLost else { return }
    known = state
    isLost = false
    changedTables = Self.allTables
    index = end.lastIndex
    pending.removeAll { $0.index <= end.lastIndex }
    settle()
  }

  /// The log is replaced by one that starts with that.
  func reset(to state: DerivedState, start: LogEnd) {
    (known, index, readable) = (state, start.lastIndex, start.lastIndex)
    isLost = false
    pending = []
    shared = nil
    changedTables = Self.allTables
  }

  /// A change that has become visible to readers.
  enum VisibleChange: Equatable {
    case none
    /// Records of these partitions.
    case records([PartitionNumber])
    /// Topics were changed, or are known now.
    case topics
  }

  func moved(readable end: LogEnd) -> VisibleChange {
    let wasKnown = isKnown
    readable = max(readable, end.lastIndex)
    let visibleChange = settle()
    return wasKnown || !isKnown ? visibleChange : .topics
  }

  @discardableResult
  private func settle() -> VisibleChange {
    guard isKnown else { return .none }
    var partitions: [PartitionNumber] = []
    var isChanged = false
    var isOrdered = false
    func noteChange(ofTable kind: BatchKind) {
      changedTables.insert(kind)
      if Self.tablesMovingOffsets.contains(kind) { isChanged = true }
    }
    while let first = pending.first, first.index <= readable {
      adoptShared()
      pending.removeFirst()
      known.apply(first)
      index = first.index
      if first.kind == .clusterVersion { changedTables = Self.allTables }
      if first.holdsTopics {
        partitions += first.partitions
        guard first.holdsChanges else { continue }
        for change in first.changes {
          switch change {
          case .groups: break
          // A transaction moves offsets only by its batches and markers.
          case .transaction: isOrdered = true
          case .table: noteChange(ofTable: change.kind)
          case .topic, .limits: isChanged = true
          }
        }
      } else if first.kind == .topicChange || first.kind == .clusterVersion {
        isChanged = true
      } else if Self.allTables.contains(first.kind) {
        noteChange(ofTable: first.kind)
      }
    }
    adoptShared()
    // A change wakes readers in the order of their partitions, whether it concerns all of them or a few.
    if isOrdered { partitions.sort() }
    return isChanged ? .topics : partitions.isEmpty ? .none : .records(partitions)
  }
}

extension RecordBatch {
  /// Whether topics are others after it.
  fileprivate var changesTopics: Bool {
    switch kind {
    case .records: holdsTopics
    case .noOperation, .configuration: false
    default: true
    }
  }
}
