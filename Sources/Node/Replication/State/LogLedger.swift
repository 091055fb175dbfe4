import CommitLog
import DequeModule
import LogFormat
import ReplicaInterface
import ReplicatedState

/// The state derived from the core's batches, committed or not: topics, and the producers' batches, by which a leader
/// recognizes a retry. It also has the log's start offset, once that is committed.
///
/// A value type without I/O. Only the log, which keeps a checkpoint in each segment, knows the state after a
/// truncation; it is unknown here until the storage thread has truncated and reported it.
struct LogLedger {
  /// It is no optional, because unwrapping would copy all its tables, several times for each batch.
  private var known: DerivedState
  /// False while a cut is under way.
  private var isKnown = true
  /// Behind the cut that is under way.
  private var appendedMeanwhile: [RecordBatch] = []
  /// The newest cut that is under way.
  private var awaited: WriteTicket?
  /// Not committed, as far as is known, in log order.
  private var starts: Deque<(index: LogIndex, start: Offset)> = []
  /// Records of `log` before it are kept no longer. Only committed entries move it. Where the segments begin says nothing: older records may be in merged files.
  private(set) var start = Offset(0)

  /// This copies all tables. A request reads those that it needs, below.
  var state: DerivedState? { isKnown ? known : nil }
  var clusterVersion: ClusterVersion? { isKnown ? known.clusterVersion : nil }
  var producers: ProducerTable? { isKnown ? known.producers : nil }
  var topics: TopicTable? { isKnown ? known.topics : nil }
  var topicProducers: TopicProducers? { isKnown ? known.topicProducers : nil }
  var groups: GroupTable? { isKnown ? known.groups : nil }
  var transactions: TransactionTable? { isKnown ? known.transactions : nil }
  var mirrors: MirrorTable? { isKnown ? known.mirrors : nil }
  var sizes: TableSizes? { isKnown ? TableSizes(known) : nil }
  subscript<Table: ReplicatedTable>(table: Table.Type) -> Table? { isKnown ? known[table] : nil }

  /// - Parameter state: of a log that ends at `end`.
  init(_ state: DerivedState, end: LogEnd) {
    known = state
    found(state, end: end)
  }

  private mutating func found(_ state: DerivedState, end: LogEnd) {
    guard state.retainedFrom > start else { return }
    // Which entry said so is not known, but it is one of these.
    starts.removeAll { $0.index <= end.lastIndex }
    starts.prepend((end.lastIndex, state.retainedFrom))
  }

  mutating func appended(_ batches: [RecordBatch]) {
    for batch in batches {
      if isKnown { known.apply(batch) } else { appendedMeanwhile.append(batch) }
      if let start = batch.logStart { starts.append((batch.index, start)) }
    }
  }

  /// The log is being cut from `index` on.
  mutating func truncating(from index: LogIndex, _ ticket: WriteTicket) {
    refused()
    starts.removeAll { $0.index >= index }
    awaited = ticket
  }

  /// The log was cut, and ends at `end` on the disk.
  mutating func truncated(_ state: DerivedState, end: LogEnd, _ ticket: WriteTicket?) {
    guard let ticket, ticket == awaited else { return }
    awaited = nil
    var state = state
    found(state, end: end)
    for batch in appendedMeanwhile { state.apply(batch) }
    appendedMeanwhile = []
    known = state
    isKnown = true
  }

  /// The log is replaced by one that starts with that.
  mutating func reset(to state: DerivedState) {
    known = state
    isKnown = true
    appendedMeanwhile = []
    awaited = nil
    starts = []
    start = max(start, state.retainedFrom)
  }

  /// The disk refused batches; what is there will be known after the cut that follows.
  mutating func refused() {
    known = DerivedState()
    isKnown = false
    appendedMeanwhile = []
    awaited = nil
  }

  /// - Returns: whether ``start`` has moved.
  mutating func committed(through index: LogIndex) -> Bool {
    let before = start
    while let (_, next) = starts.first, starts[0].index <= index {
      starts.removeFirst()
      start = max(start, next)
    }
    return start != before
  }
}

extension RecordBatch {
  /// The start of `log` from this entry on; nil if the entry says nothing of it.
  fileprivate var logStart: Offset? {
    if kind == .records { return nil }
    if case .moveStarts(let offset, _, _)? = topicChange { return offset }
    return retainedFrom
  }
}
