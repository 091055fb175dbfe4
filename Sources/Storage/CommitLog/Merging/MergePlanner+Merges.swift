import LogFormat
import ReplicatedState

/// Chooses the files and segments of the next merge.
extension MergePlanner {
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
  /// This many files of about one size are joined, if they are small.
  static let smallFiles = 8
  /// Beyond ``segmentsAtOnce``, a merge takes no more offsets: 100 MB to sort if each is a batch.
  private static let offsetsAtOnce: UInt64 = 4 << 20
  /// Dropping one reads its whole index.
  private static let storedFilesAtOnce = 64
  /// The leader downloads a stored file to write it again, so only a quarter of it may be left.
  private static let liveShareOfStored: UInt64 = 4

  /// A cluster with `log` alone frees whole segments, and needs no merge for it.
  private var pressure: DiskSpace.Pressure { topics.isUnused ? .ample : limits.pressure }

  /// Refused producers do not fill the last segment, so what was deleted in it would stay.
  var isTailWasteful: Bool {
    guard pressure == .short, let tail = survey.segments.last else { return false }
    return tail.recordBytes > tallies[.tail]?.live ?? 0 || tallies[.tail]?.finishedJobs.isEmpty == false
  }

  /// Retention begins with a promotion, and only a merge gives copied batches their age.
  var hasPromotedTail: Bool {
    survey.segments.last.map { $0.hasCopies && survey.state.mirrors.lastPromotion >= $0.entries.lowerBound } ?? false
  }

  func isLost(_ segment: LogSurvey.Segment) -> Bool {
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
  func job(_ waitsForSpace: inout Bool) -> MergeJob? {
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

  var emptyJob: MergeJob {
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
  func add(_ indices: [Int], to job: inout MergeJob, if take: (Int) -> Bool) {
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

  var hasScatteredSegments: Bool { survey.segments.contains { $0.scatter != .none } }

  /// They wait until they fill a file, unless disk space is low.
  var segmentsToTier: [Int] {
    guard let policy = limits.tiering, TierPolicy.allowsMoreFiles(in: survey.state) else { return [] }
    let archived = availableSegments.filter { survey.segments[$0].entries.upperBound <= limits.archivedBefore }
    let bytes = archived.reduce(0) { $0 + survey.segments[$1].bytes }
    return bytes >= policy.jobBytes || limits.pressure != .ample ? archived : []
  }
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
