import LogFormat
import NIOCore
import ReplicatedState
import Testing

@testable import Broker
@testable import ReplicaInterface

@Suite("Plans of conditional appends") struct AppendPlanTests {
  private static let time = Timestamp(microseconds: 1_000_000)
  private static let orders = TopicID(high: 0, low: 1)
  private static let (first, second) = (PartitionNumber(1), PartitionNumber(2))

  private static func records(_ count: Int) -> [TopicRecord] {
    Array(repeating: TopicRecord(value: ByteBuffer(string: "v"), timestamp: time), count: count)
  }

  /// A leader whose log has a topic with two partitions, which end at 3 and 0.
  private struct Leader {
    var context = Command.Context(
      state: DerivedState(), committedVersion: .newest, refusal: nil, unproposedEntries: [],
      hasUnproposedRecords: false, time: time, maximumEntryBytes: 1000)
    private var index: UInt64 = 0

    init() throws {
      apply(RecordBatch(clusterVersion: .newest))
      apply(
        .topicChange(
          .create(id: orders, name: try TopicName("orders"), partitions: 2, settings: TopicSettings()), timestamp: time)
      )
      _ = try append([first: 3])
    }

    var ends: [UInt64]? { context.state?.topics.nextOffsets(of: [first, second]).map(\.rawValue) }
    var committedOffset: Int64? { context.state?.groups.groups["g"]?.offsets[second]?.offset }

    mutating func apply(_ entry: RecordBatch) {
      index += 1
      context.state?.apply(
        entry.stamped(index: LogIndex(index), term: Term(1), baseOffset: Offset(0), appendTime: time))
    }

    /// Plans it, and proposes its one entry.
    mutating func append(
      _ counts: [PartitionNumber: Int], expecting ends: [PartitionNumber: UInt64] = [:], committing offset: Int64? = nil
    ) throws -> Command.Answer {
      let write = ConditionalWrite(
        writes: counts.map { TopicWrite(partition: $0, records: records($1)) },
        expectedEnds: ends.mapValues { Offset($0) },
        commit: offset.map { ("g", [second: CommittedOffset(offset: $0)]) })
      func status() -> NodeStatus { preconditionFailure("an append does not depend on the members") }
      let plan = try Command.append(write).plan(in: context, status: status())
      try #require(plan.entries.count == 1, "also a refusal waits for a commit")
      apply(plan.entries[0])
      return try plan.answer.get()
    }

    /// Why it is refused without an entry.
    mutating func refusal(
      _ counts: [PartitionNumber: Int], expecting ends: [PartitionNumber: UInt64] = [:], committing offset: Int64? = nil
    ) -> String? {
      do {
        _ = try append(counts, expecting: ends, committing: offset)
        return nil
      } catch { return (error as? Command.Failure).map { BrokerError($0).description } }
    }
  }

  struct Example: Sendable, CustomTestStringConvertible {
    var testDescription: String
    var counts: [PartitionNumber: Int]
    var expected: [PartitionNumber: UInt64]
    /// The end offsets of both partitions afterwards; nil if the append is refused.
    var ends: [UInt64]?
  }

  static let examples = [
    Example(testDescription: "no condition", counts: [first: 2, second: 1], expected: [:], ends: [5, 1]),
    Example(testDescription: "the right end", counts: [first: 2], expected: [first: 3], ends: [5, 0]),
    Example(testDescription: "an empty partition", counts: [second: 1], expected: [second: 0], ends: [3, 1]),
    Example(testDescription: "an earlier end", counts: [first: 1], expected: [first: 2], ends: nil),
    Example(testDescription: "a later end", counts: [first: 1], expected: [first: .max], ends: nil),
    Example(testDescription: "another partition's end", counts: [second: 1], expected: [first: 3], ends: [3, 1]),
    Example(testDescription: "another partition has moved", counts: [second: 1], expected: [first: 0], ends: nil),
    Example(testDescription: "one of two", counts: [first: 1, second: 1], expected: [first: 3, second: 1], ends: nil),
    Example(testDescription: "offsets alone", counts: [:], expected: [first: 3], ends: [3, 0]),
  ]

  @Test(arguments: examples)
  func `Records and offsets are written together, and only if all conditions hold`(example: Example) throws {
    var leader = try Leader()
    let before = [Self.first: Offset(3), Self.second: Offset(0)].filter {
      example.counts[$0.key] != nil || example.expected[$0.key] != nil
    }
    let answer = try leader.append(example.counts, expecting: example.expected, committing: 9)
    #expect(answer == (example.ends == nil ? .unexpectedEnds(before) : .appended(before)))
    #expect(leader.ends == example.ends ?? [3, 0])
    #expect(leader.committedOffset == (example.ends == nil ? nil : 9))
  }

  @Test func `The second of two appends at one end is refused while the first is in flight`() throws {
    var leader = try Leader()
    #expect(try leader.append([Self.first: 1], expecting: [Self.first: 3]) == .appended([Self.first: Offset(3)]))
    #expect(try leader.append([Self.first: 1], expecting: [Self.first: 3]) == .unexpectedEnds([Self.first: Offset(4)]))
  }

  @Test func `What cannot be written is refused without an entry`() throws {
    var leader = try Leader()
    #expect(leader.refusal([Self.first: 200])?.contains("the limit is 1000") == true)
    leader.context.hasUnproposedRecords = true
    #expect(leader.refusal([Self.first: 1]) == ProduceError.notReady.description)
    leader.context.hasUnproposedRecords = false
    leader.apply(.topicChange(.softDelete(id: Self.orders), timestamp: Self.time))
    #expect(leader.refusal([Self.first: 1]) == "the topic was deleted")
    #expect(leader.refusal([:], expecting: [Self.first: 3], committing: 1) == "the topic was deleted")
    #expect(leader.refusal([:], committing: 1) == "the topic was deleted")
  }

  @Test func `A request that contradicts itself or exceeds a limit says how`() {
    func part(_ index: Int, of topic: String = "orders", end: UInt64? = 0, records: Int = 1) -> ConditionalAppend.Part {
      .init(
        PartitionName(topic: topic, index: index), expectedEnd: end.map { Offset($0) }, records: Self.records(records))
    }
    let position = GroupCommit.Position(PartitionName(topic: "orders", index: 0), offset: 1)
    let examples: [(ConditionalAppend, String?)] = [
      (.init(parts: (0..<128).map { part($0) }), nil),
      (.init(parts: (0..<129).map { part($0) }), "the limit is 128"),
      (.init(parts: (0...10_000).map { part($0, end: nil) }), "at most 10000"),
      (.init(parts: [part(0, of: "log")]), "topic \"log\""),
      (.init(parts: [part(0), part(0)]), "partitions.1 repeats"),
      (.init(parts: [part(0), part(1, end: nil, records: 0)]), "partitions.1 has neither"),
      (.init(parts: [part(0, records: 0)]), "no records"),
      (.init(commit: GroupCommit(group: "g", offsets: [position])), nil),
      (.init(commit: GroupCommit(group: "", offsets: [position])), "commit.group"),
      (.init(commit: GroupCommit(group: "g", offsets: [])), "is empty"),
      (.init(commit: GroupCommit(group: "g", offsets: [position, position])), "twice"),
    ]
    for (request, words) in examples {
      #expect(
        words.map { request.problem?.contains($0) == true } ?? (request.problem == nil),
        "\(request.problem ?? "accepted")")
    }
  }
}
