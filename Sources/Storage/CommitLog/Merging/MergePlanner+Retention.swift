import LogFormat
import ReplicatedState

/// Chooses the new starts of partitions, and the deleted topics that go for good.
extension MergePlanner {
  /// Each takes the event loop time that grows with all tables.
  private static let purgesAtOnce = 16

  mutating func retain(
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
  var purges: [Deletion] {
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
  var purgeForSpace: Deletion? {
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

  func isStored(_ source: PartitionHistory.Source) -> Bool {
    if case .file(let index) = source { survey.files[index].isStored } else { source == .span }
  }

  var starts: TopicChange {
    var starts: [PartitionNumber: Offset] = [:]
    for case .records(let number, let offsets) in expiredRecords.map(\.subject) { starts[number] = offsets.upperBound }
    // A merge that is under way needs its entries.
    let lastNeedless = manifest.pending == nil ? availableSegments.last { $0 < firstNeeded } : nil
    let index = lastNeedless.map { survey.segments[$0].entries.upperBound } ?? survey.segments.first?.entries.lowerBound
    let log = starts.removeValue(forKey: .log) ?? survey.start(of: .log) ?? topics.logStart
    return .moveStarts(log: log, index: max(index ?? topics.neededFrom, topics.neededFrom), partitions: starts)
  }
}
