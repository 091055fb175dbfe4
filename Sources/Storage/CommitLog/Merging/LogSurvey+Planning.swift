package import LogFormat
import ReplicatedState

extension LogSurvey {
  /// A merge that has lost a compaction may not be worth it any more, so it is planned again. Further attempts wait for the
  /// next round, because each trial may find more runs that grow.
  private static let trialsPerRound = 2

  /// Runs the planner on a survey that is up to date, and reads what the directories of files do not tell it. It blocks on
  /// the disk.
  ///
  /// - Parameter pace: told of the bytes that the trial of a merge reads. It may wait, and ends the trial by throwing.
  package mutating func plan(
    with keeper: FileKeeper, _ limits: MergePlanner.Limits, now: Timestamp,
    pace: @escaping (Int) throws -> Void = { _ in }
  ) throws -> MergePlanner.Plan {
    findStartsByClusterSize(limit: limits.retention.maximumBytes, in: keeper.log)
    findFinishedJobs(in: keeper.log)
    postponements = postponements.filter { state.topics.contains($0.key) }
    leastSegmentTime = limits.followsSegmentTime ? UInt64(limits.interval / .milliseconds(1)) : nil
    var plan = MergePlanner(self, limits, now: now).plan
    var postponed: [PartitionNumber] = []
    for attempt in 1...Self.trialsPerRound {
      guard case .begin(let job)? = plan.entries.last?.mergeChange, job.method == .uncompressedRemainders,
        job.removesRecords
      else { break }
      plan.entries.removeLast()
      var planned = state
      for change in plan.entries.compactMap(\.topicChange) { planned.apply(change) }
      let expansion: Expansion
      do {
        expansion = try keeper.measure(job, planned, before: segments.last?.entries.upperBound ?? LogIndex(1), pace)
      } catch let error where !(error is CancellationError) {
        plan.failedTrial = (job, "\(error)")
        break
      }
      let found = expansion.postponements(in: job, due: plan.dueCompactions, limits)
      for (number, offsets) in expansion.offsets { postponements[number]?.remove(offsets) }
      for (number, postponement) in found { postponements[number, default: []].append(postponement) }
      postponed += found.keys
      if found.isEmpty {
        plan.entries.append(.mergeChange(.begin(job), timestamp: now))
        break
      }
      if attempt < Self.trialsPerRound { plan = MergePlanner(self, limits, now: now).plan }
    }
    plan.postponedTopics = state.topics.names(of: Set(postponed)).map(\.topic.rawValue)
    return plan
  }
}
