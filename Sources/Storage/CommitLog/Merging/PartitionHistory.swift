import LogFormat
import PlantedFaults
import ReplicatedState

/// The runs that one partition still has, and what its settings make of them.
struct PartitionHistory {
  enum Source: Hashable {
    /// Indices in the survey.
    case file(Int)
    case segment(Int)
    /// Several runs of stored files.
    case span
    /// The segment that is being written.
    case tail
  }

  /// The reasons to compact a run.
  struct Need {
    var isWorthwhile = false
    /// The topic's settings ask for compaction by now, whatever it costs.
    var isOverdue = false
    var needsErasing = false
  }

  let settings: TopicSettings
  let start: Offset
  /// The topic's `segment.ms`, if it applies.
  var segmentMilliseconds: UInt64?
  /// In the order of their offsets. Their times are dates by ``Ages``, and not their timestamps.
  private(set) var runs: [(run: Run, source: Source)] = []
  /// The bytes before each run, and of all.
  private var bytesBefore: [UInt64] = [0]
  /// Whether no file between the runs is missing or damaged.
  private(set) var isWhole = true
  /// Behind the last run in object storage; nil: there is none.
  private(set) var storedEnd: Offset?

  /// The sources of the runs whose timestamps are earlier than those of the run before them.
  private(set) var setBackSources: [Source] = []
  private var lastTimestamp = Timestamp.distantPast

  /// Behind the records that a mirror has copied.
  private let copiedEnd: Offset
  /// When the newest of those counts as appended; nil: none is left.
  private var newestCopy: Timestamp?

  init(_ settings: TopicSettings, start: Offset, copiedEnd: Offset = Offset(0)) {
    (self.settings, self.start, self.copiedEnd) = (settings, start, copiedEnd)
  }

  var bytes: UInt64 { bytesBefore[runs.count] }

  /// Takes what is new of the run: the first segment may still have what is in merged files.
  mutating func append(_ run: Run, in source: Source, datedBy ages: Ages, isSound: Bool, isStored: Bool = false) {
    let end = runs.last?.run.offsets.upperBound ?? start
    guard var live = run.suffix(from: end) else { return }
    if live.bytes > 0 {
      if run.times.upperBound < lastTimestamp, run.times.upperBound.believable < lastTimestamp {
        setBackSources.append(source)
      }
      lastTimestamp = run.times.upperBound
    }
    // Timestamps ascend within a run, but need not from one run of a span to the next.
    let latest = source == .span ? ages.latestDate(in: run.times) : ages.date(of: run.times.upperBound)
    var earliest = min(ages.likelyDate(of: run.times.lowerBound), latest)
    // A span across a step back has its lowest timestamp behind the step, but begins before its highest.
    if source == .span, case let ofHighest = ages.likelyDate(of: run.times.upperBound), ofHighest < earliest {
      earliest = min(ofHighest, runs.last?.run.times.lowerBound ?? ofHighest)
    }
    live.times = earliest...latest
    isWhole = isWhole && isSound && live.offsets.lowerBound == end
    if isStored { storedEnd = live.offsets.upperBound }
    if live.offsets.lowerBound < copiedEnd, live.bytes > 0 {
      newestCopy = max(newestCopy ?? live.times.upperBound, live.times.upperBound)
    }
    bytesBefore.append(bytes + live.bytes)
    runs.append((live, source))
  }

  /// Lets no run begin later than anything that follows it in the log. A timestamp that the clock has shown again has too
  /// late a date, with which an old run would crowd younger ones out of the cluster's limit.
  ///
  /// - Parameter segmentStarts: for each segment, the earliest date at which it or a later one begins.
  mutating func orderBeginnings(segmentStarts: [Timestamp]) {
    var next = Timestamp.distantFuture
    for index in runs.indices.reversed() where runs[index].run.bytes > 0 {
      let (run, source) = runs[index]
      let segmentStart: Timestamp? =
        switch source {
        case .tail: segmentStarts.last
        case .segment(let number): segmentStarts[number]
        case .file, .span: segmentStarts.first
        }
      next = min(next, run.times.lowerBound, segmentStart ?? next)
      runs[index].run.times = next...run.times.upperBound
    }
  }

  // MARK: Retention

  /// Records appended before this are too old; nil: none is.
  func expiry(by cluster: RetentionPolicy, now: Timestamp) -> Timestamp? {
    guard settings.cleanup != .compact else { return nil }
    if settings.followsQueues { return settings.retentionMilliseconds.map(now.earlier) }
    return settings.retentionMilliseconds.map(now.earlier) ?? cluster.maximumAge.map { now.advanced(by: .zero - $0) }
  }

  /// The times from which retention counts for a run. Kafka keeps a segment as long as its newest record, and does not tell where
  /// its segments end. So all copied records expire with the newest.
  func retentionTimes(of run: Run) -> ClosedRange<Timestamp> {
    guard let newestCopy, run.offsets.lowerBound < copiedEnd else { return run.times }
    return newestCopy...newestCopy
  }

  /// Returns the last of the oldest runs that were all appended before `expiry`.
  func lastRun(before expiry: Timestamp) -> Run? {
    lastRemovableRun { retentionTimes(of: runs[$0].run).upperBound < expiry }
  }

  /// Returns the last of the oldest runs that begin before `time`, and end by then.
  func lastRun(upTo time: Timestamp) -> Run? {
    if PlantedSpaceFault.wholeRunsGo.isPlanted { return lastRemovableRun { runs[$0].run.times.lowerBound <= time } }
    return lastRemovableRun {
      runs[$0].run.times.lowerBound < time && retentionTimes(of: runs[$0].run).upperBound <= time
    }
  }

  /// Returns the run after those, if its first records are from before `time`.
  func run(across time: Timestamp) -> (run: Run, source: Source)? {
    let end = lastRun(upTo: time)?.offsets.upperBound ?? start
    let next = runs.first { $0.run.bytes > 0 && $0.run.offsets.upperBound > end }
    return next.flatMap { retentionTimes(of: $0.run).lowerBound < time ? $0 : nil }
  }

  /// As in Kafka, a limit in bytes removes a run only if the rest still has that many.
  func lastRun(beyond limit: UInt64) -> Run? { lastRemovableRun { bytes - bytesBefore[$0 + 1] >= limit } }

  private func lastRemovableRun(_ isRemovable: (Int) -> Bool) -> Run? {
    var last: Run?
    for (index, (run, source)) in runs.enumerated() where run.bytes > 0 {
      guard source != .tail, isRemovable(index) else { break }
      last = run
    }
    return last
  }

  /// The first run that a limit in bytes keeps, and the bytes of those after it.
  func oldestRun(within limit: UInt64) -> (run: Run, laterBytes: UInt64)? {
    let index = runs.indices.first { bytes - bytesBefore[$0 + 1] < max(1, limit) }
    return index.map { (runs[$0].run, bytes - bytesBefore[$0 + 1]) }
  }

  /// Whether its records in the last segment have waited too long. Nothing else ends a segment that few write to.
  func isTailOverdue(by cluster: RetentionPolicy, now: Timestamp) -> Bool {
    guard let (run, source) = runs.last, source == .tail else { return false }
    let deadlines = [expiry(by: cluster, now: now), settings.needsKeys ? compactionDeadline(now: now) : nil]
    return deadlines.contains { deadline in deadline.map { run.times.lowerBound < $0 } ?? false }
  }

  /// The earliest time at which a run or the mark reaches one of the ages that this type goes by; nil: none ever will.
  func nextDeadline(by cluster: RetentionPolicy, mark: CleanMark?, now: Timestamp) -> Timestamp? {
    func deadline(of time: Timestamp, passing horizon: Timestamp) -> Timestamp? {
      guard time >= horizon else { return nil }
      return now.advanced(by: .microseconds(time.microseconds) - .microseconds(horizon.microseconds))
    }
    var horizons = [expiry(by: cluster, now: now)]
    var deadlines: [Timestamp?] = []
    if settings.needsKeys {
      horizons += [compactionDeadline(now: now), cleanableUntil(now: now)]
      deadlines.append(mark.flatMap { deadline(of: $0.time, passing: tombstoneDeadline(now: now)) })
    }
    for case let horizon? in horizons {
      let next = runs.lazy.map(\.run.times).filter { $0.upperBound >= horizon }
        .map { $0.lowerBound >= horizon ? $0.lowerBound : $0.upperBound }.min()
      deadlines.append(next.flatMap { deadline(of: $0, passing: horizon) })
    }
    return deadlines.compactMap(\.self).min()
  }

  // MARK: Compaction

  /// Records appended after this are too young for compaction; nil: none is.
  private func cleanableUntil(now: Timestamp) -> Timestamp? {
    settings.minimumLagMilliseconds.flatMap { $0 > 0 ? now.earlier(milliseconds: $0) : nil }
  }

  /// Behind the runs that compaction may look at: old enough, and before every open transaction.
  func cleanableEnd(stableEnd: Offset, now: Timestamp) -> Offset {
    let youngest = cleanableUntil(now: now)
    return runs.prefix { run, source in
      source != .tail && run.offsets.upperBound <= stableEnd && run.times.upperBound <= youngest ?? run.times.upperBound
    }.last?.run.offsets.upperBound ?? start
  }

  /// - Parameter erasedBefore: an erasure wants the records before this offset compared with all others.
  func need(
    of run: Run, in source: Source, for compaction: MergeJob.Compaction, erasedBefore: Offset, now: Timestamp
  ) -> Need {
    let isUncompacted = run.cleanedThrough < erasedBefore
    var need = Need(
      isOverdue: run.firstTombstone.map { $0 < compaction.tombstoneEnd } ?? false,
      needsErasing: isUncompacted && source == .tail)
    guard let backlog = backlog(of: run, before: compaction.end) else { return need }
    need.needsErasing = need.needsErasing || (isUncompacted && run.bytes > 0)
    need.isWorthwhile = backlog.bytes * MergePlanner.wasteShare >= bytes
    need.isOverdue = need.isOverdue || backlog.since < compactionDeadline(now: now)
    return need
  }

  /// The records before `end` that compaction has not compared a run with: their bytes, and when the first was appended.
  private func backlog(of run: Run, before end: Offset) -> (bytes: UInt64, since: Timestamp)? {
    let first = runs.sortedIndex { $0.run.offsets.upperBound <= run.cleanedThrough }
    let last = runs.sortedIndex { $0.run.offsets.upperBound <= end }
    guard first < last, let oldest = runs[first..<last].first(where: { $0.run.bytes > 0 }) else { return nil }
    return (bytesBefore[last] - bytesBefore[first], oldest.run.times.lowerBound)
  }

  /// Records appended before this must not wait for compaction any longer.
  private func compactionDeadline(now: Timestamp) -> Timestamp {
    let lag = settings.maximumLagMilliseconds ?? TopicSettings.defaultMaximumLagMilliseconds
    return now.earlier(milliseconds: min(lag, segmentMilliseconds ?? lag))
  }

  /// Tombstones that were marked by then have stayed long enough.
  private func tombstoneDeadline(now: Timestamp) -> Timestamp {
    now.earlier(milliseconds: settings.tombstoneMilliseconds ?? TopicSettings.defaultTombstoneMilliseconds)
      .earlier(milliseconds: settings.readLeaseMilliseconds)
  }

  func tombstoneEnd(by mark: CleanMark?, now: Timestamp) -> Offset {
    guard let mark, mark.time <= tombstoneDeadline(now: now) else { return Offset(0) }
    // The minimum lag may have been raised since the mark was set.
    return cleanableUntil(now: now) == nil
      ? mark.offset : min(mark.offset, cleanableEnd(stableEnd: Offset(.max), now: now))
  }

  /// A mark for tombstones that have done their work, once those of the present mark are gone.
  func nextMark(after mark: CleanMark?, now: Timestamp) -> CleanMark? {
    guard isWhole, let first = runs.compactMap(\.run.firstTombstone).min(), first >= mark?.offset ?? first,
      let clean = runs.map(\.run.cleanedThrough).min(), let end = runs.last?.run.offsets.upperBound, first < clean
    else { return nil }
    return CleanMark(offset: min(clean, end), time: now)
  }
}

extension Timestamp {
  fileprivate func earlier(milliseconds: UInt64) -> Timestamp {
    advanced(by: .zero - .milliseconds(milliseconds))
  }
}
