import Authorization
import FoundationEssentials

/// Measures the cost of a policy check: with 300 lines, by each kind of matcher, and through the holder that can be
/// reloaded.
struct AuthorizationBenchmark: Benchmark {
  static let name = "acl"
  private static let rounds = 5

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    try CheckLoad.all.flatMap { try measure($0, in: environment.directory) }
  }

  private func measure(_ load: CheckLoad, in directory: String) throws -> [Measurement] {
    let files = PolicyFiles(modelPath: "\(directory)/model.conf", policyPath: "\(directory)/policy.csv")
    try Data(load.model.utf8).write(to: URL(filePath: files.modelPath))
    try Data(load.policy.utf8).write(to: URL(filePath: files.policyPath))
    let policy = try ReloadablePolicy(files)
    let times = (0..<Self.rounds).map { _ in CheckTimes.measure(load) { policy.current } }
    return [
      Measurement(
        "ACL check \(load.name)", ours: median(times.map(\.nanoseconds)), unit: "ns of CPU"),
      Measurement(
        "the same", ours: median(times.map(\.allocations)), unit: "allocations", bound: 0),
    ]
  }
}
