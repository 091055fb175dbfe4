import ArgumentParser
import Glibc
import MergeSimulator
import SimulatorCore

/// `simulate merge`
struct MergeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "merge",
    abstract: "Merges, compacts, archives and restores on replicas that lose power, files and volumes.")
  /// The most seeds between two lines of progress.
  private static let stride: UInt64 = 500
  private static let defaultSeeds: UInt64 = 1000

  @OptionGroup
  var options: CampaignOptions

  @Option(help: "Run this seed alone, with a transcript.")
  var seed: UInt64?

  func run() async throws {
    if let seed { return try await runCampaign(SeedSupply(first: seed, count: 1, duration: nil)) }
    try await options.run(defaultSeeds: Self.defaultSeeds) { try await runCampaign($0) }
  }

  private func runCampaign(_ supply: SeedSupply) async throws {
    let transcript = seed.map { _ in Transcript() }
    var counts = MergeSimulation.Counts()
    do {
      while let part = supply.nextBatch(atMost: Self.stride, workers: 1) {
        try await withThrowingTaskGroup { tasks in
          for seed in part {
            tasks.addTask { Task.isCancelled ? [:] : try await MergeSimulation.run(seed: seed, transcript: transcript) }
          }
          for try await more in tasks { counts.merge(more, uniquingKeysWith: +) }
        }
        transcript?.lines.forEach { print($0) }
        print(
          "up to seed \(part.upperBound - 1): "
            + counts.sorted { $0.key < $1.key }.map { "\($1) \($0)" }.joined(separator: ", "))
        fflush(nil)
      }
    } catch let failure as SimulationFailure {
      failure.transcript.forEach { print($0) }
      print("FAILED: \(failure)\nreplay with: simulate merge --seed \(failure.seed)")
      throw ExitCode.failure
    }
  }
}
