import NIOCore
import Testing

@testable import Broker

/// A budget of 120 MiB: a user that is alone has a share of 60, and two have 40 each.
@Suite struct MemoryBudgetTests {
  enum Step: Sendable {
    /// The holder, its user, and MiB.
    case holds(Int, String, Int)
    case progresses(Int, String, Int)
    case reserves(Int, String, Int, Bool)
    case grows(Int, String, Int, Bool)
    /// The first holder is left with so many MiB, and the second one has so many.
    case passes(Int, left: Int, to: Int, String, Int)
    case waits(Int, String, Int)
    case leaves(Int)
    /// The clock goes to this second, and the budget ticks.
    case at(Int)
    /// All effects since the last step of this kind.
    case expect(ended: [Int] = [], granted: [Int] = [], refused: [Int] = [])
  }

  static let cases: [String: [Step]] = [
    "reads stop at the share, and another user's do not": [
      .reserves(1, "a", 59, true), .reserves(2, "a", 1, true), .reserves(3, "a", 1, false), .reserves(4, "b", 39, true),
      .reserves(5, "b", 1, true), .reserves(6, "b", 1, false), .reserves(7, "c", 1, true),
    ],
    "reads that wait go on in their order": [
      .holds(1, "a", 60), .waits(2, "a", 60), .waits(3, "a", 60), .waits(4, "a", 60), .expect(), .leaves(1),
      .expect(granted: [2]), .leaves(3), .leaves(2), .expect(granted: [4]),
    ],
    "stalled holders give way, the largest first and no more than needed": [
      .holds(1, "a", 1), .holds(2, "a", 30), .holds(3, "a", 40), .waits(4, "a", 1), .at(2), .expect(),
      .progresses(3, "a", 40), .at(3), .expect(ended: [2], granted: [4]),
    ],
    "a stalled holder is spared while busy ones have most of the share": [
      .holds(1, "a", 10), .holds(2, "a", 50), .waits(3, "a", 50), .at(2), .progresses(2, "a", 50), .at(4), .expect(),
      .leaves(2), .expect(granted: [3]),
    ],
    "nobody is ended while nobody waits": [.holds(1, "a", 100), .at(100)],
    "a user at its share does not end another's holders, and is refused in the end": [
      .holds(1, "a", 50), .holds(2, "b", 10), .waits(3, "a", 1), .at(2), .progresses(1, "a", 50), .at(4),
      .progresses(1, "a", 50), .at(6), .progresses(1, "a", 50), .at(8), .progresses(1, "a", 50), .expect(), .at(10),
      .expect(refused: [3]),
    ],
    "at the limit the largest user loses the holder that has stalled longest": [
      .holds(1, "b", 20), .holds(2, "a", 1), .holds(3, "a", 30), .holds(4, "a", 30), .holds(5, "a", 30),
      .progresses(3, "a", 30), .holds(4, "a", 31), .expect(), .holds(6, "a", 30), .expect(ended: [4]),
    ],
    "a user that has filled everything gives up memory for another's read": [
      .holds(1, "a", 60), .holds(2, "a", 60), .reserves(3, "b", 1, true), .expect(ended: [1]),
    ],
    "many users within their shares wait for the last quarter": [
      .holds(1, "a", 23), .holds(2, "b", 23), .holds(3, "c", 23), .holds(4, "d", 23), .reserves(5, "a", 1, false),
      .waits(5, "a", 1), .at(3), .expect(ended: [1], granted: [5]),
    ],
    "a read that turns out larger may exceed the share, up to the last quarter": [
      .reserves(1, "a", 30, true), .reserves(2, "a", 30, true), .grows(1, "a", 60, true), .grows(2, "a", 31, false),
      .grows(2, "a", 20, true),
    ],
    "the only read of a user may always grow": [
      .holds(1, "a", 80), .reserves(2, "b", 1, true), .grows(2, "b", 30, true),
    ],
    "a read waits rather than end the answers of its own user": [
      .holds(1, "a", 59), .reserves(2, "a", 62, false), .waits(2, "a", 62), .expect(), .progresses(1, "a", 58),
      .expect(granted: [2]),
    ],
    "memory that changes hands is neither counted twice nor granted meanwhile": [
      .holds(1, "a", 110), .waits(2, "a", 1), .passes(1, left: 10, to: 3, "a", 100), .expect(), .leaves(3),
      .expect(granted: [2]),
    ],
  ]

  @Test(arguments: cases.keys.sorted())
  func decides(name: String) throws {
    var budget = MemoryBudget(capacity: 120 << 20)
    var now = NIODeadline.uptimeNanoseconds(0)
    var seen = MemoryBudget.Effects()
    for step in try #require(Self.cases[name]) + [.expect()] {
      var effects: MemoryBudget.Effects?
      switch step {
      case .holds(let holder, let user, let size):
        effects = budget.note(holder, of: user, holds: size << 20, madeProgress: false, now: now)
      case .progresses(let holder, let user, let size):
        effects = budget.note(holder, of: user, holds: size << 20, madeProgress: true, now: now)
      case .reserves(let holder, let user, let size, let hasMemory):
        effects = budget.reserve(holder, of: user, bytes: size << 20, now: now)
        #expect((effects != nil) == hasMemory, "\(step)")
      case .grows(let holder, let user, let size, let hasMemory):
        effects = budget.grow(holder, of: user, to: size << 20, now: now)
        #expect((effects != nil) == hasMemory, "\(step)")
      case .passes(let giver, let rest, let holder, let user, let size):
        effects = budget.pass(from: giver, leaving: rest << 20, to: holder, of: user, holds: size << 20, now: now)
      case .waits(let holder, let user, let size): effects = budget.wait(holder, of: user, for: size << 20, now: now)
      case .leaves(let holder): effects = budget.remove(holder, now: now)
      case .at(let second):
        now = .uptimeNanoseconds(0) + .seconds(Int64(second))
        effects = budget.tick(now: now)
      case .expect(let ended, let granted, let refused):
        #expect(seen == MemoryBudget.Effects(ended: ended, granted: granted, refused: refused))
        seen = MemoryBudget.Effects()
      }
      seen.ended += effects?.ended ?? []
      seen.granted += effects?.granted ?? []
      seen.refused += effects?.refused ?? []
      #expect(budget.bytes <= budget.capacity)
    }
  }

  @Test func `Those who hold little are not counted`() {
    var budget = MemoryBudget(capacity: 1)
    let effects = budget.note(1, of: nil, holds: MemoryBudget.freeBytes, madeProgress: false, now: .distantPast)
    #expect(effects == MemoryBudget.Effects() && budget.bytes == 0)
  }

  @Test func `Users take turns, however much one of them has queued`() {
    var queue = FairQueue<Int>()
    let jobs: [(Int, String?)] = [(1, "a"), (2, "a"), (3, "a"), (4, nil), (5, "b"), (6, nil)]
    for (job, user) in jobs { queue.append(job, of: user) }
    let order = (0...6).map { _ in queue.removeFirst(beside: [])?.element }
    #expect(order == [1, 4, 5, 2, 6, 3, nil])
  }

  @Test func `A user whose job runs waits for all jobs of one that has none running`() {
    var queue = FairQueue<Int>()
    for (job, user) in [(1, "a"), (2, "a"), (3, "b"), (4, "b")] { queue.append(job, of: user) }
    let order = (0..<4).map { _ in queue.removeFirst(beside: ["a"])?.element }
    #expect(order == [3, 4, 1, 2])
  }
}
