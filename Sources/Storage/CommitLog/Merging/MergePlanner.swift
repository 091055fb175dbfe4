package import LogFormat
import PlantedFaults
package import ReplicatedState

/// Plans a leader's next proposal to reclaim disk space: new start offsets, a merge, or the end of a segment. A value
/// without I/O.
package struct MergePlanner {
  package struct Plan: Sendable {
    /// To be proposed, in order.
    package var entries: [RecordBatch] = []
    /// The decisions that the entries carry out.
    package var deletions: [Deletion] = []
    /// nil: there is something to do, or would be with more space. Planning takes time for each partition in each segment, which an
    /// idle cluster should not spend.
    package var pause: Pause?
    /// The size of the segments and files that the erasure has yet to replace; 0: none.
    package var unerasedBytes: UInt64 = 0
    /// The topics that the erasure cannot compact or read for now, if nothing else is left to do.
    package var unerasableTopics: [String] = []
    /// Set by the caller once the erasure has nothing left to replace.
    package var remainders: [Erasure.Remainder] = []
    package var liveBytes: UInt64 = 0
    /// The topics with ``Limits/growingRuns`` from which a merge would otherwise remove records.
    package var waitingTopics: Set<String> = []
    /// The bytes that the entries make each member write for the sake of `segment.ms`, apart from new records.
    package var hurriedBytes: UInt64 = 0
  }

  /// A time in which planning again would find nothing to do, unless the log changes.
  package struct Pause: Sendable {
    fileprivate var limits: Limits
    fileprivate var period: Range<Timestamp>
    fileprivate var hasScatteredSegments: Bool

    package func holds(under limits: Limits, now: Timestamp) -> Bool {
      var limits = limits
      // No merge waits for space, so it does not matter how much there is.
      limits.spaceBytes = self.limits.spaceBytes
      limits.spareBytes = self.limits.spareBytes
      if !hasScatteredSegments { limits.allowsSorting = self.limits.allowsSorting }
      return limits == self.limits && period.contains(now)
    }
  }

  /// Dates change without an entry when a quorum's clocks reach the leader's.
  private static let longestPause = Duration.seconds(3600)
  /// Segments wait for whoever wants them until there are this many.
  private static let waitingSegments = 16

  /// The totals of one file or segment. Sizes are in bytes.
  struct Tally {
    var live: UInt64 = 0
    /// The part of `live` that compaction should process, and that finished jobs take.
    var dirty: UInt64 = 0
    var finishedJobs: [(partition: PartitionNumber, offsets: OffsetSet)] = []
    var partitions: [PartitionNumber] = []
    /// Those of them that a merge would compact.
    var compacted: [PartitionNumber] = []
    /// Those of them with ``Limits/growingRuns`` here.
    var growing: Set<PartitionNumber> = []
    /// A topic's settings ask for compaction by now, whatever it costs.
    var isOverdue = false
    /// That setting may be `segment.ms`.
    var isHurried = false
    /// The number of live offsets in the runs that have records. Unlike bytes, they tell exactly whether a start has
    /// moved into a run.
    var liveOffsets: UInt64 = 0
    /// It has removed or superseded records that the erasure asks for.
    var needsErasing = false
    /// It has live runs beside those of `partitions`.
    var hasSpans = false
    /// It is stored, and a topic in it has become compacted since.
    var mustReturn = false
    /// It has a run whose timestamps are earlier than those of the run before it.
    var followsSetBack = false

    var isDead: Bool { partitions.isEmpty && !hasSpans }
    var jobRangeCount: Int { finishedJobs.reduce(0) { $0 + $1.offsets.ranges.count } }
  }

  let survey: LogSurvey
  let limits: Limits
  let now: Timestamp
  /// The size of the records between the start and end offsets of all partitions.
  package private(set) var liveBytes: UInt64 = 0
  /// The records that retention removes from the starts of partitions.
  var expiredRecords: [Deletion] = []
  /// The first sealed segment that has records behind those.
  var firstNeeded = Int.max
  var isTailOverdue = false
  /// Among the partitions that have records and a retention by age.
  var shortestRetention: Duration?
  /// While disk space is short: the bytes of each partition in object storage, and those on the disks alone.
  var placement: [PartitionNumber: (stored: UInt64, local: UInt64)] = [:]
  private var marks: [PartitionNumber: CleanMark] = [:]
  var compactions: [PartitionNumber: MergeJob.Compaction] = [:]
  /// The compactions that wait although they are due, and those of them that an erasure needs.
  private var hasBlockedCompaction = false
  private var unerasable: [PartitionNumber: UInt64] = [:]
  /// See ``Plan/waitingTopics``.
  private var waitingPartitions: Set<PartitionNumber> = []
  var tallies: [PartitionHistory.Source: Tally] = [:]

  var topics: TopicTable { survey.state.topics }
  var manifest: Manifest { survey.state.manifest }

  package init(_ survey: LogSurvey, _ limits: Limits, now: Timestamp) {
    (self.survey, self.limits, self.now) = (survey, limits, now)
    let crowdedOut = limits.retention.maximumBytes.flatMap(survey.timeOfCut)
    let finished = survey.state.finishedOffsets
    for (index, file) in survey.files.enumerated() where file.summarized.count > 0 {
      tallies[.file(index)] = Tally(
        live: file.summarized.bytes, liveOffsets: file.summarized.storedOffsets, hasSpans: true)
    }
    for (number, history) in PartitionHistories(survey) {
      tally(history, of: number)
      retain(history, of: number, crowdedOut: crowdedOut, finished: finished[number])
    }
    if let target = limits.erasure { findRemovedRecords(for: target) }
    for run in survey.unreadableRuns { unerasable[run.partition, default: 0] += 1 }
  }

  package var plan: Plan {
    var plan = proposal
    plan.liveBytes = liveBytes
    plan.waitingTopics = Set(waitingPartitions.compactMap { topics.topic(of: $0)?.name.rawValue })
    return plan
  }

  private var proposal: Plan {
    let purges = purges
    // A topic's records count as live until its purge, so a sweep must not end before that, also not during a hold.
    let unpurgedBytes: UInt64 = purges.isEmpty ? 0 : 1
    guard !limits.isHeld else {
      var waitsForSpace = false
      let entries = entriesDuringHold(&waitsForSpace)
      return Plan(
        entries: entries, pause: entries.isEmpty && !waitsForSpace ? pause : nil,
        unerasedBytes: max(unpurgedBytes, unerasedBytes))
    }
    // By themselves: all else depends on what they free.
    guard purges.isEmpty else { return plan(purging: purges) }
    let starts = starts
    // A merge is planned by the starts that come before it.
    var (next, entries) = (self, [RecordBatch]())
    var deletions: [Deletion] = []
    if topics.verdict(on: starts) == .next {
      deletions = expiredRecords
      var survey = survey
      survey.state.apply(starts)
      next = MergePlanner(survey, limits, now: now)
      entries.append(.topicChange(starts, timestamp: now))
    }
    let isTailLost = survey.segments.last.map(isLost) == true
    if isTailOverdue || isTailWasteful || hasPromotedTail || isTailLost || next.tallies[.tail]?.needsErasing == true {
      // First, for any entry before it would make the segment young again.
      entries.insert(.mergeChange(.endSegment, timestamp: now), at: 0)
    }
    var waitsForSpace = hasBlockedCompaction || survey.hasUnreadJobs
    let waitsForCalm = hasScatteredSegments && SortPolicy.isBusy(survey.segments, now: now)
    let job = next.job(&waitsForSpace)
    let changes: [MergeChange?] = [marks.isEmpty ? nil : .mark(marks), job.map { .begin($0) }]
    entries += changes.compactMap { change in change.map { .mergeChange($0, timestamp: now) } }
    if entries.isEmpty, let purge = purgeForSpace { return plan(purging: [purge]) }
    return Plan(
      entries: entries, deletions: deletions, pause: entries.isEmpty && !waitsForSpace && !waitsForCalm ? pause : nil,
      unerasedBytes: next.unerasedBytes,
      unerasableTopics: entries.isEmpty ? topics.names(of: unerasable.keys).map(\.topic.rawValue) : [],
      hurriedBytes: hurriedBytes(merging: job?.files ?? []))
  }

  private func hurriedBytes(merging inputs: [MergedFile]) -> UInt64 {
    var bytes = tallies[.tail]?.isHurried == true ? survey.rollBytes : 0
    for (index, file) in survey.files.enumerated() where tallies[.file(index)]?.isHurried == true {
      if inputs.contains(file.file) { bytes += file.file.bytes }
    }
    return bytes
  }

  private func plan(purging purges: [Deletion]) -> Plan {
    var plan = Plan(deletions: purges, unerasedBytes: max(1, unerasedBytes))
    for case .topic(let id, _) in purges.map(\.subject) {
      plan.entries.append(.topicChange(.delete(id: id), timestamp: now))
    }
    return plan
  }

  /// Tiering goes on, or the disks would fill. Its merges move no start and compact nothing, so every record stays readable.
  private func entriesDuringHold(_ waitsForSpace: inout Bool) -> [RecordBatch] {
    guard manifest.pending == nil, !PlantedTierFault.holdStopsTiering.isPlanted else { return [] }
    // Before a cluster's first plan, the table does not know where the segments begin.
    let first = max(topics.neededFrom, survey.segments.first?.entries.lowerBound ?? topics.neededFrom)
    let starts = TopicChange.moveStarts(log: survey.start(of: .log) ?? topics.logStart, index: first, partitions: [:])
    var (job, written) = (emptyJob, UInt64(0))
    job.entries = first..<first
    add(segmentsToTier, to: &job) { index in
      written += tallies[.segment(index)]?.live ?? 0
      waitsForSpace = written > limits.spaceBytes
      return !waitsForSpace
    }
    guard !job.entries.isEmpty else { return [] }
    return (topics.verdict(on: starts) == .next ? [.topicChange(starts, timestamp: now)] : [])
      + [.mergeChange(.begin(job), timestamp: now)]
  }

  private var pause: Pause {
    let purge = topics.deletedTopics.compactMap(\.deletedAt).map(survey.ages.date).min()?.advanced(
      by: limits.undeleteWindow)
    let latest = now.advanced(by: limits.savesMemory ? JoinPolicy.longestPause : Self.longestPause)
    let end = PartitionHistories(survey).reduce(max(now, min(latest, purge ?? latest))) { end, next in
      min(end, next.history.nextDeadline(by: limits.retention, mark: mark(of: next.number), now: now) ?? end)
    }
    return Pause(limits: limits, period: now..<end, hasScatteredSegments: hasScatteredSegments)
  }

  // MARK: What there is

  private func mark(of number: PartitionNumber) -> CleanMark? {
    manifest.marks[number].map { CleanMark(offset: $0.offset, time: survey.ages.date(of: $0.time)) }
  }

  private mutating func tally(_ history: PartitionHistory, of number: PartitionNumber) {
    liveBytes += history.bytes
    if limits.pressure == .short {
      let stored = history.runs.reduce(0) { $0 + (isStored($1.source) ? $1.run.bytes : 0) }
      placement[number] = (stored, history.bytes - stored)
    }
    for source in history.setBackSources { tallies[source, default: Tally()].followsSetBack = true }
    for (run, source) in history.runs where source != .span {
      tallies[source, default: Tally()].live += run.bytes
      tallies[source]?.partitions.append(number)
      tallies[source]?.liveOffsets += run.storedOffsets
      if history.settings.needsKeys, case .file(let index) = source, survey.files[index].isStored {
        tallies[source]?.mustReturn = true
      }
    }
    if history.settings.needsKeys { tallyCompaction(history, of: number) } else { tallyJobs(history, of: number) }
  }

  private mutating func tallyCompaction(_ history: PartitionHistory, of number: PartitionNumber) {
    guard history.isWhole, history.storedEnd == nil, let partition = topics.partition(number) else { return }
    let compaction = MergeJob.Compaction(
      end: history.cleanableEnd(stableEnd: survey.state.transactions.stableEnd(of: partition), now: now),
      tombstoneEnd: history.tombstoneEnd(by: mark(of: number), now: now))
    marks[number] = history.nextMark(after: mark(of: number), now: now)
    let erasedBefore = limits.erasure?.topics.partition(number)?.nextOffset ?? Offset(0)
    let needs = history.runs.map {
      history.need(of: $0.run, in: $0.source, for: compaction, erasedBefore: erasedBefore, now: now)
    }
    let isSkipped = limits.skipped.contains(.compaction(number))
    compactions[number] = compaction
    for ((run, source), need) in zip(history.runs, needs) {
      let isGrowing = grows(run)
      if isGrowing { tallies[source]?.growing.insert(number) }
      if isGrowing, need.isWorthwhile || need.isOverdue || need.needsErasing { waitingPartitions.insert(number) }
      guard !isGrowing, !isSkipped else {
        hasBlockedCompaction = hasBlockedCompaction || need.isOverdue || need.needsErasing
        if need.needsErasing { unerasable[number, default: 0] += run.bytes }
        continue
      }
      tallies[source]?.compacted.append(number)
      if need.isWorthwhile { tallies[source]?.dirty += run.bytes }
      if need.isOverdue { tallies[source]?.isOverdue = true }
      if need.isOverdue, history.segmentMilliseconds != nil, source != .tail { tallies[source]?.isHurried = true }
      if need.needsErasing { tallies[source]?.needsErasing = true }
    }
  }

  private mutating func tallyJobs(_ history: PartitionHistory, of number: PartitionNumber) {
    guard survey.removableJobs[number] != nil else { return }
    // The topic's own age keeps finished jobs for longer.
    let youngest = history.expiry(by: limits.retention, now: now)
    for (run, source) in history.runs where source != .span {
      guard youngest.map({ history.retentionTimes(of: run).upperBound < $0 }) ?? true,
        let jobs = survey.jobs(in: run, of: source)
      else { continue }
      let needsErasing = limits.erasure?.finishedJobs[number].map { !jobs.finished.intersection($0).isEmpty } ?? false
      guard !grows(run) else {
        waitingPartitions.insert(number)
        if needsErasing { unerasable[number, default: 0] += run.bytes }
        continue
      }
      tallies[source]?.dirty += jobs.finishedBytes(of: run)
      tallies[source]?.finishedJobs.append((number, jobs.finished))
      if needsErasing { tallies[source]?.needsErasing = true }
    }
  }

  private func grows(_ run: Run) -> Bool { limits.growingRuns[run.partition]?.contains(run.offsets) ?? false }

  /// The indices of the sealed segments that are needed, and that nobody waits for.
  var availableSegments: [Int] {
    survey.segments.indices.dropLast().filter { index in
      let end = survey.segments[index].entries.upperBound
      return end > topics.neededFrom
        && (end <= limits.wantedFrom || survey.segments.count - index > Self.waitingSegments
          || limits.erasure?.waitsForReaders == false)
    }
  }

  // MARK: Erasure

  /// Marks the files and segments that need erasing. Those written since the target have none of the records that were
  /// removed before it.
  private mutating func findRemovedRecords(for target: Erasure.Target) {
    func check(_ source: PartitionHistory.Source, storedOffsets: UInt64, isForced: Bool = false) {
      guard isForced || storedOffsets > tallies[source]?.liveOffsets ?? 0 else { return }
      tallies[source, default: Tally()].needsErasing = true
    }
    for (index, file) in survey.files.enumerated() where file.file.point < target.index {
      check(.file(index), storedOffsets: file.storedOffsets)
    }
    for (index, segment) in survey.segments.enumerated() {
      let (source, first) = (survey.source(ofSegment: index), segment.entries.lowerBound)
      if first < target.forcedBefore {
        check(source, storedOffsets: 0, isForced: true)
      } else if first < target.index {
        let stored = segment.shares.reduce(0) { $0 + segment.run(of: $1).storedOffsets }
        check(source, storedOffsets: stored, isForced: segment.hasDeletedTopic)
      }
    }
  }

  /// Segments leave from the front, so those before one that needs erasing count too.
  private var unerasedBytes: UInt64 {
    guard limits.erasure != nil else { return 0 }
    let last = survey.segments.indices.last { tallies[survey.source(ofSegment: $0)]?.needsErasing == true } ?? -1
    let files = survey.files.indices.filter { tallies[.file($0)]?.needsErasing == true }
    // A file that cannot be read here may have anything.
    let known = survey.files.reduce(survey.untouchedBytes) { $0 + $1.file.bytes }
    let unread = max(manifest.bytes, known) - known
    let sizes: [UInt64] =
      survey.segments.prefix(last + 1).map(\.bytes) + files.map { survey.files[$0].file.bytes }
    return (sizes + unerasable.values).reduce(unread + (survey.hasUnreadJobs ? 1 : 0), +)
  }
}
