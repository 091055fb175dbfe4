import NIOCore
import Testing

@testable import Transport

/// Each letter is a step: `n` is the node's, a capital is a delayed read of that party, and any other is part of its long request.
@Suite struct TickBudgetTests {
  private struct Loop {
    var budget = TickBudget<String, Character>()
    var now = NIODeadline.uptimeNanoseconds(0)

    init(waiting steps: String) {
      for step in steps {
        let party = step.lowercased()
        budget.append(step, as: step == "n" ? .node : step.isUppercase ? .delayed(party) : .longRequest(party))
      }
    }

    mutating func read(milliseconds: Int64) {
      if budget.hasTime(at: now) { now = now + .milliseconds(milliseconds) }
    }

    /// Runs the steps of one tick, which take 2 ms each.
    mutating func finishTick() -> String {
      var steps = ""
      while let step = budget.nextStep(at: now) {
        steps.append(step)
        now = now + .milliseconds(2)
      }
      budget.tickEnded()
      return steps
    }
  }

  private static let schedules: [(rule: String, waiting: String, readMilliseconds: Int64, ticks: [String])] = [
    ("delayed reads get the whole slice", "AAAAAAA", 0, ["AAAAA", "AA", ""]),
    ("long requests get half of it", "aaaaaaa", 0, ["aaa", "aaa", "a"]),
    ("so does the node's work", "nnnnn", 0, ["nnn", "nn"]),
    ("the two share that half", "aaannn", 0, ["nna", "naa"]),
    ("reads and long work share the slice", "aaaaa", 7, ["aa", "aa", "a"]),
    ("slow reads do not starve long work", "aaa", 30, ["", "a", "a"]),
    ("many long requests get no more time than one", "aaaabb", 0, ["aba", "baa"]),
    ("a party's reads and long requests have one share", "aAaABBBB", 0, ["aBABa", "BAB"]),
    ("the node keeps its share among many parties", "ABCDEFnnnnn", 0, ["nnABC", "nnDEF", "n"]),
  ]

  @Test(arguments: schedules)
  func `Steps are divided among ticks`(rule: String, waiting: String, readMilliseconds: Int64, ticks: [String]) {
    var loop = Loop(waiting: waiting)
    let found = ticks.map { _ in
      loop.read(milliseconds: readMilliseconds)
      return loop.finishTick()
    }
    #expect(found == ticks, "\(rule)")
  }

  @Test(arguments: [("", 9, true), ("", 10, false), ("an", 9, true), ("A", 0, false)] as [(String, Int64, Bool)])
  func `A read runs at once within the slice, unless another read waits`(waiting: String, used: Int64, runs: Bool) {
    var loop = Loop(waiting: waiting)
    loop.read(milliseconds: used)
    let inThisTick = loop.budget.hasTime(at: loop.now)
    _ = loop.finishTick()
    let inNextTick = loop.budget.hasTime(at: loop.now)
    #expect(inThisTick == runs && inNextTick)
  }

  @Test(arguments: ["AA", "a", "n"])
  func `A step may go on for two milliseconds`(waiting: String) {
    var loop = Loop(waiting: waiting)
    _ = loop.budget.nextStep(at: loop.now)
    let answers = [1_999, 2_000].map { loop.budget.hasTime(at: loop.now + .microseconds($0)) }
    #expect(answers == [true, false])
  }

  @Test(arguments: [("", 0, nil), ("a", 9, .zero), ("a", 10, .microseconds(100))] as [(String, Int64, TimeAmount?)])
  func `Steps pause only when the tick has no time for them`(waiting: String, used: Int64, delay: TimeAmount?) {
    var loop = Loop(waiting: waiting)
    loop.read(milliseconds: used)
    let found = loop.budget.delayOfSteps(at: loop.now)
    #expect(found == delay)
  }
}
