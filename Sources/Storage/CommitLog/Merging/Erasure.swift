package import LogFormat
package import ReplicatedState

/// A leader's sweeps, which take removed records off all disks however little space that frees. A value without I/O.
///
/// The log does not say when a record was removed. So a sweep erases all that was removed before it began, and sweeps begin often
/// enough to meet the deadline. That also bounds their cost: a byte is written once for each sweep, not for each removal.
///
/// An early sweep destroys nothing, so sweeps and their alert go by the calendar. Whatever can still come back goes by ``Ages``.
package struct Erasure: Sendable {
  /// The scope of an erasure, as given to the planner.
  package struct Target: Equatable, Sendable {
    /// Segments and files from before this entry are to have no removed records.
    var index: LogIndex
    /// As of `index`. Compaction is to reach these ends.
    var topics: TopicTable
    /// The jobs that were finished by then.
    package internal(set) var finishedJobs: [PartitionNumber: OffsetSet] = [:]
    /// Entries before this are merged in any case: another member has them in one segment with removed records.
    var forcedBefore = LogIndex(0)
    var waitsForReaders = true

    /// The time before which removed records are erased, by a sweep that began at `start`. It spares deleted topics.
    fileprivate func erases(before start: Timestamp) -> Timestamp {
      min(start, topics.deletedTopics.compactMap(\.deletedAt).first ?? start)
    }
  }

  /// Removed records that a sweep had to leave, because they cannot go without others.
  package struct Remainder: Sendable {
    /// They were appended by this date, and so were not removed much earlier.
    let appended: Timestamp
    /// The time at which ``Ages`` gave that date. No clock may have shown the date itself, so it cannot be dated again.
    private let found: Timestamp
    let text: String

    init(_ partition: String, appended: Timestamp, found: Timestamp, reason: String) {
      self.appended = appended
      self.found = found
      text = "in \(partition), \(reason)"
    }

    fileprivate func age(by ages: Ages) -> Duration {
      .microseconds(found.microseconds - appended.microseconds) + ages.calendarAge(of: found)
    }
  }

  /// The state of the files on one member's disk.
  package struct Disk: Sendable {
    /// The generation of the manifest of which it has every file, and no older one; nil: it lacks some.
    var completeAt: LogIndex?
    /// nil: its release does not say.
    var firstSegment: Range<LogIndex>?

    package init(completeAt: LogIndex?, firstSegment: Range<LogIndex>?) {
      (self.completeAt, self.firstSegment) = (completeAt, firstSegment)
    }
  }

  private struct Sweep {
    var target: Target
    let start: Timestamp
    /// A hold stops the sweep, so its wait for followers and the archive begins when the hold ends.
    var lastHeld: Timestamp?
    var isMerging = true
    var remainingBytes: UInt64?
    /// Only these topics are left, and they cannot be compacted or read for now.
    var blockedTopics: [String] = []
    /// Once the merges are done: a disk that begins here and has these files has no removed records.
    var result: (neededFrom: LogIndex, generation: LogIndex)?
    var unfinishedMembers: [String] = []
    var remainders: [Remainder] = []
  }

  private let schedule: ErasureSchedule?
  /// Records that were removed before this time, or before this entry, are on no member's disk.
  package private(set) var erasedBefore: Timestamp
  package private(set) var erasedIndex = LogIndex(0)
  /// The time by which ``erasedBefore`` may be too late, until a sweep has ended.
  private var doubt = Duration.zero
  /// The deleted topic that has waited longest for its purge.
  private var oldestDeleted: (name: TopicName, time: Timestamp)?
  private var lastStart: Timestamp
  private var sweep: Sweep?
  /// Those of the last sweep that has ended, the oldest first.
  private var remainders: [Remainder] = []

  /// - Parameters:
  ///   - schedule: nil: sweeps begin on request only.
  ///   - erasedBefore: from the members' notes. nil: they have none, and the deadline counts from now.
  package init(_ schedule: ErasureSchedule?, erasedBefore: Timestamp?, now: Timestamp) {
    self.schedule = schedule
    let noted = erasedBefore ?? now
    // A time from a clock that was ahead says nothing. A made-up one would be dated by whichever clock has shown it.
    if noted > now.believable { doubt = schedule?.sweepInterval ?? .zero }
    self.erasedBefore = noted > now.believable ? now : noted
    lastStart = self.erasedBefore.advanced(by: .zero - doubt)
  }

  /// nil: the planner has nothing to do for a sweep.
  package var target: Target? { sweep?.isMerging == true ? sweep?.target : nil }

  package var isSweeping: Bool { sweep != nil }

  /// When the next sweep begins without a request.
  package var nextStart: Timestamp? { schedule.map { lastStart.advanced(by: $0.sweepInterval) } }

  /// Begins a sweep if it is time. One that only waits for members or for blocked topics gives way, so that they hold up no other.
  ///
  /// - Parameter requested: an administrator wants what was removed before this entry erased.
  package mutating func advance(
    _ committed: CommittedState, requested: LogIndex, isHeld: Bool = false,
    ages: Ages
  ) {
    let now = ages.now
    let isRequested = requested > max(erasedIndex, sweep?.target.index ?? erasedIndex)
    // After the clock has gone back, nothing tells how long ago the last sweep began.
    let isDue = nextStart.map { $0 <= now || lastStart > now.believable } == true
    oldestDeleted = committed.state.topics.deletedTopics.first.flatMap { topic in
      topic.deletedAt.map { (topic.name, $0) }
    }
    if isRequested || (isDue && (target == nil || sweep?.blockedTopics.isEmpty == false)) || followsLatePurge(ages) {
      sweep = Sweep(target: Target(index: committed.end.nextIndex, topics: committed.state.topics), start: now)
      sweep?.target.finishedJobs = committed.state.removableJobs
      lastStart = now
    }
    if isHeld { sweep?.lastHeld = now }
    // The end of this wait leaves a gap in the backup, so a step of the clock must not bring it nearer.
    if let start = sweep?.lastHeld ?? sweep?.start, let schedule {
      sweep?.target.waitsForReaders = ages.age(of: start) <= schedule.segmentTimeout
    }
  }

  /// Whether a topic that the last sweep had to spare is gone, later than the schedule allows for. Sleeps lengthen its wait.
  private func followsLatePurge(_ ages: Ages) -> Bool {
    guard let schedule, sweep == nil, oldestDeleted.map({ $0.time > erasedBefore }) ?? true else { return false }
    return ages.calendarAge(of: erasedBefore) > schedule.sweepInterval + schedule.undeleteWindow
  }

  /// - Parameter remainingBytes: of a plan for ``target`` that was made by `state`.
  package mutating func planned(
    remainingBytes: UInt64, blockedTopics: [String] = [], remainders: [Remainder] = [], by state: DerivedState
  ) {
    guard var sweep, sweep.isMerging else { return }
    sweep.blockedTopics = blockedTopics
    sweep.remainders = remainders
    (sweep.remainingBytes, sweep.isMerging) = (remainingBytes, remainingBytes > 0)
    if !sweep.isMerging, sweep.result == nil { sweep.result = (state.topics.neededFrom, state.manifest.generation) }
    self.sweep = sweep
  }

  /// Ends the sweep if all members have followed its merges.
  ///
  /// - Parameter disks: of all members, by name; nil for one that does not answer.
  package mutating func confirm(by disks: [(name: String, disk: Disk?)], neededFrom: LogIndex) {
    guard var sweep, !sweep.isMerging, let result = sweep.result else { return }
    sweep.unfinishedMembers = []
    for (name, disk) in disks {
      let segment = disk?.firstSegment
      let hasFiles = disk?.completeAt.map { $0 >= result.generation } ?? false
      let keepsEntries = segment.map { $0.lowerBound < result.neededFrom } ?? false
      if !hasFiles || keepsEntries { sweep.unfinishedMembers.append(name) }
      // Each replica has its own borders between segments.
      if keepsEntries, let end = segment?.upperBound, end > neededFrom {
        (sweep.target.forcedBefore, sweep.isMerging) = (max(sweep.target.forcedBefore, end), true)
      }
    }
    guard sweep.unfinishedMembers.isEmpty else { return self.sweep = sweep }
    (erasedBefore, erasedIndex, self.sweep) = (sweep.target.erases(before: sweep.start), sweep.target.index, nil)
    doubt = .zero
    remainders = sweep.remainders.sorted { $0.appended < $1.appended }
  }

  /// Describes the removed records that the last sweep has left; nil: it has erased all.
  package var remainder: String? {
    let others = remainders.count > 1 ? " (and \(remainders.count - 1) more such cases)" : ""
    return remainders.first.map { $0.text + others }
  }

  /// A human-readable description of the sweep's remaining work.
  package var progress: String? {
    guard let sweep else { return nil }
    guard sweep.isMerging else { return "waiting for " + sweep.unfinishedMembers.joined(separator: ", ") }
    if let obstacle { return obstacle }
    return sweep.remainingBytes.map { "merging: \(($0 + (1 << 20) - 1) >> 20) MiB to go" } ?? "planning"
  }

  private var obstacle: String? {
    guard let topics = sweep?.blockedTopics, let first = topics.first else { return nil }
    return "topic \(first)\(topics.count > 1 ? " and \(topics.count - 1) more" : "") cannot be erased, because its "
      + "merges fail, lack disk space or cannot read object storage: see 'logctl log status' and the leader's log"
  }

  /// Why removed records may be on a disk after their deadline. The same text for as long as the cause lasts.
  package func problem(isHeld: Bool, ages: Ages) -> String? {
    guard let schedule else { return nil }
    let hold = "the hold keeps removed records on the disks: 'logctl cluster resume' ends it"
    if let oldestDeleted, ages.calendarAge(of: oldestDeleted.time) > schedule.diskDeadline,
      isHeld || ages.age(of: oldestDeleted.time) < schedule.undeleteWindow
    {
      if isHeld { return hold }
      return "deleted topic \(oldestDeleted.name) can still come back, because a sleep, a step of the clock or recent "
        + "downtime does not count toward its purge: "
        + "'logctl topics delete \(oldestDeleted.name) --purge' erases it"
    }
    guard let sweep, ages.calendarAge(of: erasedBefore) + doubt > schedule.diskDeadline else {
      return remainders.first.flatMap { $0.age(by: ages) > schedule.diskDeadline ? remainder : nil }
    }
    if !sweep.isMerging {
      return "\(sweep.unfinishedMembers.joined(separator: ", ")) may still have removed records: start such a member, "
        + "or remove it and wipe its disk"
    }
    return isHeld
      ? hold
      : obstacle
        ?? "merges have not yet taken removed records off the disks: check the free space in 'logctl log status', or raise "
        + "--merge-rate"
  }
}
