package import LogFormat
import NIOCore
import ReplicatedState

extension Log {
  /// Finds the range that a search should read next. It reads no records, unless a ``TimeIndex`` has to be rebuilt.
  ///
  /// - Parameter readAhead: told where a rebuild will go on reading from object storage.
  package func nextStep(
    of search: TimeSearch, in partition: PartitionNumber, readAhead: @escaping (Offset) -> Void = { _ in }
  ) throws(LogError) -> TimeSearch.Step {
    guard !search.isFinished else { return .finished }
    return try withCatalog { (catalog) throws(LogError) -> TimeSearch.Step in
      guard catalog.missing.isEmpty, isContiguous else { throw .notFetchedYet }
      let view = try self.view()
      var finder = RangeFinder(log: self, catalog: catalog, partition: partition, search: search, readAhead: readAhead)
      let outcome: Result<TimeSearch.Step, LogError>
      do throws(LogError) { outcome = .success(try finder.nextStep(in: view)) } catch { outcome = .failure(error) }
      // A concurrent truncation may have looked like damage.
      guard try self.view().truncations == view.truncations else { return .askAgain }
      return try outcome.get()
    }
  }
}

/// Goes from the summaries of segments, files and spans down to one range, and opens only those whose summary could have a better one.
private struct RangeFinder {
  /// A step that has rebuilt indexes from this much ends, so that other readers get the thread and the caller can give up.
  private static let rebuiltBytesInStep = 32 << 20

  private enum Source {
    /// They are in one file, and follow each other without a gap.
    case runs([LocatedRun], Range<Offset>)
    case span(RunIndex.Span, RunIndex)
    case sealedSegment(Segment, next: StoreHeader)
    case lastSegment([TimedRange])

    /// nil for a segment, which comes after all files.
    var offsets: Range<Offset>? {
      switch self {
      case .runs(_, let offsets): offsets
      case .span(let span, _): span.offsets
      case .sealedSegment, .lastSegment: nil
      }
    }

    var start: Offset { offsets?.lowerBound ?? Offset(.max) }
  }

  private let log: Log
  private let catalog: MergedCatalog
  private let partition: PartitionNumber
  private let search: TimeSearch
  private let readAhead: (Offset) -> Void
  private var found: TimedRange?
  /// Some source could not be looked at in this step, so ``found`` means nothing.
  private var isInterrupted = false
  private var rebuiltBytes = 0

  init(
    log: Log, catalog: MergedCatalog, partition: PartitionNumber, search: TimeSearch,
    readAhead: @escaping (Offset) -> Void
  ) {
    (self.log, self.catalog, self.partition) = (log, catalog, partition)
    (self.search, self.readAhead) = (search, readAhead)
  }

  private var indexes: TimeIndexes { log.merged.times }

  mutating func nextStep(in view: Log.View) throws(LogError) -> TimeSearch.Step {
    guard let last = try view.segments.last?.open()?.partitions.timedRanges(of: partition) else { return .askAgain }
    var sources = Self.sources(of: catalog.locations(of: partition, from: Offset(0)).map { catalog[$0] })
    sources += catalog.spans(of: partition, from: Offset(0)).map { Source.span($0.span, $0.index) }
    sources.sort { $0.start < $1.start }
    for (segment, next) in zip(view.segments, view.segments.dropFirst())
    where next.base.nextIndex > catalog.end ?? LogIndex(0) {
      sources.append(.sealedSegment(segment, next: next.header))
    }
    try visit(sources + [.lastSegment(last)])
    return isInterrupted ? .askAgain : found.map { .read($0) } ?? .finished
  }

  private static func sources(of runs: [LocatedRun]) -> [Source] {
    runs.chunks { $0.file == $1.file && $0.stored.run.offsets.upperBound == $1.stored.run.offsets.lowerBound }
      .map { runs in
        let (first, last) = (runs[runs.startIndex].stored.run, runs[runs.endIndex - 1].stored.run)
        return .runs(Array(runs), first.offsets.lowerBound..<last.offsets.upperBound)
      }
  }

  // MARK: Searching

  /// - Parameter all: in the order of their offsets.
  private mutating func visit(_ all: [Source]) throws(LogError) {
    let search = search
    var sources = all.filter { source in source.offsets.map { search.firstUnread(in: $0) != nil } ?? true }
    if search.time == nil {
      var summaries: [TimedRange] = []
      for source in sources { summaries.append(try summary(of: source)) }
      sources = zip(sources, summaries).sorted { search.prefers($0.1, to: $1.1) }.map(\.0)
    }
    for source in sources {
      // No index is read or rebuilt behind the first range that is late enough.
      if search.time != nil, let found, source.start >= found.offsets.lowerBound { return }
      let summary = try summary(of: source)
      if !isInterrupted, improvement(in: summary) != nil { try open(source) }
    }
  }

  private func improvement(in range: TimedRange) -> TimedRange? {
    guard let candidate = search.candidate(in: range) else { return nil }
    return found.map { search.prefers(candidate, to: $0) } ?? true ? candidate : nil
  }

  private mutating func open(_ source: Source) throws(LogError) {
    let ranges: [TimedRange]
    switch source {
    case .span(let span, let index): return try open(span, of: index)
    case .lastSegment(let all): ranges = all
    case .runs, .sealedSegment: ranges = try entry(of: source, withRanges: true)?.ranges ?? []
    }
    for range in ranges { found = improvement(in: range) ?? found }
  }

  private mutating func open(_ span: RunIndex.Span, of index: RunIndex) throws(LogError) {
    let runs = try log.merged.runs(of: span, in: index, catalog)
    let sources = Self.sources(of: runs)
    try visit(sources)
    let summaries = sources.compactMap { indexes.summary(key(of: $0)) }
    // A later catalog may count runs that this one leaves out.
    guard runs.count == span.entries.count, summaries.count == sources.count else { return }
    let summary = TimedRange(offsets: span.offsets, latest: summaries.reduce(.distantPast) { max($0, $1.latest) })
    indexes.remember(summary, as: key(of: .span(span, index)))
  }

  // MARK: Summaries

  private mutating func summary(of source: Source) throws(LogError) -> TimedRange {
    if case .lastSegment(let ranges) = source { return TimedRange(covering: ranges) }
    let key = key(of: source)
    if let known = indexes.summary(key) { return known }
    if case .span(let span, _) = source { return TimedRange(offsets: span.offsets, latest: .distantFuture) }
    guard let summary = try entry(of: source, withRanges: false)?.summary else { return .empty }
    indexes.remember(summary, as: key)
    return summary
  }

  private func key(of source: Source) -> TimeIndexes.Key {
    if case .span(let span, let index) = source { return .span(index: index.number, entry: span.entries.lowerBound) }
    return .row(owner(of: source), partition, source.offsets)
  }

  private func owner(of source: Source) -> TimeIndex.Owner {
    switch source {
    case .runs(let runs, _): .merged(runs[0].file)
    case .sealedSegment(let segment, let next): TimeIndex.Owner(segment: segment.header, before: next)
    case .span, .lastSegment: preconditionFailure("only a file or a sealed segment has an index of timestamps")
    }
  }

  private typealias Entry = (summary: TimedRange, ranges: [TimedRange])

  /// Rebuilds what the index lacks of the source. nil: the step is interrupted.
  private mutating func entry(of source: Source, withRanges: Bool) throws(LogError) -> Entry? {
    guard !isInterrupted else { return nil }
    let end = source.offsets?.upperBound ?? Offset(0)
    let known = try savedEntry(of: source, withRanges: withRanges)
    if let known, known.summary.offsets.upperBound >= end { return known }
    if rebuiltBytes < Self.rebuiltBytesInStep {
      switch source {
      case .runs(let runs, let offsets):
        try rebuild(runs, from: max(offsets.lowerBound, known?.summary.offsets.upperBound ?? Offset(0)))
      case .sealedSegment(let segment, let next): try rebuild(segment, before: next)
      case .span, .lastSegment: break
      }
      let rebuilt = try savedEntry(of: source, withRanges: withRanges)
      if let rebuilt, rebuilt.summary.offsets.upperBound >= end { return rebuilt }
    }
    isInterrupted = true
    return nil
  }

  private func savedEntry(of source: Source, withRanges: Bool) throws(LogError) -> Entry? {
    try indexes.reading(owner(of: source)) { (index) throws(LogError) -> Entry? in
      // The index of a segment is complete, so a partition without a row has no records there.
      guard let row = try index.row(of: partition, at: source.start) else { return (.empty, []) }
      guard !index.hasUnknownBounds || row.summary.latest < .distantFuture else { return nil }
      return (row.summary, withRanges ? try index.ranges(of: row) : [])
    }
  }

  // MARK: Rebuilding

  /// Reads only this partition's runs, so that a lookup in a small topic does not download the large ones beside it.
  private mutating func rebuild(_ runs: [LocatedRun], from start: Offset) throws(LogError) {
    var (builder, bytes, failure) = (TimedRangeBuilder(from: start), rebuiltBytes, LogError?.none)
    do throws(LogError) {
      for run in runs where run.stored.run.offsets.upperBound > start {
        let isComplete = try log.merged.reading(run) { (reader) throws(LogError) in
          try reader.forEachBatch(of: run.stored, from: start) { batch in
            builder.add(batch)
            bytes += batch.buffer.readableBytes
            return bytes < Self.rebuiltBytesInStep
          }
        }
        guard isComplete else { break }
        builder.cover(upTo: run.stored.run.offsets.upperBound)
      }
    } catch { failure = error }
    rebuiltBytes = bytes
    if !builder.ranges.isEmpty { try indexes.add([partition: builder.ranges], to: runs[0].file) }
    guard let failure else { return }
    guard case .needsChunks = failure else { throw failure }
    readAhead(builder.end)
    // A step waits for object storage only until it has made progress, because a long one would count as a stall of the store.
    if rebuiltBytes == 0 { throw failure }
  }

  private mutating func rebuild(_ segment: Segment, before next: StoreHeader) throws(LogError) {
    guard let store = try segment.open()?.store else { return }
    log.cache.used(segment)
    // Its last entries may not be flushed yet, and the index has to cover them too.
    let size = try store.file.size()
    var (cursor, times) = (store.scan(to: FilePosition(size)), SegmentTimeRanges())
    while case .batch(let entry, let position) = try cursor.next() {
      entry.forEachStoredBatch(at: position, decompressing: true) { times.add($0) }
    }
    guard cursor.expected == next.base else {
      throw store.damaged(at: cursor.position, "its entries end before the next segment begins at \(next.base)")
    }
    rebuiltBytes += Int(size)
    let owner = TimeIndex.Owner(segment: segment.header, before: next)
    indexes.replace(owner, by: times.all)
    // Retention may have removed the segment, and its index before this one was written.
    if try segment.open() == nil { indexes.discard(owner) }
  }
}
