import ProgLogAPI
import ProgLogClient

/// How the operator asks a log's leader about a mirror.
protocol MirrorClient: Sendable {
  /// Whatever goes wrong is an answer too. Bounded in time.
  func describe(mirror name: String, at leader: MemberEndpoint) async -> MirrorObservation.Answer
}

extension AdminMemberClient: MirrorClient {
  func describe(mirror name: String, at leader: MemberEndpoint) async -> MirrorObservation.Answer {
    do {
      let answer = try await client(leader, timeout: Self.questionTimeout).describeMirror(name, at: address(leader))
      let copied = answer.topics.filter { !$0.promoted }
      var mirror = MirrorDescription(topics: answer.topics.count, promotedTopics: answer.topics.count - copied.count)
      mirror.haltedPartitions = copied.flatMap(\.partitions).count { $0.progress.halt != .unspecified }
      if answer.hasReport {
        let report = answer.report
        mirror.report = MirrorDescription.Report(
          lag: Int64(clamping: report.lag), stalledPartitions: Int64(report.stalledPartitions), problem: report.problem,
          lateOffsets: Int64(clamping: report.lateOffsets), age: Int64(clamping: report.ageMilliseconds / 1000))
        // Earlier releases do not say when the source last answered.
        let isKnown = report.hasLagAgeMilliseconds || !report.hasScope && report.problem.isEmpty
        mirror.report?.lagAge = isKnown ? Int64(report.ageMilliseconds / 1000 + report.lagAgeMilliseconds / 1000) : nil
      }
      return .described(mirror)
    } catch {
      return .silent("the log's leader does not describe the mirror: \(error)")
    }
  }
}
