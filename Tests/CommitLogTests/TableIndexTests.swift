import NIOCore
import Synchronization
import TestSupport
import Testing

@testable import LogFormat
@testable import ReplicatedState

/// The indexes that the tables keep beside their rows, so that they need not search them.
@Suite struct TableIndexTests {
  private final class Tally: Sendable {
    let comparisons = Mutex(0)
  }

  private struct CountedRank: Comparable {
    let value: Int
    let tally: Tally

    static func == (left: Self, right: Self) -> Bool { left.value == right.value }

    static func < (left: Self, right: Self) -> Bool {
      left.tally.comparisons.withLock { $0 += 1 }
      return left.value < right.value
    }
  }

  @Test func `A ranking is a sorted list while it grows and shrinks, and its copies do not change with it`() {
    var random = SeededGenerator(seed: 1)
    var ranking = Ranking<Int, Int>()
    var ranks: [Int: Int] = [:]
    var copies: [(Ranking<Int, Int>, [Int: Int])] = []
    let keys = Array(0..<1500)
    for (step, key) in (keys + keys.shuffled(using: &random) + keys.shuffled(using: &random)).enumerated() {
      if let old = ranks.removeValue(forKey: key) { ranking.remove(key, at: old) }
      if step < 2 * keys.count {
        let rank = Int.random(in: 0..<100, using: &random)
        ranks[key] = rank
        ranking.insert(key, at: rank)
      }
      if step % 400 == 0 { copies.append((ranking, ranks)) }
    }
    #expect(ranking.isEmpty)
    for (ranking, ranks) in copies {
      let sorted = ranks.sorted { ($0.value, $0.key) < ($1.value, $1.key) }
      #expect(ranking.first?.key == sorted.first?.key)
      for gap in [100...100, 0...20, 40...60, 0...99] {
        #expect(ranking.entries(outside: gap).map(\.key) == sorted.filter { !gap.contains($0.value) }.map(\.key))
      }
    }
  }

  @Test func `Replacing the first of a ranking, or finding none to replace, takes a few comparisons`() throws {
    let tally = Tally()
    func rank(_ value: Int) -> CountedRank { CountedRank(value: value, tally: tally) }
    var ranking = Ranking<CountedRank, Int>()
    for key in 0..<5000 { ranking.insert(key, at: rank(key)) }
    tally.comparisons.withLock { $0 = 0 }
    #expect(Array(ranking.entries(outside: rank(0)...rank(5000))).isEmpty)
    let first = try #require(ranking.first)
    ranking.remove(first.key, at: first.rank)
    ranking.insert(5000, at: rank(5000))
    #expect(tally.comparisons.withLock { $0 } < 100)
  }

  @Test func `A cursor finds every key that stays, while the dictionary grows into pages`() {
    var dictionary = PagedDictionary<Int64, Int>()
    for key in 0..<200 as Range<Int64> { dictionary[key] = 0 }
    var cursor = PageCursor<Int64>()
    var found: Set<Int64> = []
    while let key = cursor.next(in: dictionary) {
      if key < 200 { dictionary[key + 1000] = 0 }
      found.insert(key)
    }
    #expect(found.isSuperset(of: 0..<200))
  }

  @Test(arguments: [(1, 0), (256, 255), (257, 0), (600, 300), (513, 512)])
  func `A chunked array without an element equals one that never had it`(count: Int, removed: Int) {
    var array = ChunkedArray<Int>()
    var expected = ChunkedArray<Int>()
    for element in 0..<count {
      array.append(element)
      if element != removed { expected.append(element) }
    }
    array.remove(at: removed)
    #expect(array == expected)
  }

  @Test(arguments: 0..<5 as Range<UInt64>)
  func `Topics that come and go leave no pairs or offsets, and the state that a checkpoint gives`(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    var state = DerivedState()
    let time = Timestamp(microseconds: 0)
    state.apply(
      RecordBatch(clusterVersion: .newest).stamped(
        index: LogIndex(1), term: Term(1), baseOffset: Offset(0), appendTime: time))
    for step in 0..<300 {
      let number = UInt64.random(in: 1...8, using: &random)
      let id = TopicID(high: 1, low: number)
      let name = try TopicName("t\(number)")
      // Its topic may be gone already.
      let partition = PartitionNumber(UInt32.random(in: 0..<state.topics.nextNumber.rawValue, using: &random))
      switch Int.random(in: 0..<10, using: &random) {
      case 0, 1: state.apply(.create(id: id, name: name, partitions: 2, settings: .init()))
      case 2, 3: state.apply(.softDelete(id: id), at: Timestamp(microseconds: Int64(step % 3)))
      case 4: state.apply(.undelete(id: id, name: name))
      case 5:
        let pairs = state.topicProducers.states.map(\.pair)
        let offsets = state.groups.groups.values.flatMap(\.offsets.keys)
        state.apply(.delete(id: id))
        #expect(state.topicProducers.states.map(\.pair) == pairs.filter { state.topics.contains($0.partition) })
        #expect(
          state.groups.groups.values.flatMap(\.offsets.keys).sorted() == offsets.filter(state.topics.contains).sorted())
        #expect(DerivedState(decoding: state.encoded(), maximumAppendTime: time) == state)
      case 6:
        state.groups.apply(GroupChanges([("g\(number)", step % 2 == 0 ? .delete : .forget([partition]))]), at: time)
        if step % 3 == 0 { state.topicProducers.states.removeOldest() }
      default:
        state.groups.apply(GroupChanges([("g\(number)", .offsets([partition: .init(offset: 1)]))]), at: time)
        state.topicProducers.apply(
          TopicProducer(id: Int64(number), epoch: 0, sequence: 0), to: partition, count: 1, baseOffset: Offset(0),
          appendTime: time)
      }
      let times = state.topics.deletedTopics.compactMap(\.deletedAt)
      #expect(times == times.sorted() && times.count == state.topics.topics.count - state.topics.topicsByName.count)
    }
  }
}
