package import CommitLog
import KafkaClient

/// Copies until it is cancelled. It keeps nothing of its own, so it may be stopped at any time, and two may run at once.
package struct Copier: Sendable {
  package struct Progress: Sendable {
    package var report: MirrorReport
    package var copiedBytes: Int
    package var bytesPerSecond: Int
    /// nil unless the lag is falling.
    package var timeLeft: Duration?
  }

  /// Between looks for new topics and leaders, and between copies of the groups' offsets.
  private static let pollInterval = Duration.seconds(1)
  private static let reportInterval = Duration.seconds(5)
  /// Polling a large source takes at most this share of the time.
  private static let pollShare = 5

  let link: MirrorLink
  private let topics: TopicSync
  private let first: Layout

  /// Creates the topics. Any failure ends it here, so that a wrong address is told at once.
  package init(_ link: MirrorLink) async throws {
    (self.link, topics) = (link, TopicSync(link))
    first = try await topics.layout()
  }

  /// With the problems that this copier has met.
  package func status() async throws -> MirrorStatus {
    var status = try await link.status()
    status.add(link.progress.problems, ofTopics: await topics.problems)
    return status
  }

  /// Copies records and offsets, and reports to the leader and to `show` every few seconds.
  ///
  /// - Throws: a failure that waiting cannot mend, such as a password that is no longer valid.
  package func run(show: @escaping @Sendable (Progress) -> Void) async throws {
    try await withThrowingTaskGroup(of: Void.self) { tasks in
      tasks.addTask { try await copyRecords() }
      tasks.addTask { try await report(show) }
      try await tasks.next()
    }
  }

  /// Runs a lane for each broker, and new ones whenever topics or leaders change.
  func copyRecords() async throws {
    var layout = first
    while true {
      layout = try await withThrowingTaskGroup(of: Layout?.self) { [layout] tasks in
        for lane in layout.lanes(link) {
          tasks.addTask {
            var lane = lane
            try await lane.run()
            return nil
          }
        }
        tasks.addTask { try await nextLayout(after: layout) }
        defer { tasks.cancelAll() }
        return try await tasks.next().flatMap(\.self) ?? layout
      }
    }
  }

  private func nextLayout(after layout: Layout) async throws -> Layout {
    var pause = Self.pollInterval
    while true {
      try await Task.sleep(for: pause)
      let began = ContinuousClock.now
      do {
        let next = try await topics.layout()
        if next != layout { return next }
      } catch  where error.mayPass {
        // The lanes and the reports meet the same failure, and tell.
      }
      pause = max(Self.pollInterval, (.now - began) * Self.pollShare)
    }
  }

  private func report(_ show: (Progress) -> Void) async throws {
    var (told, lastReport) = (Set<String>(), MirrorReport())
    var last: (time: ContinuousClock.Instant, bytes: Int, lag: UInt64)?
    while true {
      let began = ContinuousClock.now
      let groupProblems = try await copyOffsets()
      if last.map({ .now - $0.time >= Self.reportInterval }) ?? true {
        let (report, problems) = try await survey(groupProblems, after: lastReport)
        for problem in problems where !told.contains(problem) { link.options.note(problem) }
        (told, lastReport) = (Set(problems), report)
        var progress = Progress(report: report, copiedBytes: link.progress.bytes, bytesPerSecond: 0)
        if let last {
          let seconds = (.now - last.time) / .seconds(1)
          progress.bytesPerSecond = Int(Double(progress.copiedBytes - last.bytes) / seconds)
          if report.lag < last.lag {
            progress.timeLeft = .seconds(seconds * Double(report.lag) / Double(last.lag - report.lag))
          }
        }
        last = (.now, progress.copiedBytes, report.lag)
        show(progress)
      }
      try await Task.sleep(for: max(Self.pollInterval, (.now - began) * Self.pollShare))
    }
  }

  /// - Returns: the problems that need a person. Records are copied in spite of them.
  private func copyOffsets() async throws -> [String] {
    do {
      return try await link.copyOffsets().groups.compactMap { group in
        group.isProblemLasting ? group.problem.map { "group \(group.name): \($0)" } : nil
      }
    } catch {
      try Task.checkCancellation()
      return error.mayPass ? [] : ["the groups' offsets are not copied: \(error)"]
    }
  }

  private func survey(
    _ groupProblems: [String], after last: MirrorReport
  ) async throws -> (report: MirrorReport, problems: [String]) {
    var (report, problems) = (last, [String]())
    do {
      let status = try await status()
      (report, problems) = (status.report, status.problems + groupProblems)
      report.problem = report.problem ?? groupProblems.first
    } catch  where error.mayPass {
      // The lag is no longer known, and nothing may look fine.
      problems = ["\(error)"]
      (report.problem, report.stalledPartitions) = (problems[0], max(1, link.progress.problems.count))
    }
    do { try await link.target.report(report) } catch  where error.mayPass {
      // The leader shows that reports are missing.
    }
    return (report, problems)
  }
}
