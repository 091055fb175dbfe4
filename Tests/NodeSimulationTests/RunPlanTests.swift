import SimulatorCore
import Testing

@testable import NodeSimulation

@Suite struct RunPlanTests {
  private func settings(of plan: RunPlan) -> NodeSettings {
    var dice = Dice(seed: plan.seed)
    return NodeSettings(&dice, plan: plan)
  }

  @Test(arguments: [0, SeedSupply.freshSeeds.lowerBound], [false, true])
  func `Any range of seeds mostly runs what ships, and samples the rest`(first: UInt64, runsQueue: Bool) {
    let runs = (first..<first + 2000).map { settings(of: RunPlan(seed: $0, runsQueue: runsQueue)) }
    func expect(_ name: String, percent: ClosedRange<Int>, where has: (NodeSettings) -> Bool) {
      let found = 100 * runs.count(where: has) / runs.count
      #expect(percent.contains(found), "\(name)")
    }
    expect("direct writes", percent: 86...94) { $0.allowsWriteOnlyMode }
    expect("fetch sessions", percent: 66...74) { $0.hasFetchSessions }
    expect("shared state", percent: 46...54) { $0.sharesState }
    expect("tiering", percent: runsQueue ? 1...5 : 16...24) { $0.localBytes > 0 }
    // Independent streams give the product of the shares.
    expect("all that ships", percent: 58...68) { $0.allowsWriteOnlyMode && $0.hasFetchSessions }
  }

  @Test func `A plan keeps its choices in its text, and they replace what any seed draws`() throws {
    for seed in 0..<20 {
      let text = "\(seed) variation=2 tiered producer-pairs=8 drill=none direct-writes=false"
      let plan = try #require(RunPlan(text))
      #expect(plan.description == text)
      let drawn = settings(of: plan)
      #expect(drawn.drill == .none && !drawn.allowsWriteOnlyMode && drawn.localBytes > 0)
    }
  }

  @Test(arguments: ["", "1 fast", "1 tiered=false", "1 drill="])
  func `A plan with an unknown choice is refused`(text: String) {
    #expect(RunPlan(text) == nil)
  }
}
