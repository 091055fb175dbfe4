import ArgumentParser
import Glibc
import MergeSimulator
import SimulatorCore

/// `simulate merge`
struct MergeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "merge",
    abstract: "Merges, compacts, archives and restores on replicas that lose power, files and volumes.")
  /// Seeds between two lines of progress.
  private static let stride: UInt64 = 500

  @Option(help: "Seeds to run.")
  var seeds: UInt64 = 1000

  @Option(help: "The first seed.")
  var first: UInt64 = 0

  @Option(help: "Run this seed alone, with a transcript.")
  var seed: UInt64?

  func run() async throws {
    let transcript = seed.map { _ in Transcript() }
    var (counts, rest) = (MergeSimulation.Counts(), seed.map { $0..<$0 + 1 } ?? first..<first + seeds)
    do {
      while !rest.isEmpty {
        let part = rest.prefix(Int(Self.stride))
        try await withThrowingTaskGroup { tasks in
          for seed in part {
            tasks.addTask { Task.isCancelled ? [:] : try await MergeSimulation.run(seed: seed, transcript: transcript) }
          }
          for try await more in tasks { counts.merge(more, uniquingKeysWith: +) }
        }
        rest = part.upperBound..<rest.upperBound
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
