import ArgumentParser
import Glibc
import NodeSimulation
import SimulatorCore
import TestSupport

/// Runs seeds of whole nodes in worker processes, so that one that ends in a failed precondition is known too.
struct NodeCampaign: Sendable {
  /// Some minutes in a debug build.
  private static let workerTimeLimit = Duration.seconds(1200)

  /// The subcommand, and its arguments that decide a run beside the seed.
  let command: String
  let runArguments: [String]
  let processes: Int
  let seedsPerWorker: UInt64
  let keepGoing: Bool
  let run: @Sendable (_ seed: UInt64, Transcript?) throws -> World.Outcome

  func printFailures(of tally: NodeTally) {
    for (seed, text) in tally.failures.sorted(by: { $0.seed < $1.seed }) {
      let words = [CommandLine.arguments[0], command, "--seed", "\(seed)"] + runArguments.map(\.quoted)
      print("FAILED: \(text)\nreplay with: \(words.joined(separator: " "))")
    }
  }

  func replay(_ seed: UInt64) throws {
    do {
      let outcome = try run(seed, Transcript(prints: true))
      var tally = NodeTally()
      tally.add(NodeTally.lines(for: outcome))
      print("\nseed \(seed): fingerprint \(String(outcome.fingerprint, radix: 16))\n\(tally.report)")
    } catch {
      print("\nFAILED: \(error)")
      throw ExitCode.failure
    }
  }

  /// Runs the seeds in this process, for its parent.
  func work(_ options: CampaignOptions) {
    let supply = SeedSupply(first: options.first ?? 0, count: options.seeds, duration: nil)
    while let seed = supply.next() {
      print("begin \(seed)")
      // The parent must know the seed if this process ends in it.
      fflush(nil)
      do { print(NodeTally.lines(for: try run(seed, nil))) } catch {
        print("failed \(error)")
        if !keepGoing { return }
      }
    }
  }

  func runWorkers(_ supply: SeedSupply) async throws -> NodeTally {
    var tally = NodeTally()
    try await withThrowingTaskGroup(of: String.self) { workers in
      func startWorker() {
        guard keepGoing || tally.failures.isEmpty,
          let part = supply.nextBatch(atMost: seedsPerWorker, workers: processes)
        else { return }
        workers.addTask { try await output(of: part) }
      }
      for _ in 0..<processes { startWorker() }
      while let output = try await workers.next() {
        let known = tally.failures.count
        tally.add(output)
        let failed = tally.failures[known...].map { " (\($0.seed))" }.joined()
        print("\(tally.passed) seeds passed, \(tally.failures.count) failed\(failed)")
        fflush(nil)
        startWorker()
      }
    }
    return tally
  }

  /// The workers' output for these seeds, with a failure for each seed that ends its process.
  private func output(of seeds: Range<UInt64>) async throws -> String {
    let arguments = [command, "--worker", "--first", "\(seeds.lowerBound)", "--seeds", "\(seeds.count)"]
    let worker = try ChildProcess(
      "/proc/self/exe", arguments + runArguments + (keepGoing ? ["--keep-going"] : []),
      environment: ["SWIFT_BACKTRACE": "enable=no"])
    let reason: String
    do {
      let status = try await worker.ended(within: Self.workerTimeLimit)
      guard status != 0 else { return worker.output }
      reason = worker.errors.split(separator: "\n").first.map(String.init) ?? "the process ended with status \(status)"
    } catch is NeverHappened {
      worker.send(SIGKILL)
      reason = "the seed has not ended within \(Self.workerTimeLimit)"
    }
    let output = worker.output
    var tally = NodeTally()
    tally.add(output)
    let seed = tally.current ?? seeds.lowerBound
    let rest = keepGoing && seed + 1 < seeds.upperBound ? try await self.output(of: seed + 1..<seeds.upperBound) : ""
    return "\(output)\nbegin \(seed)\nfailed seed \(seed): \(reason)\n\(rest)"
  }
}
