import TestSupport
import Testing

@testable import GroupProtocols
@testable import ReplicatedState

struct PartitionSetTests {
  private func partition(_ number: Int) -> AssignedPartition {
    AssignedPartition(topic: TopicID(high: 1, low: UInt64(number / 5)), index: Int32(number % 5))
  }

  private func set(_ numbers: some Sequence<Int>) -> PartitionSet { PartitionSet(partitions: numbers.map(partition)) }

  @Test func `It agrees with the standard library's set`() {
    var random = SeededGenerator(seed: 1)
    func draw() -> [Int] {
      (0..<Int.random(in: 0...20, using: &random)).map { _ in .random(in: 0..<15, using: &random) }
    }
    for _ in 0..<500 {
      let (first, second) = (draw(), draw())
      let (left, right, model) = (set(first), set(second), Set(first))
      #expect(left.byTopic.flatMap { topic, indices in indices.map { Int(topic.low) * 5 + Int($0) } } == model.sorted())
      #expect(left.count == model.count && left.isEmpty == model.isEmpty)
      #expect(left.union(right) == set(model.union(second)))
      #expect(left.intersection(right) == set(model.intersection(second)))
      #expect(left.isSubset(of: right) == model.isSubset(of: second))
      var rest = left
      rest.subtract(right)
      #expect(rest == set(model.subtracting(second)) && rest == left.subtracting(right))
    }
  }

  @Test func `A partition keeps the epoch in which it was first granted`() {
    var grants = Grants()
    grants.add(set([1, 7]), epoch: 2)
    grants.add(set([7, 8]), epoch: 4)
    #expect([1, 3, 4].map { grants.partitions(since: $0) } == [set([]), set([1, 7]), set([1, 7, 8])])
    #expect(grants.subtracting(set([1, 8])).byEpoch == [2: set([7])])
  }
}
