import HeapModule
import LogFormat
import NIOCore
import ReplicatedState

/// The records of a partition that wait for a retry, or for their own time.
struct Backoffs: Sendable {
  struct Backoff: Comparable {
    /// Its state has the start and the length of the wait by the wall clock.
    var range: UnfinishedRange
    var deadline: NIODeadline
    /// By this time, this leader alone has waited for the whole length.
    var latestDeadline: NIODeadline
    /// Whether this leader has timed the wait from its start, so that only a sleep can make the deadline wrong.
    var isTimedHere: Bool

    static func < (left: Self, right: Self) -> Bool { left.deadline < right.deadline }
  }

  private var heap = Heap<Backoff>()
  /// No record is before this offset, so the heap is searched only once retention has passed it.
  private var floor = Offset(.max)
  private(set) var recordCount = 0

  var earliestDeadline: NIODeadline { heap.min?.deadline ?? .distantFuture }

  mutating func insert(_ backoff: Backoff) {
    heap.insert(backoff)
    recordCount += backoff.range.offsets.length
    floor = min(floor, backoff.range.offsets.lowerBound)
  }

  mutating func popDue(at now: NIODeadline) -> UnfinishedRange? {
    guard earliestDeadline <= now, let range = heap.popMin()?.range else { return nil }
    recordCount -= range.offsets.length
    return range
  }

  mutating func remove(before start: Offset) -> [UnfinishedRange] {
    guard floor < start else { return [] }
    var removed: [UnfinishedRange] = []
    for var backoff in exchange(&self, with: Backoffs()).heap.unordered {
      let offsets = backoff.range.offsets
      let cut = min(max(start, offsets.lowerBound), offsets.upperBound)
      if offsets.lowerBound < cut { removed.append(UnfinishedRange(offsets.lowerBound..<cut, backoff.range.state)) }
      backoff.range.offsets = cut..<offsets.upperBound
      if cut < offsets.upperBound { insert(backoff) }
    }
    return removed
  }

  /// Computes the deadlines anew after a step of the wall clock.
  mutating func reschedule(at now: NIODeadline, mayHaveSlept: Bool, rest: (UnfinishedRange.State) -> TimeAmount) {
    var all = heap.unordered
    for index in all.indices where mayHaveSlept || !all[index].isTimedHere {
      all[index].deadline = min(all[index].latestDeadline, now + rest(all[index].range.state))
    }
    heap = Heap(all)
  }
}
