import Foundation
import ProgLogAPI
import Testing

@testable import ProgLogClient

@Suite struct GroupMembershipTests {
  /// An input to a member, or its expected response. The member has partition 0 of one topic.
  enum Event: Sendable {
    /// The clock is set to so many seconds after the start.
    case at(Double)
    case step(GroupMembership.Call?)
    case stops
    case joined(partitions: Int = 1)
    case heard(GroupMembership.GroupState)
    case committed(UInt64)
    case commitRefused
    /// Records with these offsets, and the offset after them, from the readers of that turn.
    case received([UInt64], next: UInt64, turn: Int = 1)
    case readAll
    /// The program asks for up to as many records, or one, and gets these.
    case gets([UInt64], atMost: Int = 1)
    case delivery(GroupMembership.Delivery)
    case takeFails
    case requestCommit
    /// nil: it throws.
    case isCommitted(Bool?)
    case uncommitted(UInt64?)
    case originalCount(Int)
  }

  struct Case: Sendable, CustomTestStringConvertible {
    let testDescription: String
    let limit: UInt64?
    let events: [Event]

    init(_ name: String, limit: UInt64? = nil, _ events: [Event]) {
      (self.testDescription, self.limit, self.events) = (name, limit, events)
    }
  }

  private static let source = TopicPartition(topic: "orders", partition: 0)
  private static let heartbeat = Event.step(.heartbeat(assignment()))
  private static let join = Event.step(.join(member: "m"))
  private static let waits = Event.step(nil)

  private static func assignment(partitions: Int = 1) -> GroupAssignment {
    GroupAssignment(
      member: "m", generation: 1, topics: [.init(name: "orders", id: "1", partitionCount: partitions, partitions: [0])])
  }

  private static func commit(_ offset: UInt64) -> Event { .step(.commit([source: offset], assignment())) }

  /// Each begins with a member that has joined, and has read offsets 0 to 2. Heartbeats and commits are due each second.
  private static let cases: [Case] = [
    Case(
      "a record is committed only after the program has asked for the next",
      [
        .gets([0]), .at(1), heartbeat, .heard(.stable), waits, .uncommitted(nil), .gets([1]), waits, .at(2), heartbeat,
        .heard(.stable), commit(1), .committed(1), waits, .uncommitted(nil),
      ]),
    Case(
      "what is processed during a commit is committed by the next",
      [
        .gets([0]), .gets([1]), .requestCommit, commit(2), .gets([2]), .delivery(.receive(turn: 1)), .committed(2),
        .uncommitted(3),
      ]),
    Case(
      "a batch is processed as a whole",
      [.gets([0, 1], atMost: 2), .uncommitted(nil), .gets([2], atMost: 2), .uncommitted(2)]),
    Case(
      "offsets without records are committed, but not before the records ahead of them",
      [
        .received([5], next: 7), .received([], next: 9), .gets([0, 1, 2], atMost: 9), .gets([5]), .uncommitted(3),
        .delivery(.receive(turn: 1)), .uncommitted(9),
      ]),
    Case(
      "a rebalance waits for the record in hand, commits it, and drops those that were read ahead",
      [
        .gets([0]), .at(1), heartbeat, .heard(.rebalancing), waits, .at(2), heartbeat, .heard(.rebalancing), waits,
        .delivery(.wait), commit(1), .committed(1), join, .joined(), .delivery(.receive(turn: 2)),
      ]),
    Case(
      "records of an earlier assignment are not delivered, even in the same generation",
      [.heard(.rebalancing), join, .joined(), .received([3], next: 4, turn: 1), .delivery(.receive(turn: 2))]),
    Case(
      "a fenced member commits nothing, and joins when its program is ready",
      [
        .gets([0]), .gets([1]), .heard(.fenced), .uncommitted(nil), waits, .delivery(.wait), join, .joined(),
        .uncommitted(nil),
      ]),
    Case(
      "a program that waits for its commit is told that it was fenced, and can go on",
      [
        .gets([0]), .requestCommit, .isCommitted(false), commit(1), .commitRefused, .isCommitted(nil), join, .joined(),
        .received([0], next: 1, turn: 2), .gets([0]), .requestCommit, commit(1), .committed(1), .isCommitted(true),
      ]),
    Case(
      "a requested commit follows at once on one that was under way",
      [
        .gets([0]), .gets([1]), .at(1), heartbeat, .heard(.stable), commit(1), .requestCommit, .committed(1),
        .isCommitted(false), commit(2),
      ]),
    Case(
      "no record is delivered once the session may have ended, until the coordinator confirms it",
      [.at(19), .gets([0]), .at(20), .delivery(.wait), heartbeat, .heard(.stable), .gets([1])]),
    Case(
      "a program that takes too long fails, and its heartbeats stop",
      [.gets([0]), .at(300), heartbeat, .heard(.stable), .at(301), .stops, .takeFails]),
    Case(
      "a program that waits for records is not slow",
      [.gets([0, 1, 2], atMost: 3), .delivery(.receive(turn: 1)), .at(1_000), heartbeat]),
    Case("the limit cuts a batch", limit: 2, [.gets([0, 1], atMost: 9), .delivery(.end), .uncommitted(2)]),
    Case(
      "the end comes after the last record, and not in a later assignment",
      [
        .readAll, .gets([0, 1, 2], atMost: 9), .delivery(.end), .heard(.fenced), join, .joined(),
        .delivery(.receive(turn: 2)),
      ]),
    Case(
      "added partitions are told from the first ones",
      [.heard(.rebalancing), join, .joined(partitions: 4), .originalCount(1)]),
  ]

  @Test(arguments: cases)
  func `A member behaves as its table says`(_ test: Case) throws {
    let start = ContinuousClock.now
    var (now, member) = (start, GroupMembership(group: "g", configuration: .init(), limit: test.limit, now: start))
    #expect(member.nextStep(at: now) == .call(.join(member: "")))
    member.joined(member: "m", assignment: nil, at: now)
    for (index, event) in ([Self.join, .joined(), .received([0, 1, 2], next: 3)] + test.events).enumerated() {
      let comment = Comment(rawValue: "event \(index - 3): \(event)")
      switch event {
      case .at(let seconds): now = start + .seconds(seconds)
      case .step(let call?): try #require(member.nextStep(at: now) == .call(call), comment)
      case .step(nil):
        guard case .wait(let end) = member.nextStep(at: now), end > now else {
          Issue.record(comment)
          return
        }
      case .stops: #expect(member.nextStep(at: now) == .stop && member.reading == nil, comment)
      case .joined(let count): member.joined(member: "m", assignment: Self.assignment(partitions: count), at: now)
      case .heard(let state): member.heard(state, sentAt: now, at: now)
      case .committed(let offset): member.committed([Self.source: offset], at: now)
      case .commitRefused: member.fenced()
      case .received(let offsets, let next, let turn):
        member.received([RecordRun(source: Self.source, records: Self.records(offsets), next: next)], turn: turn)
      case .readAll: member.received(nil, turn: 1)
      case .gets(let offsets, let count):
        try #require(try member.take(atMost: count, at: now) == .records(Self.records(offsets)), comment)
      case .delivery(let delivery): try #require(try member.take(atMost: 1, at: now) == delivery, comment)
      case .takeFails: #expect(throws: ProgLogError.self, comment) { try member.take(atMost: 1, at: now) }
      case .requestCommit: member.requestCommit(at: now)
      case .isCommitted(let expected): #expect((try? member.isCommitted()) == expected, comment)
      case .uncommitted(let offset): #expect(member.uncommitted?.offsets[Self.source] == offset, comment)
      case .originalCount(let count): #expect(member.reading?.originalCounts == ["orders": count], comment)
      }
    }
  }

  private static func records(_ offsets: [UInt64]) -> ArraySlice<ConsumedRecord> {
    offsets.map { ConsumedRecord(topic: "orders", partition: 0, offset: $0, record: TopicRecord(value: nil)) }[...]
  }

  @Test func `A record beyond the end of a read is not counted as processed`() throws {
    var position = RunPosition(PartitionPosition(Self.source, 0..<3, limit: nil))
    let message = PartitionMessage(records: Array(Self.records([0, 3])), nextOffset: 4)
    #expect(try position.take(message).records == [RecordRun(source: Self.source, records: Self.records([0]), next: 3)])
  }
}
