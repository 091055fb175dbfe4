import ArgumentParser
import Glibc
import NodeSimulation
import SimulatorCore

/// `simulate retention`
struct RetentionCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "retention",
    abstract: "Runs whole nodes for months, and compares them with a model of what must be kept.",
    discussion: """
      A campaign goes on after a failure. At the end it prints each failing seed with the command that replays it, and \
      counts the findings by kind.
      """)
  private static let seedsPerWorker: UInt64 = 25
  private static let defaultSeeds: UInt64 = 1000

  @OptionGroup
  var options: CampaignOptions

  @Option(help: "Run this seed alone, with a transcript.")
  var seed: UInt64?

  @Option(help: "Worker processes.")
  var processes = max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN)))

  @Flag(inversion: .prefixedNo, help: "Go on after a failure.")
  var keepGoing = true

  @Flag(help: .hidden)
  var worker = false

  func validate() throws {
    guard processes > 0 else { throw ValidationError("--processes must be at least 1") }
  }

  func run() async throws {
    let campaign = NodeCampaign(
      command: "retention", runArguments: [], processes: processes, seedsPerWorker: Self.seedsPerWorker,
      keepGoing: keepGoing
    ) { try RetentionRun.run(seed: $0, transcript: $1) }
    if let seed { return try campaign.replay(seed) }
    if worker { return campaign.work(options) }
    try await options.run(defaultSeeds: Self.defaultSeeds) { supply in
      let tally = try await campaign.runWorkers(supply)
      print(tally.report)
      campaign.printFailures(of: tally)
      let kinds = Dictionary(grouping: tally.failures) { $0.text.prefix { $0 != ":" } }
      for (kind, failures) in kinds.sorted(by: { $0.key < $1.key }) {
        print("broken in \(failures.count) seeds: \(kind)")
      }
      if !tally.failures.isEmpty { throw ExitCode.failure }
    }
  }
}
