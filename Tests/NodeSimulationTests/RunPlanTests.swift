import LogFormat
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
    expect("begins at the newest version", percent: 66...75) { $0.versions.initial == .newest }
    expect("ends at the newest version", percent: 87...100) { $0.versions.supported == .newest }
    expect("is raised", percent: 16...34) { $0.versions.isRaised }
    expect("direct writes", percent: 86...94) { $0.allowsWriteOnlyMode }
    expect("fetch sessions", percent: 66...74) { $0.hasFetchSessions }
    expect("shared state", percent: 46...54) { $0.sharesState }
    expect("tiering", percent: runsQueue ? 1...5 : 16...24) { $0.localBytes > 0 }
    // Independent streams give the product of the shares.
    expect("all that ships", percent: 40...49) {
      $0.versions == .newest && $0.allowsWriteOnlyMode && $0.hasFetchSessions
    }
    for version in ClusterVersion.topics.rawValue..<ClusterVersion.newest.rawValue where !runsQueue {
      expect("stays at version \(version)", percent: 1...7) { $0.versions.supported.rawValue == version }
    }
  }

  @Test func `A plan keeps its choices in its text, and they replace what any seed draws`() throws {
    for seed in 0..<20 {
      let text = "\(seed) variation=2 tiered producer-pairs=8 versions=3-newest drill=none direct-writes=false"
      let plan = try #require(RunPlan(text))
      #expect(plan.description == text)
      let drawn = settings(of: plan)
      #expect(drawn.versions == VersionPlan(.version3, raisedTo: .newest))
      #expect(drawn.drill == .none && !drawn.allowsWriteOnlyMode && drawn.localBytes > 0)
    }
  }

  @Test(arguments: [
    "", "1 fast", "1 tiered=false", "1 versions=1", "1 versions=99", "1 versions=3-2", "1 versions=3-", "1 drill=",
  ])
  func `A plan with an unknown choice is refused`(text: String) {
    #expect(RunPlan(text) == nil)
  }
}
