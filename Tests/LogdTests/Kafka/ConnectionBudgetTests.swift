import Testing

@testable import KafkaServer
@testable import Logd

@Suite struct ConnectionBudgetTests {
  @Test func `Those who stall go first, and those who hold little never`() {
    var budget = ConnectionBudget(maximumBytes: 300_000)
    let steps: [(connection: Int, bytes: Int, madeProgress: Bool, closed: [Int])] = [
      (0, ConnectionBudget.freeBytes, false, []), (1, 100_000, false, []), (2, 90_000, false, []),
      (3, 100_000, false, []),
      (1, 100_000, true, []),
      // Some more bytes of a request are not progress.
      (2, 100_000, false, []), (4, 100_000, false, [2]), (3, 0, true, []), (5, 100_000, false, []),
      (5, 300_000, false, [1, 4]),
    ]
    for step in steps {
      #expect(budget.note(step.connection, holds: step.bytes, madeProgress: step.madeProgress) == step.closed)
    }
  }
}
