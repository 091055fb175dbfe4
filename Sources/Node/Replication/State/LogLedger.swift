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
  /// From where on the log is kept.
  struct Start: Equatable {
    /// Records of `log` before it are kept no longer.
    var offset: Offset
    /// Then segments hold more than `log`, and ``MergeWorker`` removes them.
    var hasTopics = false
  }

  /// It is no optional, because unwrapping would copy all its tables, several times for each batch.
  private var known: DerivedState
  /// False while a cut is under way.
  private var isKnown = true
  /// Behind the cut that is under way.
  private var appendedMeanwhile: [RecordBatch] = []
  /// The newest cut that is under way.
  private var awaited: WriteTicket?
  /// Not committed, as far as is known, in log order.
  private var starts: Deque<(index: LogIndex, start: Start)> = []
  /// Only committed entries move it. Where the segments begin says nothing: older records may be in merged files.
  private(set) var logStart = Start(offset: Offset(0))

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
  /// Records of `log` before it are kept no longer.
  var start: Offset { logStart.offset }

  /// - Parameter state: of a log that ends at `end`.
  init(_ state: DerivedState, end: LogEnd) {
    known = state
    found(state, end: end)
  }

  private mutating func found(_ state: DerivedState, end: LogEnd) {
    let hasTopics = state.clusterVersion.has(.topics)
    guard state.retainedFrom > start || hasTopics else { return }
    // Which entry said so is not known, but it is one of these.
    starts.removeAll { $0.index <= end.lastIndex }
    starts.prepend((end.lastIndex, Start(state)))
  }

  mutating func appended(_ batches: [RecordBatch]) {
    for batch in batches {
      if isKnown { known.apply(batch) } else { appendedMeanwhile.append(batch) }
      if let start = Start(batch) { starts.append((batch.index, start)) }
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
    logStart = Start(offset: max(start, state.retainedFrom), hasTopics: Start(state).hasTopics)
  }

  /// The disk refused batches; what is there will be known after the cut that follows.
  mutating func refused() {
    known = DerivedState()
    isKnown = false
    appendedMeanwhile = []
    awaited = nil
  }

  /// - Returns: from where on the log is kept, if that has changed.
  mutating func committed(through index: LogIndex) -> Start? {
    let before = logStart
    while let (_, next) = starts.first, starts[0].index <= index {
      starts.removeFirst()
      logStart = Start(offset: max(start, next.offset), hasTopics: next.hasTopics || logStart.hasTopics)
    }
    return logStart != before ? logStart : nil
  }
}

extension LogLedger.Start {
  fileprivate init(_ state: DerivedState) {
    self.init(offset: state.retainedFrom, hasTopics: state.clusterVersion.has(.topics))
  }

  /// nil for an entry that says nothing of it.
  fileprivate init?(_ entry: RecordBatch) {
    if entry.kind == .records { return nil }
    if let offset = entry.retainedFrom {
      self.init(offset: offset)
    } else if case .moveStarts(let offset, _, _)? = entry.topicChange {
      self.init(offset: offset, hasTopics: true)
    } else if entry.clusterVersion != nil {
      self.init(offset: Offset(0), hasTopics: true)
    } else {
      return nil
    }
  }
}
