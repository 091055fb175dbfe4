package import LogFormat

extension LogSurvey {
  /// Runs the planner on a survey that is up to date, and reads what the directories of files do not tell it. It blocks on
  /// the disk.
  package mutating func plan(in log: Log, _ limits: MergePlanner.Limits, now: Timestamp) -> MergePlanner.Plan {
    findStartsByClusterSize(limit: limits.retention.maximumBytes, in: log)
    findFinishedJobs(in: log)
    leastSegmentTime = limits.followsSegmentTime ? UInt64(limits.interval / .milliseconds(1)) : nil
    return MergePlanner(self, limits, now: now).plan
  }
}
