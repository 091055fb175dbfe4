import KafkaClient
import LogFormat
package import ReplicatedState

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
  private let rights: RightsSync
  private let first: Layout

  /// Creates the topics. Any failure ends it here, so that a wrong address is told at once.
  package init(_ link: MirrorLink) async throws {
    (self.link, topics, rights) = (link, TopicSync(link), RightsSync(link))
    first = try await topics.layout()
  }

  /// Why a topic could not be created or changed.
  var topicProblem: String? { get async { await topics.problems.values.min() } }

  /// With the problems that this copier has met.
  package func status() async throws -> MirrorStatus {
    var status = try await link.status()
    status.add(link.progress.problems, ofTopics: await topics.problems)
    return status
  }

  /// Copies records and offsets, and reports to the leader and to `show` every few seconds.
  ///
  /// - Parameter say: gets a line for each change of ACLs and quotas.
  /// - Throws: a failure that waiting cannot repair, such as a password that is no longer valid.
  package func run(
    show: @escaping @Sendable (Progress) -> Void, say: @escaping @Sendable (String) -> Void
  ) async throws {
    // Denials are in place before the records that they protect.
    try await rights.sync().forEach(say)
    try await withThrowingTaskGroup(of: Void.self) { tasks in
      tasks.addTask { try await copyRecords() }
      tasks.addTask { try await report(show, say) }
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

  private func report(_ show: (Progress) -> Void, _ say: (String) -> Void) async throws {
    var (told, known) = (Set<String>(), Survey())
    var last: (time: ContinuousClock.Instant, bytes: Int, lag: UInt64)?
    while true {
      let began = ContinuousClock.now
      try await rights.sync().forEach(say)
      let groupProblems = try await copyOffsets()
      let otherProblems = await groupProblems + rights.problems
      if last.map({ .now - $0.time >= Self.reportInterval }) ?? true {
        known = try await survey(otherProblems, after: known)
        let (report, lines) = (known.report, known.problems + known.deletedTopics.map(Self.note(onDeleted:)))
        for line in lines where !told.contains(line) { link.options.note(line) }
        told = Set(lines)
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
      let sync = try await link.copyOffsets()
      return sync.groups.compactMap { group in
        (group.isProblemLasting ? group.problem : group.conflict).map { "group \(group.name): \($0)" }
      }
    } catch {
      try Task.checkCancellation()
      return error.mayPass ? [] : ["the groups' offsets are not copied: \(error)"]
    }
  }

  package static func note(onDeleted topic: String) -> String {
    "topic \(topic) was promoted and then deleted here, so it is not copied again: a mirror with another name would copy it"
  }

  struct Survey {
    var report = MirrorReport()
    var problems: [String] = []
    var deletedTopics: [String] = []
    /// When the source was last asked and told where all partitions end.
    var lagTime: Timestamp?
  }

  /// Asks both clusters, and reports to the leader.
  func survey(_ otherProblems: [String], after last: Survey) async throws -> Survey {
    var next = last
    let options = link.options
    do {
      let asked = options.clock()
      let status = try await status()
      (next.report, next.problems) = (status.report, status.problems + otherProblems)
      next.report.problem = next.report.problem ?? otherProblems.first
      next.deletedTopics = status.deletedTopics
      if status.isLagKnown { next.lagTime = asked } else { next.report.lag = max(next.report.lag, last.report.lag) }
    } catch  where error.mayPass {
      // The lag is no longer known, and nothing may look fine.
      next.problems = ["\(error)"]
      (next.report.problem, next.report.stalledPartitions) = (next.problems[0], max(1, link.progress.problems.count))
    }
    next.report.lagAge = next.lagTime.map { .microseconds(options.clock().microseconds - $0.microseconds) }
    next.report.scope = MirrorScope(
      topics: options.topics.pattern, groups: options.groups.pattern, copiesACLs: options.copiesACLs,
      deletedTopics: next.deletedTopics)
    do { try await link.target.report(next.report) } catch  where error.mayPass {
      // The leader shows that reports are missing.
    }
    return next
  }
}
