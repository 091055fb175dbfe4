package import LogFormat
import PlantedFaults
package import ReplicatedState

/// Plans a leader's next proposal to reclaim disk space: new start offsets, a merge, or the end of a segment. A value
/// without I/O.
package struct MergePlanner {
  package struct Limits: Equatable, Sendable {
    package var retention: RetentionPolicy
    package var segmentBytes: UInt64
    /// The usual time between two plans.
    package var interval = Duration.zero
    /// The number of bytes that a merge may write, set by the fullest disk in the quorum with the most free space.
    package var spaceBytes = UInt64.max
    /// The part of that which may stay in use afterwards.
    package var spareBytes = UInt64.max
    /// The pressure on that same disk.
    package var pressure = DiskSpace.Pressure.ample
    /// While producers are refused, its ``DiskSpace/missingBytes``.
    package var missingBytes: UInt64 = 0
    /// A follower or the archive still wants the entries from here on.
    package var wantedFrom = LogIndex(.max)
    /// A table of these takes 48 MiB.
    package var maximumKeys: UInt32 = 1_500_000
    /// During a ``RetentionHold``, only the merges for tiering are proposed.
    package var isHeld = false
    package var erasure: Erasure.Target?
    /// How long a deleted topic can come back.
    package var undeleteWindow = ErasureSchedule.longestUndeleteWindow
    /// With it, all segments become files, so that they can be stored.
    package var tiering: TierPolicy?
    /// The first entry that the archive lacks. Merging for tiering waits for it, since no file could be stored meanwhile.
    package var archivedBefore = LogIndex(.max)
    /// Whether the disks have space to spare, and no voter would have to fetch the files.
    package var allowsSorting = true
    /// The parts of merges that have failed lately.
    package var skipped: Set<MergePart> = []
    /// Merges remove no records from the runs within these offsets, because that has enlarged them too much.
    package var growingRuns: [PartitionNumber: OffsetSet] = [:]
    /// Whether `segment.ms` hurries the compaction of small partitions.
    package var followsSegmentTime = true
    /// A merge writes one file again or takes segments, so that a failure tells which is to blame.
    package var takesOnePart = false
    /// A member has lost its oldest segments up to this entry. It can get their records back only as merged files.
    package var lostBefore = LogIndex(0)
    /// Whether segments are sorted and old runs are joined only so that the members need less memory.
    package var savesMemory = false

    package init(retention: RetentionPolicy, segmentBytes: UInt64) {
      (self.retention, self.segmentBytes) = (retention, segmentBytes)
    }
  }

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
  /// Bytes are written again once a quarter of them can go. With the space of one merge, that keeps a disk within one and a half
  /// times what is alive.
  static let wasteShare: UInt64 = 4
  /// When disk space is low, once a sixteenth can go. When producers are refused, whatever can go is worth it.
  private static let wasteShareWhenLow: UInt64 = 16
  /// One merge writes an eighth of what is alive, and at most this many segments' worth.
  private static let (jobShare, largestJobSegments): (UInt64, UInt64) = (8, 64)
  /// The segments of one merge, and the size of the largest file. Sorting takes 24 bytes of memory for each of their batches.
  private static let segmentsAtOnce: UInt64 = 4
  /// The cluster's limit in bytes counts a run from its first record, so one merge takes about this share of the limit at most.
  private static let clusterLimitShare: UInt64 = 8
  /// Segments wait for whoever wants them until there are this many.
  private static let waitingSegments = 16
  /// Each takes the event loop time that grows with all tables.
  private static let purgesAtOnce = 16
  /// This many files of about one size are joined, if they are small.
  static let smallFiles = 8
  /// Beyond ``segmentsAtOnce``, a merge takes no more offsets: 100 MB to sort if each is a batch.
  private static let offsetsAtOnce: UInt64 = 4 << 20
  /// Dropping one reads its whole index.
  private static let storedFilesAtOnce = 64
  /// The leader downloads a stored file to write it again, so only a quarter of it may be left.
  private static let liveShareOfStored: UInt64 = 4

  /// The totals of one file or segment. Sizes are in bytes.
  private struct Tally {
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

  private let survey: LogSurvey
  private var limits: Limits
  private let now: Timestamp
  /// The size of the records between the start and end offsets of all partitions.
  package private(set) var liveBytes: UInt64 = 0
  /// The records that retention removes from the starts of partitions.
  private var expiredRecords: [Deletion] = []
  /// The first sealed segment that has records behind those.
  private var firstNeeded = Int.max
  private var isTailOverdue = false
  /// Among the partitions that have records and a retention by age.
  private var shortestRetention: Duration?
  /// While disk space is short: the bytes of each partition in object storage, and those on the disks alone.
  private var placement: [PartitionNumber: (stored: UInt64, local: UInt64)] = [:]
  private var marks: [PartitionNumber: CleanMark] = [:]
  private var compactions: [PartitionNumber: MergeJob.Compaction] = [:]
  /// The compactions that wait although they are due, and those of them that an erasure needs.
  private var hasBlockedCompaction = false
  private var unerasable: [PartitionNumber: UInt64] = [:]
  /// See ``Plan/waitingTopics``.
  private var waitingPartitions: Set<PartitionNumber> = []
  private var tallies: [PartitionHistory.Source: Tally] = [:]

  private var topics: TopicTable { survey.state.topics }
  private var manifest: Manifest { survey.state.manifest }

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
  private var availableSegments: [Int] {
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

  // MARK: Retention

  private mutating func retain(
    _ history: PartitionHistory, of number: PartitionNumber, crowdedOut: Timestamp?, finished: Offset?
  ) {
    var start = history.start
    if let (end, rule) = expiry(of: history, number, crowdedOut: crowdedOut, finished: finished), end > start {
      expiredRecords.append(Deletion(.records(number, start..<end), by: rule))
      start = end
    }
    for case (let run, .segment(let index)) in history.runs where run.offsets.upperBound > start {
      firstNeeded = min(firstNeeded, index)
      break
    }
    if history.bytes > 0, let retention = history.expiry(by: limits.retention, now: now).map(time(since:)) {
      shortestRetention = min(retention, shortestRetention ?? retention)
    }
    guard history.isTailOverdue(by: limits.retention, now: now) else { return }
    isTailOverdue = true
    if history.segmentMilliseconds != nil { tallies[.tail]?.isHurried = true }
  }

  /// Returns the furthest offset before which a rule deletes the partition's records.
  private func expiry(
    of history: PartitionHistory, _ number: PartitionNumber, crowdedOut: Timestamp?, finished: Offset?
  ) -> (end: Offset, rule: Deletion.Rule)? {
    var found: [(end: Offset, rule: Deletion.Rule)] = []
    if let expiry = history.expiry(by: limits.retention, now: now), let run = history.lastRun(before: expiry) {
      let youngest = history.retentionTimes(of: run).upperBound
      found.append((run.offsets.upperBound, .age(time(since: youngest), limit: time(since: expiry))))
    }
    if history.settings.followsQueues {
      // The topic's own age keeps finished jobs for longer.
      let oldEnough = history.settings.retentionMilliseconds == nil ? Offset(.max) : found.first?.end ?? Offset(0)
      return finished.map { (min(oldEnough, $0), .finishedJobs) }
    }
    if let limit = history.settings.keptBytes {
      for case let end? in [history.lastRun(beyond: limit)?.offsets.upperBound, survey.startsBySize[number]] {
        found.append((end, .size(limit: limit)))
      }
    }
    if history.settings.followsCluster, let limit = limits.retention.maximumBytes, let crowdedOut {
      let withinRun = survey.cut?.time == crowdedOut ? survey.cut?.starts[number] : nil
      for case let end? in [history.lastRun(upTo: crowdedOut)?.offsets.upperBound, withinRun] {
        found.append((end, .clusterSize(limit: limit)))
      }
    }
    return found.max { $0.end < $1.end }
  }

  private func time(since date: Timestamp) -> Duration {
    .microseconds(now.microseconds) - .microseconds(date.microseconds)
  }

  /// The deleted topics that are to go for good.
  private var purges: [Deletion] {
    let all = topics.deletedTopics.compactMap { topic in
      rule(forPurging: topic).map { Deletion(.topic(topic.id, topic.name), by: $0) }
    }
    return Array(all.prefix(Self.purgesAtOnce))
  }

  private func rule(forPurging topic: Topic) -> Deletion.Rule? {
    guard let deletedAt = topic.deletedAt else { return nil }
    let age = time(since: survey.ages.date(of: deletedAt))
    return age >= limits.undeleteWindow ? .undeleteWindow(age: age, limit: limits.undeleteWindow) : nil
  }

  /// The last resort of refused producers: the largest deleted topic, if purging such topics would let them go on.
  /// Quotas do not count deleted topics, so one team's could otherwise stop all others for a day.
  private var purgeForSpace: Deletion? {
    guard limits.pressure == .short else { return nil }
    let sizes = topics.deletedTopics.map { (topic: $0, bytes: bytesFreed(byPurging: $0)) }
    guard let largest = sizes.max(by: { $0.bytes < $1.bytes }), largest.bytes > 0,
      sizes.reduce(0, { $0 + $1.bytes }) >= limits.missingBytes
    else { return nil }
    return Deletion(.topic(largest.topic.id, largest.topic.name), by: .diskSpace)
  }

  /// A topic whose records are in object storage keeps its chance to come back, unless it also fills a segment's worth of the disks.
  private func bytesFreed(byPurging topic: Topic) -> UInt64 {
    let bytes = topic.partitions.compactMap { placement[$0] }
    let local = bytes.reduce(0) { $0 + $1.local }
    return bytes.allSatisfy { $0.stored == 0 } || local >= limits.segmentBytes ? local : 0
  }

  private func isStored(_ source: PartitionHistory.Source) -> Bool {
    if case .file(let index) = source { survey.files[index].isStored } else { source == .span }
  }

  private var starts: TopicChange {
    var starts: [PartitionNumber: Offset] = [:]
    for case .records(let number, let offsets) in expiredRecords.map(\.subject) { starts[number] = offsets.upperBound }
    // A merge that is under way needs its entries.
    let lastNeedless = manifest.pending == nil ? availableSegments.last { $0 < firstNeeded } : nil
    let index = lastNeedless.map { survey.segments[$0].entries.upperBound } ?? survey.segments.first?.entries.lowerBound
    let log = starts.removeValue(forKey: .log) ?? survey.start(of: .log) ?? topics.logStart
    return .moveStarts(log: log, index: max(index ?? topics.neededFrom, topics.neededFrom), partitions: starts)
  }

  // MARK: Merging

  /// A cluster with `log` alone frees whole segments, and needs no merge for it.
  private var pressure: DiskSpace.Pressure { topics.isUnused ? .ample : limits.pressure }

  /// Refused producers do not fill the last segment, so what was deleted in it would stay.
  private var isTailWasteful: Bool {
    guard pressure == .short, let tail = survey.segments.last else { return false }
    return tail.recordBytes > tallies[.tail]?.live ?? 0 || tallies[.tail]?.finishedJobs.isEmpty == false
  }

  /// Retention begins with a promotion, and only a merge gives copied batches their age.
  private var hasPromotedTail: Bool {
    survey.segments.last.map { $0.hasCopies && survey.state.mirrors.lastPromotion >= $0.entries.lowerBound } ?? false
  }

  private func isLost(_ segment: LogSurvey.Segment) -> Bool {
    max(segment.entries.lowerBound, topics.neededFrom) < limits.lostBefore
  }

  private static func isWorthMerging(_ waste: UInt64, of all: UInt64, under pressure: DiskSpace.Pressure) -> Bool {
    switch pressure {
    case .ample: waste > 0 && waste * wasteShare >= all
    case .low: waste > 0 && waste * wasteShareWhenLow >= all
    case .short: waste > 0
    }
  }

  /// Merges that free much come first.
  ///
  /// - Parameter waitsForSpace: set if something was left out for lack of disk space.
  private func job(_ waitsForSpace: inout Bool) -> MergeJob? {
    guard manifest.pending == nil else { return nil }
    if let job = job(under: .ample, &waitsForSpace) { return job }
    if pressure != .ample, let job = job(under: pressure, &waitsForSpace) { return job }
    return jobOfStoredFiles(&waitsForSpace) ?? jobThatJoinsRuns
  }

  /// It takes no segments, whose young runs would keep its files from being joined again.
  private var jobThatJoinsRuns: MergeJob? {
    guard limits.savesMemory else { return nil }
    let candidates = survey.files.enumerated().filter { index, file in
      !file.isDamaged && !file.isStored && !limits.skipped.contains(.file(file.file))
        && tallies[.file(index)]?.followsSetBack != true
    }
    var job = emptyJob
    job.files = JoinPolicy(maximumBytes: min(budget, limits.spaceBytes), now: now)
      .filesToJoin(among: candidates.map(\.element))
    return job.files.isEmpty ? nil : job
  }

  private var budget: UInt64 {
    min(max(liveBytes / Self.jobShare, limits.segmentBytes), Self.largestJobSegments * limits.segmentBytes)
  }

  private var emptyJob: MergeJob {
    var job = MergeJob(
      entries: topics.neededFrom..<topics.neededFrom, appendTimes: now...now, now: now,
      fileBytes: limits.tiering?.fileBytes ?? min(budget, Self.segmentsAtOnce * limits.segmentBytes),
      maximumKeys: limits.maximumKeys)
    job.method = .keptCodecs
    return job
  }

  /// By themselves and last, because they need the store and free no disk space.
  private func jobOfStoredFiles(_ waitsForSpace: inout Bool) -> MergeJob? {
    var (job, needed) = (emptyJob, UInt64(0))
    var rangeCount = 0
    for (index, file) in survey.files.enumerated() where file.isStored && !limits.skipped.contains(.file(file.file)) {
      guard let tally = tallies[.file(index)], needed < job.fileBytes,
        MergeJob.takes(tally.jobRangeCount, after: rangeCount),
        tally.needsErasing || tally.mustReturn
          || (tally.live < file.recordBytes && tally.live * Self.liveShareOfStored <= file.recordBytes)
      else { continue }
      guard needed + file.file.bytes + tally.live <= limits.spaceBytes else {
        waitsForSpace = true
        continue
      }
      needed += file.file.bytes + tally.live
      job.files.append(file.file)
      job.remove(tally.finishedJobs, from: tally.live, counting: &rangeCount)
      if tally.followsSetBack { job.keepRunsApart() }
    }
    return job.files.isEmpty ? nil : job
  }

  private func job(under pressure: DiskSpace.Pressure, _ waitsForSpace: inout Bool) -> MergeJob? {
    var job = emptyJob
    var written: UInt64 = 0
    var rangeCount = 0
    var growing: Set<PartitionNumber> = []
    func take(_ sources: [PartitionHistory.Source], within limit: UInt64) -> Bool {
      let taken = sources.compactMap { tallies[$0] }
      let bytes = taken.reduce(0) { $0 + $1.live }
      let ranges = taken.reduce(0) { $0 + $1.jobRangeCount }
      guard bytes == 0 || (written < limit && MergeJob.takes(ranges, after: rangeCount)) else { return false }
      // A merge compacts all its runs of a partition, so those that grow must not be in one with the others.
      guard growing.isDisjoint(with: taken.flatMap(\.compacted)),
        taken.flatMap(\.growing).allSatisfy({ job.compactions[$0] == nil })
      else { return false }
      guard bytes == 0 || written + bytes <= limits.spaceBytes else {
        waitsForSpace = true
        return false
      }
      written += bytes
      growing.formUnion(taken.flatMap(\.growing))
      if taken.contains(where: \.followsSetBack) { job.keepRunsApart() }
      for number in taken.lazy.flatMap(\.compacted) { job.compactions[number] = compactions[number] }
      job.remove(taken.flatMap(\.finishedJobs), from: written, counting: &rangeCount)
      return true
    }
    // Lost segments are merged by themselves, because fewer members than a quorum may make the result.
    var repair = job
    add(availableSegments.filter { isLost(survey.segments[$0]) }, to: &repair) { take([.segment($0)], within: .max) }
    if !repair.entries.isEmpty {
      (job.entries, job.appendTimes) = (repair.entries, repair.appendTimes)
      return job
    }
    for indices in filesToMerge(smallBelow: job.fileBytes / UInt64(Self.smallFiles), under: pressure)
    where take(indices.map { .file($0) }, within: limits.takesOnePart ? 1 : budget) {
      job.files += indices.map { survey.files[$0].file }
    }
    if limits.skipped.contains(.segments) || (limits.takesOnePart && !job.files.isEmpty) {
      return job.files.isEmpty ? nil : job
    }
    let (useful, tiered) = (segmentsToMerge(under: pressure), segmentsToTier)
    var segments = job
    add(useful.count >= tiered.count ? useful : tiered, to: &segments) { take([.segment($0)], within: .max) }
    (job.entries, job.appendTimes) = (segments.entries, segments.appendTimes)
    return job.files.isEmpty && job.entries.isEmpty ? nil : job
  }

  /// Adds as many of the segments as one merge reads, and stops at the first that `take` refuses.
  private func add(_ indices: [Int], to job: inout MergeJob, if take: (Int) -> Bool) {
    var (read, offsets): (UInt64, UInt64) = (0, 0)
    let shareOfLimit = limits.retention.maximumBytes.map { max($0 / Self.clusterLimitShare, 1) } ?? .max
    for index in indices {
      let segment = survey.segments[index]
      offsets = segment.shares.reduce(offsets) { $0 &+ segment.run(of: $1).storedOffsets }
      let isFew = read < Self.segmentsAtOnce * limits.segmentBytes
      let fits =
        limits.tiering.map { read < $0.jobBytes && (isFew || offsets <= Self.offsetsAtOnce) }
        ?? (isFew && read < shareOfLimit)
      // A merge would give the records after a step back the timestamp from before it.
      let ascends = job.entries.isEmpty || continues(job.appendTimes, with: segment.times)
      guard fits, ascends, take(index) else { break }
      let earliest = job.entries.isEmpty ? segment.times.lowerBound : job.appendTimes.lowerBound
      job.appendTimes = earliest...max(earliest, segment.times.upperBound)
      job.entries = job.entries.lowerBound..<segment.entries.upperBound
      read += segment.bytes
    }
  }

  /// A segment that ended when the clock went back has timestamps beyond its times. A merge that also reaches the
  /// clock's correction would pass them on to the younger records in between.
  private func continues(_ times: ClosedRange<Timestamp>, with next: ClosedRange<Timestamp>) -> Bool {
    guard times.upperBound <= next.lowerBound.believable else { return false }
    let ages = survey.ages
    guard ages.clockEverWentBack else { return true }
    let withoutSteps = times.lowerBound.advanced(by: ages.age(of: times.lowerBound) - ages.age(of: next.upperBound))
    return max(withoutSteps, next.upperBound) <= min(withoutSteps, next.upperBound).believable
  }

  /// Indices of files, in groups that are merged together or not at all. The oldest come first, so that each gets its turn.
  private func filesToMerge(smallBelow smallBytes: UInt64, under pressure: DiskSpace.Pressure) -> [[Int]] {
    var (groups, storedCount) = ([[Int]](), 0)
    var small: [[Int]: [Int]] = [:]
    for (index, file) in survey.files.enumerated() {
      let tally = tallies[.file(index)] ?? Tally()
      let isSkipped = limits.skipped.contains(.file(file.file))
      guard tally.isDead ? !(isSkipped && file.isStored) : !(file.isDamaged || file.isStored || isSkipped) else {
        continue
      }
      let all = file.recordBytes
      let waste = all - min(all, tally.live) + tally.dirty
      let isRequired = tally.isDead || tally.isOverdue || tally.needsErasing
      if isRequired || Self.isWorthMerging(waste, of: all, under: pressure) {
        storedCount += file.isStored ? 1 : 0
        if !file.isStored || storedCount <= Self.storedFilesAtOnce { groups.append([index]) }
      } else if file.file.bytes < smallBytes, tally.growing.isEmpty,
        tally.jobRangeCount <= MergeJob.maximumJobRanges / Self.smallFiles
      {
        // Runs that grow would be compacted with those of the other files.
        // A file that was cut for its many ranges of jobs stays so until they are gone.
        // Sizes within a factor of eight: a byte is then written again only a few times.
        small[[Int(file.file.retentionClass.rawValue), file.file.bytes.leadingZeroBitCount / 3], default: []].append(
          index)
      }
    }
    return groups + small.values.filter { $0.count >= Self.smallFiles }.sorted { $0[0] < $1[0] }
  }

  /// Segments leave from the front only. So they are judged together, and stay as they are unless enough is to be gained.
  private func segmentsToMerge(under pressure: DiskSpace.Pressure) -> [Int] {
    var (all, waste): (UInt64, UInt64) = (0, 0)
    var (lastUseful, lastToErase, isOverdue) = (-1, -1, false)
    for index in availableSegments {
      let (segment, tally) = (survey.segments[index], tallies[.segment(index)] ?? Tally())
      let records = segment.recordBytes
      // The headers of entries alone are no reason; entries without records are, where they take most of it.
      let stored = records * Self.wasteShare < segment.bytes ? segment.bytes : records
      let gain = stored - min(stored, tally.live) + tally.dirty
      all += stored
      waste += gain
      if gain > 0 || tally.isOverdue || segment.hasCopies { lastUseful = index }
      if tally.needsErasing { lastToErase = index }
      isOverdue = isOverdue || tally.isOverdue || segment.hasCopies
    }
    let shouldMerge = isOverdue || Self.isWorthMerging(waste, of: all, under: pressure)
    let useful = availableSegments.filter { $0 <= max(shouldMerge ? lastUseful : -1, lastToErase) }
    return useful.isEmpty ? segmentsToSort : useful
  }

  /// Sorting can always wait. So it takes no entries from a follower or the archive, and leaves half of the manifest to
  /// other merges. Tiering sorts all segments anyway, into larger files.
  private var segmentsToSort: [Int] {
    guard limits.allowsSorting, limits.tiering == nil,
      manifest.files.count < Manifest.maximumFiles(in: survey.state.clusterVersion) / 2
    else { return [] }
    let candidates = availableSegments.filter { survey.segments[$0].entries.upperBound <= limits.wantedFrom }
    var policy = SortPolicy(
      groupBytes: (Self.segmentsAtOnce - 1) * limits.segmentBytes, liveBytes: liveBytes,
      shortestRetention: shortestRetention, isBusy: SortPolicy.isBusy(survey.segments, now: now))
    policy.sortsAll = limits.savesMemory && survey.hasManyShares
    return Array(candidates.prefix(policy.countToSort(of: candidates.map { survey.segments[$0] })))
  }

  private var hasScatteredSegments: Bool { survey.segments.contains { $0.scatter != .none } }

  /// They wait until they fill a file, unless disk space is low.
  private var segmentsToTier: [Int] {
    guard let policy = limits.tiering, TierPolicy.allowsMoreFiles(in: survey.state) else { return [] }
    let archived = availableSegments.filter { survey.segments[$0].entries.upperBound <= limits.archivedBefore }
    let bytes = archived.reduce(0) { $0 + survey.segments[$1].bytes }
    return bytes >= policy.jobBytes || limits.pressure != .ample ? archived : []
  }
}

/// Something that can make a merge fail, and that later merges can do without.
package enum MergePart: Hashable, Sendable {
  case file(MergedFile)
  case compaction(PartitionNumber)
  case segments
}

extension MergeJob {
  /// A run is dated by its latest timestamp, so it must not take in records from after a step back of the clock. Runs
  /// are joined by their age at the job's time, and none has any at this one.
  fileprivate mutating func keepRunsApart() { now = .distantPast }

  /// Whether a merge that has `count` ranges of jobs takes an input with more. If it could not name them all, it would copy
  /// that input for little gain. The first such input must be taken all the same.
  fileprivate static func takes(_ ranges: Int, after count: Int) -> Bool {
    count == 0 || count + ranges <= maximumJobRanges
  }

  /// Adds as many of the finished jobs as a merge can name. If some are left, it cuts its result into files that one merge
  /// each can finish. Otherwise all of it would be written again for every ``maximumJobRanges``.
  ///
  /// - Parameter bytes: the size of the records that the merge copies.
  fileprivate mutating func remove(
    _ jobs: [(partition: PartitionNumber, offsets: OffsetSet)], from bytes: UInt64, counting rangeCount: inout Int
  ) {
    for (number, offsets) in jobs {
      for range in offsets.ranges.prefix(max(0, Self.maximumJobRanges - rangeCount)) {
        finishedJobs[number, default: OffsetSet()].insert(range)
      }
      rangeCount += offsets.ranges.count
    }
    guard rangeCount > Self.maximumJobRanges else { return }
    // The ranges are not spread evenly. A file that still gets too many is cut again.
    let rangesInFile = Self.maximumJobRanges / 4 * 3
    fileBytes = min(fileBytes, bytes / UInt64(rangeCount / rangesInFile + 1) + 1)
  }
}
