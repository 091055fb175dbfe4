import GroupProtocols
import ReplicaInterface
import Testing

@testable import Broker
@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// The group `billing` reads the topic `orders`, which has two partitions.
@Suite struct LagTrackerTests {
  private static let (first, second) = (PartitionNumber(1), PartitionNumber(2))

  private func time(_ seconds: Int) -> Timestamp { Timestamp(milliseconds: Int64(seconds) * 1000) }

  private func snapshot(at seconds: Int, ends: [UInt64], committed: [Int64], start: UInt64 = 0) throws -> UsageSnapshot
  {
    var state = DerivedState()
    state.apply(.create(id: TopicID(high: 0, low: 1), name: try TopicName("orders"), partitions: 2, settings: .init()))
    var topics = state.topics
    for (row, end) in ends.enumerated() { topics.append(at: row, nextOffset: Offset(end), bytes: 0) }
    topics.rows[0].partition.startOffset = Offset(start)
    var groups = GroupTable()
    let offsets = zip([Self.first, Self.second], committed.map { CommittedOffset(offset: $0) })
    groups.insert(GroupTable.Group(offsets: Dictionary(uniqueKeysWithValues: offsets)), named: "billing")
    return UsageSnapshot(
      time: time(seconds), topics: topics, logExtent: LogExtent(start: Offset(0), end: Offset(0)), groups: groups)
  }

  private func lag(
    _ tracker: inout LagTracker, _ snapshot: UsageSnapshot, outlooks: [PartitionNumber: [Offset: RecordOutlook]]? = [:]
  ) throws -> UsageReport.Lag {
    tracker.observe(snapshot)
    return try #require(tracker.groups(in: snapshot, outlooks: outlooks).first?.lags.first)
  }

  @Test func `Records are summed over the partitions, and the oldest one gives the seconds`() throws {
    var tracker = LagTracker()
    tracker.observe(try snapshot(at: 0, ends: [0, 0], committed: [0, 0]))
    tracker.observe(try snapshot(at: 10, ends: [10, 10], committed: [0, 0]))
    let found = try lag(&tracker, try snapshot(at: 100, ends: [10, 10], committed: [2, 7]))
    #expect(found.records == 11 && found.seconds == 98 && found.lostRecords == 0)
    #expect(
      try lag(&tracker, try snapshot(at: 200, ends: [10, 10], committed: [10, 99])) == .init(topic: found.topic))
  }

  @Test func `The age of records from before this leader is unknown until they were read`() throws {
    var tracker = LagTracker()
    let now = try snapshot(at: 1000, ends: [50, 0], committed: [20, -1])
    let before = try lag(&tracker, now)
    #expect(before.records == 30 && before.seconds == nil && before.retentionRatio == nil)
    #expect(tracker.questions == [.times(Offset(20)..<Offset(50), Self.first)])
    tracker.learn(Offset(20)..<Offset(50), of: Self.first, first: time(100), last: time(200))
    #expect(try lag(&tracker, now).seconds == 900)
    #expect(tracker.questions == [])
  }

  @Test func `A queue's first unfinished record is dated without a group in its topic`() throws {
    let partition = QueueReport.Partition(
      number: Self.first, name: PartitionName(topic: "orders", index: 0), start: Offset(20), end: Offset(50),
      unfinished: 3,
      totals: .init(), activity: .init())
    var queue = QueueReport(name: "jobs", settings: GroupSettings(), partitions: [partition])
    var tracker = LagTracker()
    tracker.observe(try snapshot(at: 1000, ends: [50, 0], committed: []), queues: [queue])
    #expect(queue.dated(by: tracker, at: time(1000)).oldestAge == nil)
    #expect(tracker.questions == [.times(Offset(20)..<Offset(50), Self.first)])
    tracker.learn(Offset(20)..<Offset(50), of: Self.first, first: time(100), last: time(200))
    #expect(queue.dated(by: tracker, at: time(1003)).oldestAge == .seconds(903))
    queue.partitions[0].unfinished = 0
    #expect(queue.dated(by: nil, at: time(1003)).oldestAge == .zero)
  }

  @Test func `A group that lacks only a transaction's marker is not behind`() throws {
    var tracker = LagTracker()
    tracker.observe(try snapshot(at: 0, ends: [0, 0], committed: [0, 0]))
    tracker.observe(try snapshot(at: 5, ends: [21, 0], committed: [20, 0]))
    #expect(tracker.questions == [])
    let idle = try snapshot(at: 9000, ends: [21, 0], committed: [20, 0])
    tracker.observe(idle)
    #expect(tracker.questions == [.hidden(Offset(13)..<Offset(21), Self.first)])
    tracker.learn(hidden: Offset(20)..<Offset(21), of: Self.first)
    let found = try lag(&tracker, idle)
    #expect(found.records == 1 && found.seconds == 0 && tracker.questions == [])
    #expect(try lag(&tracker, try snapshot(at: 9005, ends: [30, 0], committed: [20, 0])).seconds == 5)
  }

  @Test func `A new leader looks for a marker before it dates it`() throws {
    var tracker = LagTracker()
    tracker.observe(try snapshot(at: 0, ends: [21, 0], committed: [20, 0]))
    #expect(
      tracker.questions == [.hidden(Offset(13)..<Offset(21), Self.first), .times(Offset(20)..<Offset(21), Self.first)])
  }

  @Test func `Deleted records are lost, and retention is judged by the first one that is left`() throws {
    var tracker = LagTracker()
    tracker.observe(try snapshot(at: 0, ends: [0, 0], committed: [0, 0]))
    let now = try snapshot(at: 100, ends: [100, 0], committed: [5, 0], start: 40)
    var outlook = RecordOutlook(appended: time(0)...time(100), maximumAge: .seconds(120), sizeRatio: 0.25)
    let found = try lag(&tracker, now, outlooks: [Self.first: [Offset(40): outlook]])
    #expect(found.records == 95 && found.lostRecords == 35 && found.seconds == 60 && found.retentionRatio == 0.5)
    #expect(tracker.unreadRecords == [Self.first: [Offset(40)]])
    outlook.sizeRatio = 0.75
    #expect(try lag(&tracker, now, outlooks: [Self.first: [Offset(40): outlook]]).retentionRatio == 0.75)
    #expect(try lag(&tracker, now, outlooks: nil).retentionRatio == nil)
  }

  @Test(arguments: [(0, 5), (50_000, 5), (100_000, 10), (1_000_000, 20)])
  func `Many groups are observed less often`(groups: Int, pauseSeconds: Int) {
    #expect(UsageMonitor.pause(forGroups: groups) == .seconds(pauseSeconds))
  }
}
