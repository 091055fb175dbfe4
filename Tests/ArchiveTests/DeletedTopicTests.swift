import LogFormat
import ReplicatedState
import Testing

@testable import CommitLog

@Suite struct DeletedTopicTests {
  /// Topic `b` has had one record in each of three merges, and is deleted.
  private func makeLog() async throws -> ArchivedLog {
    let node = try await ArchivedLog.tiered()
    for _ in 0..<3 {
      try node.write(300, to: "a")
      try node.write(1, to: "b")
      try await node.tier()
    }
    try node.commit(.topicChange(.softDelete(id: TopicID(high: 0, low: 2)), timestamp: node.now))
    return node
  }

  @Test func `Erasing a small topic writes no other topic again`() async throws {
    let node = try await makeLog()
    try node.commit(.topicChange(.delete(id: TopicID(high: 0, low: 2)), timestamp: node.now))
    #expect(try await node.tier(erases: true).isEmpty)
    #expect(try await RestoredLog(from: node.store).offsets(in: "a") == Array(0..<900))
  }

  @Test func `A shortage of disk space purges only the topic that is on the disk`() async throws {
    let node = try await makeLog()
    try node.write(1, to: "c")
    try node.commit(.topicChange(.softDelete(id: TopicID(high: 0, low: 3)), timestamp: node.now))
    var limits = MergePlanner.Limits(retention: RetentionPolicy(), segmentBytes: 4096)
    limits.pressure = .short
    var survey = LogSurvey()
    try survey.update(node.log, node.log.derivedState, end: node.log.flushedEnd, ages: Ages(at: node.now))
    for entry in MergePlanner(survey, limits, now: node.now).plan.entries { try node.commit(entry) }
    #expect(node.log.derivedState.topics.deletedTopics.map(\.name.rawValue) == ["b"])
  }
}
