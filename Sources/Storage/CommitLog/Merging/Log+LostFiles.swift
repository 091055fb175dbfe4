package import LogFormat
import NIOCore
package import ReplicatedState

/// Giving up merged files that a restore cannot get. No server may have the log open.
extension Log {
  /// Any size will do, since the file has a row of 76 bytes for each gap and little else.
  static let gapFileBytes: UInt64 = 1 << 30

  /// Appends a merge that replaces these files by runs without records, which readers skip as they do after compaction. Topic
  /// `log` cannot have gaps, so its start moves past its last one.
  ///
  /// - Returns: the offsets whose records are missing from now on.
  package func replace(lost: [MergedFile]) throws(LogError) -> [PartitionOffsets] {
    let before = derivedState
    let (needed, now) = (before.topics.neededFrom, before.maximumAppendTime)
    var gaps = try gaps(in: merged.catalog, from: before.startOffsets, before: needed)
    // An index may still cover the offsets of a lost file.
    for file in lost where merged.isEvicted(file) { gaps += try merged.runs(of: file).map(\.run) }
    gaps.sort { ($0.partition, $0.offsets.lowerBound) < ($1.partition, $1.offsets.lowerBound) }
    var missing = gaps.map { (partition: $0.partition, offsets: $0.offsets) }
    if before.manifest.pending != nil { try appendOffline(.mergeChange(.abandon, timestamp: now)) }
    if let end = gaps.last(where: { $0.partition == .log })?.offsets.upperBound, end > before.retainedFrom {
      missing.append((.log, before.retainedFrom..<end))
      try appendOffline(.topicChange(.moveStarts(log: end, index: needed, partitions: [:]), timestamp: now))
    }
    let job = MergeJob(
      entries: needed..<needed, appendTimes: now...now, files: lost, now: now, fileBytes: Self.gapFileBytes,
      maximumKeys: 1)
    try appendOffline(.mergeChange(.begin(job), timestamp: now))
    guard let point = derivedState.manifest.pending else { preconditionFailure("\(job) does not fit the manifest") }
    let files = try write(gaps, for: point, of: CommittedState(before, end: acceptedEnd))
    try appendOffline(.mergeChange(.finish(point: point.index, files), timestamp: now))
    try flush()
    return before.topics.named(missing)
  }

  /// Appends an entry in the last entry's term, without flushing it.
  package func appendOffline(_ entry: RecordBatch) throws(LogError) {
    let end = acceptedEnd
    try append([
      entry.stamped(
        index: end.nextIndex, term: end.lastTerm, baseOffset: end.nextOffset, appendTime: derivedState.maximumAppendTime
      )
    ])
  }

  /// Writes runs without records as the result of a merge.
  func write(_ gaps: [Run], for point: MergePoint, of log: CommittedState) throws(LogError) -> [MergedFile] {
    var writer = MergedFileWriter(point, in: directory)
    let classes = Dictionary(grouping: gaps.filter(point.keeps)) {
      point.partitions[$0.partition]?.retentionClass ?? .cluster
    }
    for (retentionClass, runs) in classes.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
      for run in runs { try writer.addGap(run, in: retentionClass, of: log) }
    }
    return try writer.finish()
  }

  /// Runs without records for the offsets that merged files should cover and do not, by partition and offset. This needs no
  /// directory of a lost file.
  ///
  /// - Parameter index: The first entry that the files need not cover.
  func gaps(
    in catalog: MergedCatalog, from starts: [PartitionNumber: Offset], before index: LogIndex
  ) throws(LogError) -> [Run] {
    let (logEnd, merged) = try state(before: index)
    var gaps: [Run] = []
    for (partition, start) in starts.sorted(by: { $0.key < $1.key }) {
      let end = partition == .log ? logEnd.nextOffset : merged.topics.partition(partition)?.nextOffset ?? Offset(0)
      guard start < end else { continue }
      let runs =
        catalog.locations(of: partition, from: start).map { catalog[$0].stored.run }
        + catalog.spans(of: partition, from: start).map(\.span.run)
      var next = start
      func addGap(before offset: Offset, at time: Timestamp) {
        guard next < offset else { return }
        gaps.append(Run(partition: partition, offsets: next..<offset, times: time...time, cleanedThrough: next))
      }
      for run in runs.sorted(by: { $0.offsets.lowerBound < $1.offsets.lowerBound }) {
        addGap(before: run.offsets.lowerBound, at: run.times.lowerBound)
        next = max(next, run.offsets.upperBound)
      }
      addGap(before: end, at: merged.maximumAppendTime)
    }
    return gaps
  }
}

extension DerivedState {
  /// The first offset of each partition, and of `log`.
  var startOffsets: [PartitionNumber: Offset] {
    Dictionary(uniqueKeysWithValues: topics.partitions.map { ($0.number, $0.startOffset) } + [(.log, retainedFrom)])
  }
}

extension MergedFileWriter {
  /// Adds a run whose records are lost. It keeps the markers of earlier aborted records, because Kafka's consumers drop
  /// all that a producer has written until they see one.
  mutating func addGap(_ gap: Run, in retentionClass: RetentionClass, of log: CommittedState) throws(LogError) {
    try begin(gap, in: retentionClass)
    var markers: [(offset: Offset, producer: Int64)] = []
    for (producer, ranges) in log.state.transactions.aborts(in: gap.partition).ranges {
      for range in ranges where range.lowerBound < gap.offsets.lowerBound {
        let offset = Offset(range.upperBound.rawValue - 1)
        if gap.offsets.contains(offset) { markers.append((offset, producer)) }
      }
    }
    let time = gap.times.lowerBound
    for (offset, producer) in markers.sorted(by: { $0.offset < $1.offset }) {
      // Consumers match a marker by the producer's ID alone.
      let marker = TransactionMarker(producer: ProducerEpoch(id: producer, epoch: 0), commits: false)
      var batch = TopicBatch(marker, timestamp: time)
      batch.stamp(baseOffset: offset, term: log.end.lastTerm)
      try add(MergedBatch(contents: .topic(batch), appendTime: time), tombstone: nil)
    }
  }
}
