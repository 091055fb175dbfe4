import CommitLog
import LogFormat
import ReplicatedState
import Testing

struct CompletenessTests {
  private static func state(_ entries: [RecordBatch]) -> DerivedState {
    var state = DerivedState()
    for (index, entry) in zip(UInt64(20)..., entries) {
      state.apply(
        entry.stamped(index: LogIndex(index), term: Term(1), baseOffset: Offset(200), appendTime: .distantPast))
    }
    return state
  }

  private static let untouched = state([])
  private static let retained = state([.retention(from: Offset(50), timestamp: .distantPast)])
  private static let planned = state([
    RecordBatch(clusterVersion: .topics),
    .topicChange(
      .create(id: TopicID(high: 1, low: 1), name: "t", partitions: 1, settings: TopicSettings()),
      timestamp: .distantPast),
    .topicChange(.moveStarts(log: Offset(50), index: LogIndex(5), partitions: [:]), timestamp: .distantPast),
  ])

  @Test(
    "segments may be gone only where a committed entry has let them go",
    arguments: [
      (untouched, 1, 0, true, nil), (untouched, 3, 0, true, nil), (untouched, 3, 1, true, 1),
      (untouched, 3, 0, false, nil), (retained, 7, 50, true, nil), (retained, 7, 51, true, 1),
      (planned, 5, 50, false, nil), (planned, 6, 50, true, nil), (planned, 6, 50, false, 5), (planned, 6, 51, true, 5),
    ] as [(DerivedState, UInt64, UInt64, Bool, UInt64?)])
  func verdict(state: DerivedState, index: UInt64, offset: UInt64, precedesTopics: Bool, firstLost: UInt64?) {
    let front = LogFront(index: LogIndex(index), offset: Offset(offset), precedesTopics: precedesTopics)
    let lost = firstLost.map { Completeness.lost(LogIndex($0)..<front.index) }
    #expect(Completeness(front, by: state, isCurrent: true) == lost ?? .whole)
    #expect(Completeness(front, by: state, isCurrent: false) == (lost == nil ? .whole : .awaitsEntries))
  }
}
