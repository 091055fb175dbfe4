import Testing

@testable import Replication

@Suite struct RefusalStreakTests {
  private func isLasting(
    _ streak: RefusalStreak, refusedEvery interval: Int, for seconds: Int, thenQuiet quiet: Int = 0
  )
    -> Bool
  {
    var streak = streak
    for second in 0..<seconds + quiet {
      if second < seconds, second.isMultiple(of: interval) { streak.refused() }
      streak.tick()
    }
    return streak.isLasting
  }

  @Test func `Overload is reported when it lasts, and until it is over`() {
    #expect(!isLasting(.overload, refusedEvery: 1, for: 20) && !isLasting(.overload, refusedEvery: 15, for: 600))
    #expect(isLasting(.overload, refusedEvery: 5, for: 40, thenQuiet: 3))
    #expect(!isLasting(.overload, refusedEvery: 5, for: 40, thenQuiet: 10))
  }

  @Test func `A full table of producers is reported from the first refusal on`() {
    #expect(isLasting(.fullTable, refusedEvery: 1, for: 1, thenQuiet: 100))
    #expect(!isLasting(.fullTable, refusedEvery: 1, for: 1, thenQuiet: 120))
  }
}
