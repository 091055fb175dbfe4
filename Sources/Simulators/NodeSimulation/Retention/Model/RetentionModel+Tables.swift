/// The promises about deleted topics, the offsets of groups, schemas and backups.
extension RetentionModel {
  private static let longestUndeleteWindow = Duration.days(1)
  /// A deleted topic takes this part of a short erasure deadline.
  private static let undeleteShare = 7

  private var undeleteWindow: Duration { min(Self.longestUndeleteWindow, rules.erasureMargin / Self.undeleteShare) }

  /// The longest window among the voters applies, once the leader has heard from that voter.
  private var safestUndeleteWindow: Duration {
    rules.hasOddVoter ? min(Self.longestUndeleteWindow, erasureDeadline / Self.undeleteShare) : undeleteWindow
  }

  private var erasureDeadline: Duration { rules.erasureMargin + (rules.archiveRetention ?? .zero) }

  mutating func setState(of topic: Int, to state: ModelTopic.State) {
    contents.topics[topic].state = state
    contents.topics[topic].changedAt = time.now
    contents.topics[topic].grounds = nil
    guard state == .purged else { return }
    for place in places(in: topic) { self[place].goneAt = time.now }
    for name in contents.queues.keys { remove(topic: topic, from: name) }
    for name in contents.groups.keys { contents.groups[name]?.offsets[topic] = nil }
  }

  mutating func commit(_ offset: Int, in topic: Int, of name: String) {
    var offsets = contents.groups[name]?.offsets ?? [:]
    offsets[topic] = offset
    contents.groups[name] = Group(offsets: offsets, usedAt: time.now)
  }

  /// A user has deleted a subject permanently.
  mutating func deleteSchemas(of subject: String, mayTrim: Bool) throws(RetentionFinding) {
    let grounds = Grounds.find { mayTrim && !isHeld(granting: $0) ? "a permanent deletion" : nil }
    try noteLoss(of: "a schema", Fate(grounds: grounds, overdueBy: nil)) { _ in
      "\(subject) was deleted without the right, or during a hold"
    }
    contents.schemas = contents.schemas.mapValues { $0 == subject ? nil : $0 }
  }

  /// A longer hold in the backup applies instead.
  mutating func holdAfterRestore() {
    contents.holds.append(Hold(since: time.now, duration: .days(1)))
  }

  mutating func reviewTables() {
    func grounds(_ rule: String, if applies: (RetentionException?) -> Bool) -> Grounds? {
      Grounds.find { !isHeld(granting: $0) && applies($0) ? rule : nil }
    }
    for number in topics(.deleted) {
      let topic = contents.topics[number]
      contents.topics[number].grounds =
        grounds("a deleted topic on short disks") { _ in areDisksShort }
        ?? grounds("the time to undelete") { time.mayHavePassed(undeleteWindow, since: topic.changedAt, granting: $0) }
        ?? topic.grounds
    }
    for (name, group) in contents.groups {
      let idle = time.now.runningTime - group.usedAt.runningTime + Timeline.tolerance
      let found = grounds("an idle group") { _ in idle >= rules.offsetsRetention }
      contents.groups[name]?.grounds = found ?? group.grounds
    }
    for (index, backup) in backups.enumerated() {
      backups[index].grounds =
        grounds("the archive's retention") {
          time.mayHavePassed(rules.archiveRetention ?? .zero, since: backup.time.now, granting: $0)
        } ?? backup.grounds
    }
  }

  func fate(ofDeleted topic: ModelTopic) -> Fate {
    Fate(
      grounds: topic.grounds,
      overdueBy: isOverdue(safestUndeleteWindow, since: topic.changedAt) ? "the time to undelete" : nil)
  }

  func fate(of group: Group) -> Fate {
    let isIdle = [group.usedAt, hinderedUntil].allSatisfy {
      time.hasSurelyRun(for: rules.offsetsRetention + Self.slack, since: $0)
    }
    let isOverdue = isIdle && isOverdue(rules.offsetsRetention, since: group.usedAt)
    return Fate(grounds: group.grounds, overdueBy: isOverdue ? "an idle group" : nil)
  }

  func fate(ofSchema id: Int) -> Fate {
    contents.schemas[id] == .some(nil) ? .mustBeGone(rule: "a permanent deletion") : .mustBeKept
  }

  /// An old backup may stay, unless it has a record whose deadline for erasure is over.
  func fate(of backup: Backup) -> Fate {
    let deadline = erasureDeadline
    let hasErasedRecord = zip(backup.contents.topics, contents.topics).contains { then, now in
      then.state == .live
        && zip(then.partitions, now.partitions).flatMap { zip($0, $1) }.contains { then, now in
          guard then.isPresent, then.grounds == nil, let goneAt = now.goneAt else { return false }
          // A member that is down delays erasure.
          return isOverdue(deadline, since: goneAt)
            && [goneAt, hinderedUntil].allSatisfy { time.hasSurelyRun(for: deadline, since: $0) }
        }
    }
    return Fate(grounds: backup.grounds, overdueBy: hasErasedRecord ? "the archive's retention" : nil)
  }

  var overdueInTables: RetentionFinding? {
    for topic in contents.topics where topic.state == .deleted {
      if case .mustBeGone = fate(ofDeleted: topic) {
        return RetentionFinding("a deleted topic is purged", describe(topic))
      }
    }
    for (name, group) in contents.groups.sorted(by: { $0.key < $1.key }) {
      if case .mustBeGone = fate(of: group) { return RetentionFinding("an idle group expires", describe(name, group)) }
    }
    for backup in backups {
      if case .mustBeGone = fate(of: backup) { return RetentionFinding("a backup is erased", describe(backup)) }
    }
    return nil
  }

  // MARK: What users see

  mutating func observeLoss(ofDeleted number: Int) throws(RetentionFinding) {
    let topic = contents.topics[number]
    try noteLoss(of: "a deleted topic", fate(ofDeleted: topic)) { $0.describe(topic) }
    setState(of: number, to: .purged)
  }

  /// - Parameter offsets: by topic, or nil if the group is gone.
  mutating func observe(offsets: [Int: Int]?, of name: String) throws(RetentionFinding) {
    guard let group = contents.groups[name] else { return }
    if let offsets {
      guard offsets != group.offsets else { return }
      throw RetentionFinding("a group's offset is kept", "\(name) has other offsets than it has committed")
    }
    if !group.offsets.isEmpty { try noteLoss(of: "a group's offset", fate(of: group)) { $0.describe(name, group) } }
    contents.groups[name] = nil
  }

  func observe(schema id: Int, isServed: Bool) throws(RetentionFinding) {
    guard isServed != (fate(ofSchema: id) == .mustBeKept) else { return }
    throw RetentionFinding(isServed ? "a deleted schema stays deleted" : "a schema is kept", "it has the ID \(id)")
  }

  /// Erasure is promised by the calendar, so the alert counts the time in which machines slept.
  mutating func observe(erasureProblem problem: String?) throws(RetentionFinding) {
    if let problem {
      // The shortest deadline is the disks' share of the margin, or the archive's retention.
      let shortest = min(rules.erasureMargin * 3 / 4, rules.archiveRetention ?? rules.erasureMargin)
      guard time.wereClocksOnlyBehind, time.now.trueTime + Self.slack < shortest else { return }
      // Sweeps are half the margin apart, and the backups need its last quarter.
      let afterLastSweep = rules.erasureMargin / (rules.archiveRetention == nil ? 2 : 4)
      if let election = time.electionAfterStepBack, time.now.trueTime - election.trueTime + Self.slack >= afterLastSweep
      {
        return count(.lastSweepUndated)
      }
      throw RetentionFinding("erasure is not reported before a deadline", "after \(time.now.trueTime.text): \(problem)")
    }
    guard time.wereClocksAlwaysRight, !isStoreFailing else { return }
    for (number, topic) in contents.topics.enumerated()
    where time.now.trueTime - topic.changedAt.trueTime > erasureDeadline + Self.slack
      // Only the leader that has seen it knows that a backup was replaced late.
      && topic.changedAt.leaderChanges == time.now.leaderChanges
    {
      guard topic.state == .deleted || topic.state == .purged && isInBackup(topic: number) else { continue }
      throw RetentionFinding("overdue erasure is reported", describe(topic))
    }
  }

  /// Whether a backup has records of a topic that were there until its purge.
  private func isInBackup(topic number: Int) -> Bool {
    let topic = contents.topics[number]
    return backups.contains { backup in
      guard backup.contents.topics.indices.contains(number) else { return false }
      return zip(backup.contents.topics[number].partitions, topic.partitions).flatMap { zip($0, $1) }.contains {
        $0.isPresent && $0.grounds == nil && $1.goneAt?.trueTime == topic.changedAt.trueTime
      }
    }
  }

  func observe(archiveFolder folder: String) throws(RetentionFinding) {
    guard let backup = backups.first(where: { $0.folder != folder }) else { return }
    throw RetentionFinding("the archive keeps its folder", "\(folder) lacks a backup: \(describe(backup))")
  }

  /// - Parameter isBeyondNewest: whether the newest moment of the archive has an earlier time than this backup.
  mutating func observeLoss(ofBackup index: Int, isBeyondNewest: Bool, _ reason: String) throws(RetentionFinding) {
    if isBeyondNewest, backups[index].grounds == nil, backups[index].time.now.clockChanges < time.now.clockChanges {
      return count(.restoreToLaterTime)
    }
    let backup = backups.remove(at: index)
    try noteLoss(of: "a backup", fate(of: backup)) { "\($0.describe(backup)): \(reason)" }
  }

  private func describe(_ topic: ModelTopic) -> String {
    "\(topic.name) was deleted \(time.age(of: topic.changedAt)) ago"
  }

  private func describe(_ name: String, _ group: Group) -> String {
    "\(name) committed \(time.age(of: group.usedAt)) ago, and the cluster has run for "
      + "\((time.now.runningTime - group.usedAt.runningTime).text) since"
  }

  private func describe(_ backup: Backup) -> String {
    "it is \(time.age(of: backup.time.now)) old, and the archive keeps \(rules.archiveRetention?.text ?? "nothing")"
  }
}
