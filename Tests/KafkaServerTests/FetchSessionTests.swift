import KafkaProtocol
import NIOCore
import ReplicaInterface
import TestSupport
import Testing

@testable import KafkaServer

@Suite struct FetchSessionTests {
  typealias State = FetchSessionState<Int32>
  typealias Answer = FetchRequest.PartitionResult

  /// A session on one topic, whose partitions are changed by hand. A watch is the index of its partition.
  private struct Node {
    var state = State(usesTopicIDs: false)
    var partitions: [Answer]
    var readsCommitted = false
    var watched: Set<Int32> = []
    /// The number of partitions that requests have looked at.
    var work = 0

    init(partitions count: Int32) {
      partitions = (0..<count).map { index in
        .with {
          $0.index = index
          $0.startOffset = 0
          $0.lastStableOffset = 0
          $0.highWatermark = 0
        }
      }
    }

    /// Opens the session with all partitions, so that they are quiet.
    init(quiet count: Int32) {
      self.init(partitions: count)
      _ = fetch(Dictionary(uniqueKeysWithValues: (0..<count).map { ($0, 0) }))
      work = 0
    }

    mutating func change(_ index: Int32, _ body: (inout Answer) -> Void) {
      body(&partitions[Int(index)])
      guard watched.remove(index) != nil else { return }
      let watch = state.activate(.init(topic: FetchedTopic(FetchRequest.Topic(name: "t")), index: index))
      #expect(watch == index)
    }

    /// The result in a full Fetch without limits.
    func read(_ index: Int32, at offset: Int64) -> Answer {
      var result = partitions[Int(index)]
      if offset < result.startOffset || offset > result.highWatermark { result.error = .offsetOutOfRange }
      if result.error == .none, offset < (readsCommitted ? result.lastStableOffset : result.highWatermark) {
        result.records = RecordBytes([ByteBuffer(integer: offset)])
      }
      return result
    }

    mutating func begin(_ offsets: [Int32: Int64], forgetting: [Int32]) -> [FetchRequest.Topic] {
      var request = FetchRequest()
      let wanted = offsets.sorted(by: <).map { index, offset in
        FetchRequest.Partition.with {
          $0.index = index
          $0.offset = offset
        }
      }
      request.topics = [.init(name: "t", partitions: wanted)]
      request.forgotten = [.init(name: "t", partitions: forgetting.map { Number($0) })]
      watched.subtract(state.begin(request))
      return state.takeActive()
    }

    /// - Parameter space: the number of partitions that get records. A quota, a lack of memory and a miss of the chunk cache all look so.
    mutating func answer(_ taken: [FetchRequest.Topic], space: Int) -> [Answer] {
      var space = space
      let results = (taken + state.takeActive()).map { topic in
        topic.map { wanted in
          work += 1
          var result = read(wanted.index, at: wanted.offset)
          if result.records.byteCount > 0 { space -= 1 }
          if space < 0 { result.records = RecordBytes([]) }
          return result
        }
      }
      var quiet: [Int32] = []
      let reduced = state.answer(results, readsCommitted: readsCommitted) { key, _ in
        quiet.append(key.index)
        return key.index
      }
      #expect(watched.isDisjoint(with: quiet))
      watched.formUnion(quiet)
      return reduced.flatMap(\.partitions)
    }

    mutating func fetch(_ offsets: [Int32: Int64] = [:], space: Int = .max) -> [Answer] {
      answer(begin(offsets, forgetting: []), space: space)
    }
  }

  @Test func `Records, errors and redirections are repeated, and offsets are sent once`() {
    let table: [(name: String, readsCommitted: Bool, change: (inout Answer) -> Void, answers: [Int])] = [
      ("nothing", false, { _ in }, [0, 0]),
      ("a record", false, { $0.highWatermark = 1 }, [1, 1]),
      ("an open transaction", true, { $0.highWatermark = 1 }, [1, 0]),
      ("an error", false, { $0.error = .unknownTopicID }, [1, 1]),
      ("a nearer replica", false, { $0.preferredReplica = 2 }, [1, 1]),
    ]
    for row in table {
      var node = Node(quiet: 3)
      node.readsCommitted = row.readsCommitted
      node.change(1, row.change)
      let answers = [node.fetch().count, node.fetch().count]
      #expect(answers == row.answers, "\(row.name)")
    }
  }

  @Test func `Epochs count from 1 and wrap, and topics are named in one way`() {
    let state = Node(quiet: 1).state
    #expect(state.refusal(ofEpoch: 1, usesTopicIDs: false) == nil)
    #expect(state.refusal(ofEpoch: 2, usesTopicIDs: true) == .invalidFetchSessionEpoch)
    #expect(state.refusal(ofEpoch: 1, usesTopicIDs: true) == .fetchSessionTopicIDError)
    #expect(State.epoch(after: .max) == 1)
  }

  @Test func `Partitions take turns when answers are full, although all their offsets move`() {
    var node = Node(quiet: 3)
    var served: [Int32] = []
    for _ in 0..<6 {
      for index: Int32 in 0..<3 { node.change(index) { $0.highWatermark += 1 } }
      served += node.fetch(space: 1).filter { $0.records.byteCount > 0 }.map(\.index)
    }
    #expect(served == [0, 1, 2, 0, 1, 2])
  }

  @Test(arguments: [100, 1000, 10_000] as [Int32])
  func `A record of a trickle costs two partitions, however many the session has`(count: Int32) {
    var node = Node(quiet: count)
    for index: Int32 in 0..<50 {
      node.change(index) { $0.highWatermark = 1 }
      let answers = node.fetch() + node.fetch([index: 1])
      #expect(answers.map(\.index) == [index])
    }
    #expect(node.work == 100)
  }

  @Test(arguments: 0..<20 as Range<UInt64>)
  func `A client of a session knows what a full Fetch would tell it`(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    func draw(_ bound: Int32) -> Int32 { .random(in: 0..<bound, using: &random) }
    var node = Node(partitions: 8)
    node.readsCommitted = seed.isMultiple(of: 2)
    func changeLog() {
      for _ in 0..<draw(3) {
        node.change(draw(8)) { partition in
          switch draw(6) {
          case 0, 1: partition.highWatermark += 1
          case 2: partition.lastStableOffset = partition.highWatermark
          case 3: partition.startOffset = partition.lastStableOffset
          default: partition.error = draw(6) == 0 ? .unknownTopicOrPartition : .none
          }
        }
      }
    }
    var positions: [Int32: Int64] = [:]
    var sent = positions
    var known: [Int32: Answer] = [:]
    for _ in 0..<300 {
      let moved = draw(8)
      if draw(3) == 0 {
        positions[moved] = draw(4) == 0 ? nil : node.partitions[Int(moved)].highWatermark + 1 - Int64(draw(4))
      }
      changeLog()
      let taken = node.begin(positions.filter { sent[$0] != $1 }, forgetting: sent.keys.filter { positions[$0] == nil })
      sent = positions
      known = known.filter { sent[$0.key] != nil }
      changeLog()
      if draw(20) == 0 { node.watched.subtract(node.state.activateAll()) }
      // The connection has closed before the answer.
      if draw(10) == 0 { continue }
      let space = draw(3) == 0 ? Int(draw(2)) : .max
      let answers = Dictionary(uniqueKeysWithValues: node.answer(taken, space: space).map { ($0.index, $0) })
      let full = sent.map { node.read($0, at: $1) }
      #expect(answers.values.count { $0.records.byteCount > 0 } == min(space, full.count { $0.records.byteCount > 0 }))
      for var expected in full {
        let index = expected.index
        let hasRecords = answers[index]?.records.byteCount ?? 0 > 0
        if !hasRecords { expected.records = RecordBytes([]) }
        #expect(answers[index] == (expected == known[index] ? nil : expected))
        expected.records = RecordBytes([])
        known[index] = expected.error == .none ? expected : nil
        if hasRecords, draw(5) > 0 { positions[index]? += 1 }
        if expected.error == .offsetOutOfRange { positions[index] = expected.startOffset }
      }
      #expect(node.watched.union(answers.keys).isSubset(of: sent.keys))
      #expect(node.state.byteCount == State.baseBytes + sent.count * (State.partitionBytes + 1))
    }
  }

  @Test func `At the limit, a team takes space only from teams that have more`() {
    let table: [(id: Int32, team: String, bytes: Int, evicted: [Int32]?)] = [
      (9, "a", 101, nil), (1, "a", 25, []), (2, "a", 25, []), (3, "a", 25, []), (4, "a", 25, []),
      (5, "a", 1, nil), (1, "a", 26, nil), (1, "a", 25, []),
      (6, "b", 51, nil), (6, "b", 25, [2]), (6, "b", 50, [3]), (7, "b", 1, nil), (2, "a", 25, nil),
      (8, "c", 30, [4, 6]),
    ]
    var budget = FetchSessionBudget(capacity: 100)
    for (time, row) in table.enumerated() {
      let now = NIODeadline.uptimeNanoseconds(0) + .seconds(Int64(time))
      let evicted = budget.reserve(row.bytes, for: row.id, of: .user(row.team), at: now)
      #expect(evicted == row.evicted && budget.bytes <= 100, "row \(time)")
    }
    let later = NIODeadline.uptimeNanoseconds(0) + .seconds(100) + FetchSessionBudget.idleTimeout
    budget.touch(8, at: later)
    #expect(budget.idleSessions(at: later) == [1])
    for id: Int32 in [1, 8, 8] { budget.release(id) }
    #expect(budget.bytes == 0)
  }
}
