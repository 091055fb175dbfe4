package import LogFormat
package import ReplicatedState

/// A summary of each partition's data in each file of a log: the sole basis for planning retention and merges.
package struct LogSurvey: Sendable {
  struct Segment: Sendable {
    var entries: Range<LogIndex>
    var bytes: UInt64
    var times: ClosedRange<Timestamp>
    /// In the order of their partitions.
    var shares: [Share]
    /// A topic was deleted within it. Its records here, if any, are in no share.
    var hasDeletedTopic = false
    /// It has batches from another cluster, which are older than its entries.
    var hasCopies = false
    /// It is known only for sealed segments.
    var scatter = Scatter.none

    var recordBytes: UInt64 { shares.reduce(0) { $0 + UInt64($1.bytes) } }

    func run(of share: Share) -> Run {
      Run(
        partition: share.partition, offsets: share.offsets, times: times, bytes: UInt64(share.bytes),
        cleanedThrough: share.offsets.lowerBound)
    }
  }

  /// One partition's part of a segment. A third the size of a ``Run``, for there is one for each partition in each
  /// segment.
  struct Share: Sendable {
    var partition: PartitionNumber
    var bytes: UInt32
    var offsets: Range<Offset>
  }

  struct File: Sendable {
    var file: MergedFile
    var directory: RunDirectory
    /// Its directory can be read, but not all the rest.
    var isDamaged = false
    /// Whether it is in object storage. Then `directory` may have only the runs that retention is near.
    var isStored = false
    /// Its other runs: those that are in ``LogSurvey/spans``, and those before the starts.
    var summarized = RunIndex.Totals()
    var dead = RunIndex.Totals()

    var runs: some RandomAccessCollection<Run> { directory.indices.lazy.map(directory.run(at:)) }
    var recordBytes: UInt64 { summarized.bytes + dead.bytes + directory.totals.bytes }
    var storedOffsets: UInt64 { summarized.storedOffsets + dead.storedOffsets + directory.totals.storedOffsets }
  }

  /// Committed. All else is as of its last entry.
  var state = DerivedState()
  /// The times of files and segments are as they were stamped, and this dates them.
  var ages = Ages.faceValue
  /// Those whose directory can be read here.
  var files: [File] = []
  /// Live runs of stored files, many as one: the survey would otherwise grow with all that object storage has.
  var spans: [PartitionNumber: [RunIndex.Span]] = [:]
  /// The numbers of the indexes whose runs are all in ``spans``. No plan concerns their files, so ``files`` leaves them out.
  var untouchedIndexes: Set<UInt64> = []
  var untouchedBytes: UInt64 = 0
  /// By the number of the index, so that a span before the starts is read only once.
  var deadSpans: [UInt64: DeadSpans] = [:]
  /// From the one with the first needed entry on. The last one is still being written.
  var segments: [Segment] = []

  /// For partitions that are far over their limit in bytes, the offset from which just that many remain.
  var startsBySize: [PartitionNumber: Offset] = [:]
  var cut: Cut?
  var removableJobs: [PartitionNumber: OffsetSet] = [:]
  /// The offsets of the records in those runs of merged files that may have such jobs.
  var recordsOfRuns: [RunID: OffsetSet] = [:]
  var hasUnreadJobs = false
  /// The finished jobs of the erasure that is under way. Only for them is object storage searched.
  package var jobsToErase: [PartitionNumber: OffsetSet] = [:]
  /// The runs in object storage that the caller has to read for that, and those of them where it has failed.
  package internal(set) var unreadRuns: [UnreadRun] = []
  var unreadableRuns: Set<RunID> = []
  /// No `segment.ms` counts as shorter, in milliseconds, so that it ends at most one segment in each round.
  /// nil: the setting has no effect.
  var leastSegmentTime: UInt64? = 0
  /// An estimate of what ending a segment and removing the one before it write.
  var rollBytes: UInt64 = 0

  package init() {}

  /// Whether the entry comes before the segment that is being written.
  package func isSealed(_ index: LogIndex) -> Bool { segments.last.map { index < $0.entries.lowerBound } ?? false }

  func source(ofSegment number: Int) -> PartitionHistory.Source {
    number == segments.count - 1 ? .tail : .segment(number)
  }

  /// Brings the survey up to date. Checkpoints are read only for segments that it did not know as sealed.
  ///
  /// - Parameter end: behind the last entry that `committed` knows of.
  package mutating func update(_ log: Log, _ committed: DerivedState, end: LogEnd, ages: Ages) throws(LogError) {
    let all = try log.view().segments
    let summaries = try log.segments(ages: ages)
    let needed = committed.topics.neededFrom
    let isWhole = Completeness(try log.front(), by: committed, isCurrent: true) == .whole
    guard summaries.map(\.start).starts(with: all.map(\.base)), isWhole
    else { throw .elsewhere(why: "its segments do not begin with entry \(needed)") }
    let known = Dictionary(segments.dropLast().map { ($0.entries, $0) }) { $1 }
    var found: [Segment] = []
    for (number, segment) in all.enumerated() where segment.base.nextIndex <= end.nextIndex {
      let next = all.dropFirst(number + 1).first.flatMap { $0.base.nextIndex <= end.nextIndex ? $0 : nil }
      let entries = segment.base.nextIndex..<(next?.base ?? end).nextIndex
      guard next == nil || entries.upperBound > needed else { continue }
      let last = summaries[number].maximumAppendTime ?? ages.now
      var first = try segment.firstAppendTime() ?? last
      // A leader whose clock is a little behind must not make records older than those before them.
      if case let before = segment.header.maximumAppendTime, before <= min(last, first.believable) {
        first = max(first, before)
      }
      var summary = Segment(
        entries: entries, bytes: summaries[number].bytes, times: min(first, last)...last,
        shares: known[entries]?.shares ?? [],
        hasDeletedTopic: known[entries]?.hasDeletedTopic ?? false, hasCopies: known[entries]?.hasCopies ?? false,
        scatter: known[entries]?.scatter ?? .none)
      if known[entries] == nil {
        let offsets = segment.base.nextOffset..<(next?.base ?? end).nextOffset
        let after = try next.map(log.partialCheckpoint) ?? committed
        // A server's committed state lags in this count, and may even be behind the tail's checkpoint.
        let logBytes = (next == nil && !offsets.isEmpty ? log.derivedState : after).manifest.logBytes
        summary.addShares(from: try log.partialCheckpoint(of: segment), to: after, log: offsets, logBytes: logBytes)
        if next != nil, summary.shares.count > 1, let index = try segment.open()?.partitions {
          summary.measureScatter(index, topics: after.topics, seekBytes: log.configuration.seekBytes)
        }
      }
      found.append(summary)
    }
    self.ages = ages
    state = committed
    segments = found
    if let header = all.last?.header {
      // A sole voter copies the checkpoint.
      let tables = 2 * Int(header.checkpointBytes) + (header.omitsLargeTables ? committed.largeTableBytes : 0)
      rollBytes = UInt64(tables + min(log.configuration.zeroedAheadBytes, LogState.leastZeroedBytes))
    }
    let (indexed, indexes) = try log.withCatalog { (catalog) throws(LogError) in
      (try surveyIndexes(catalog.indexes, log.merged), catalog.indexes)
    }
    let lacking = Set(log.merged.lacking)
    files = committed.manifest.files.compactMap { [untouchedIndexes] file in
      if let index = indexes[file], untouchedIndexes.contains(index.number) { return nil }
      return indexed[file]
        ?? (try? log.merged.runs(of: file)).map {
          File(
            file: file, directory: $0, isDamaged: lacking.contains(file),
            isStored: committed.manifest.stored[file] != nil)
        }
    }
    startsBySize = findStartsBySize(in: log)
  }
}

extension LogSurvey.Segment {
  fileprivate mutating func addShares(
    from before: DerivedState, to after: DerivedState, log: Range<Offset>, logBytes: UInt64
  ) {
    // Before topics, all of a segment is of `log`. Bytes are only counted from that upgrade on. If a topic was created
    // in the segment of the upgrade, a limit of size may therefore be exceeded by this one segment.
    add(
      .log, log,
      before.clusterVersion.has(.topics) || !after.topics.isUnused
        ? min(bytes, logBytes &- before.manifest.logBytes) : bytes)
    for partition in after.topics.partitions {
      let earlier = before.topics.partition(partition.number)
      let first = max(
        earlier?.nextOffset ?? Offset(0),
        after.mirrors.partition(partition.number, in: after.topics)?.firstOffset ?? Offset(0)
      )
      add(
        partition.number, min(first, partition.nextOffset)..<partition.nextOffset,
        partition.bytes &- (earlier?.bytes ?? 0))
    }
    hasCopies = after.mirrors.lastCopy >= entries.lowerBound
    let created = Int(after.topics.nextNumber.rawValue) - Int(before.topics.nextNumber.rawValue)
    hasDeletedTopic = after.topics.partitions.count < before.topics.partitions.count + created
    // Without the spare capacity that appending has left.
    shares = shares.map(\.self)
  }

  private mutating func add(_ partition: PartitionNumber, _ offsets: Range<Offset>, _ bytes: UInt64) {
    guard !offsets.isEmpty else { return }
    shares.append(LogSurvey.Share(partition: partition, bytes: max(1, UInt32(clamping: bytes)), offsets: offsets))
  }
}

extension Log {
  fileprivate func partialCheckpoint(of segment: Segment) throws(LogError) -> DerivedState {
    try withStore(of: segment) { store throws(LogError) in try store.partialCheckpoint() }
  }

  private func withStore(
    of segment: Segment, _ read: (Store) throws(LogError) -> DerivedState
  ) throws(LogError) -> DerivedState {
    try notingDamage { () throws(LogError) in
      guard let files = try segment.open() else { throw .elsewhere(why: "a segment was removed meanwhile") }
      if segment !== (try view().segments.last) { cache.used(segment) }
      return try read(files.store)
    }
  }

  /// The latest place at or before `index` for which the log knows the state; its start if there is none.
  package func checkpoint(before index: LogIndex) throws(LogError) -> (start: LogEnd, state: DerivedState) {
    let segments = try view().segments
    let segment = segments.last { $0.base.nextIndex <= index } ?? segments[0]
    return (segment.base, try withStore(of: segment) { store throws(LogError) in try store.checkpoint() })
  }

  /// The state after the entries before `index`, which must be flushed and not before the log's start.
  package func state(before index: LogIndex) throws(LogError) -> (end: LogEnd, state: DerivedState) {
    var (end, state) = try checkpoint(before: index)
    guard end.nextIndex <= index else {
      throw .indexOutOfRange(requested: index, start: end.nextIndex, end: flushedEnd.nextIndex)
    }
    while end.nextIndex < index {
      for entry in try read(from: end.nextIndex, maximumBytes: StoreCursor.scanWindow) where entry.index < index {
        state.apply(entry)
        end = end.after(entry)
      }
    }
    return (end, state)
  }
}

/// The state derived from the entries that are committed, and flushed in one replica's log.
package struct CommittedState: Sendable {
  package var state: DerivedState
  /// Behind the last of them.
  package var end: LogEnd

  package init(_ state: DerivedState, end: LogEnd) { (self.state, self.end) = (state, end) }
}
