import LogFormat
import NIOCore
import ReplicatedState
import Testing

@testable import KafkaServer

@Suite struct FetchPlanTests {
  /// Partitions with batches of one record each, whose sizes are given.
  private struct World {
    var sizes: [[Int]]

    func read(_ partition: Int, from next: Offset, _ maximumBytes: Int) -> [(batch: String, bytes: Int, next: Offset)] {
      var bytes = 0
      return sizes[partition].enumerated().dropFirst(Int(next.rawValue)).prefix { _, size in
        defer { bytes += size }
        return bytes == 0 || bytes + size <= maximumBytes
      }.map { ("\(partition):\($0)", $1, Offset(UInt64($0) + 1)) }
    }

    func run(_ plan: inout FetchPlan<String>) -> FetchPlan<String>.Step {
      while true {
        let step = plan.next { $1.rawValue < UInt64(sizes[$0].count) }
        guard case .read(let partition, let maximumBytes) = step else { return step }
        plan.add(read(partition, from: plan.partitions[partition].next, maximumBytes))
      }
    }
  }

  private func plan(
    _ count: Int, each: Int = 1000, minimum: Int = 1, maximum: Int = 1000, answersAtOnce: Bool = false
  ) -> FetchPlan<String> {
    FetchPlan(
      (0..<count).map { _ in .init(from: Offset(0), maximumBytes: each) },
      limits: .init(minimumBytes: minimum, maximumBytes: maximum), answersAtOnce: answersAtOnce)
  }

  @Test func `Partitions are read in their order, as far as the limits go`() {
    let world = World(sizes: [[100, 100], [], [100, 100, 100]])
    var plan = plan(3, maximum: 350)
    #expect(world.run(&plan) == .answer)
    #expect(plan.partitions.map(\.batches) == [["0:0", "0:1"], [], ["2:0"]])
    plan = self.plan(3, each: 150, maximum: 350)
    #expect(world.run(&plan) == .answer)
    #expect(plan.partitions.map(\.batches) == [["0:0"], [], ["2:0"]])
  }

  @Test(arguments: [(1, 1024, 4), (256, 1024, 4), (512, 1024, 8), (9000, 1024, 16), (9000, 48, 6), (9000, 0, 4)])
  func `More partitions get a larger answer while memory is free`(partitions: Int, spareMiB: Int, limitMiB: Int) {
    #expect(FetchSize.limit(forPartitions: partitions, spareBytes: spareMiB << 20) == limitMiB << 20)
  }

  @Test func `An answer that is nearly full does not cost a read of every further partition`() {
    var (plan, reads) = (plan(1000, each: 300, maximum: 1000), 0)
    while case .read = plan.next(hasMore: { _, _ in true }) {
      plan.add([("", 300, Offset(1))])
      reads += 1
    }
    #expect(plan.bytes == 900 && reads == 6)
  }

  @Test(arguments: [(499, 500, false), (500, 500, true), (99, 0, false), (100, 0, true)] as [(Int64, Int64, Bool)])
  func `A slow disk shortens an answer, but never empties it`(elapsed: Int64, wait: Int64, isOverdue: Bool) {
    var plan = plan(2)
    #expect(!plan.isOverdue(after: .milliseconds(elapsed), maximumWait: .milliseconds(wait)))
    plan.add([("", 1, Offset(1))])
    #expect(plan.isOverdue(after: .milliseconds(elapsed), maximumWait: .milliseconds(wait)) == isOverdue)
  }

  @Test func `Gaps are passed until a batch has a size, even by a request that does not wait`() {
    var plan = plan(2, maximum: 1, answersAtOnce: true)
    for offset in 1...3 as ClosedRange<UInt64> {
      #expect(plan.next { _, _ in true } == .read(partition: 0, maximumBytes: 1))
      plan.add([("gap", 0, Offset(offset))])
    }
    plan.add([("records", 100, Offset(4))])
    #expect(plan.next { _, _ in true } == .answer)
    #expect(plan.partitions.map(\.batches) == [["records"], []])
  }

  @Test func `A gap at the end waits for records, and only its last batch is kept`() {
    var plan = plan(1)
    #expect(World(sizes: [[0, 0, 0]]).run(&plan) == .wait([0]))
    #expect(plan.partitions.map(\.batches) == [["0:2"]])
  }

  @Test func `One batch is given however small the limits are, and only one`() {
    let world = World(sizes: [[], [5000, 1], [1]])
    var plan = plan(3, each: 1, maximum: 1)
    #expect(world.run(&plan) == .answer)
    #expect(plan.partitions.map(\.batches) == [[], ["1:0"], []])
  }

  @Test func `It waits for as many bytes as are asked for, or until the time is over`() {
    var world = World(sizes: [[100], []])
    var plan = plan(2, minimum: 250)
    #expect(world.run(&plan) == .wait([0, 1]))
    world.sizes = [[100], [100]]
    #expect(world.run(&plan) == .wait([0, 1]))
    world.sizes = [[100, 100], [100]]
    #expect(world.run(&plan) == .answer)
    #expect(plan.partitions.map(\.batches) == [["0:0", "0:1"], ["1:0"]])

    plan = self.plan(2)
    world.sizes = [[], []]
    #expect(world.run(&plan) == .wait([0, 1]))
    plan.expire()
    #expect(world.run(&plan) == .answer)
  }

  @Test func `Nobody waits who does not want to, or has to know of an error`() {
    let world = World(sizes: [[], []])
    var plan = plan(2, answersAtOnce: true)
    #expect(world.run(&plan) == .answer)
    plan = self.plan(2)
    plan.fail(1)
    #expect(world.run(&plan) == .answer)
    plan = self.plan(0)
    #expect(world.run(&plan) == .answer)
  }
}

@Suite struct RequestOrderTests {
  @Test func `Requests begin one after the other, and are answered in their order`() {
    var order = RequestOrder<String>()
    let first = order.begin(bytes: 10)
    #expect(!order.isOpen)
    order.handOver(first)
    let second = order.begin(bytes: 10)
    #expect(order.answer(second, "second") == [])
    let third = order.begin(bytes: 10)
    #expect(order.answer(first, "first") == ["first", "second"])
    #expect(!order.isEmpty && !order.isOpen)
    #expect(order.answer(third, "third") == ["third"])
    #expect(order.isEmpty && order.isOpen)
    #expect(order.answer(third, "again") == [])
  }

  @Test func `Those that are not answered are bounded in bytes, and one always begins`() {
    var order = RequestOrder<Int>()
    let large = order.begin(bytes: 10 << 20)
    order.handOver(large)
    #expect(!order.isOpen)
    #expect(order.answer(large, 1) == [1] && order.isOpen)
  }
}
