import ArgumentParser
import Glibc
import SimulatorCore

/// The options that choose the seeds of a campaign, for every simulation.
struct CampaignOptions: ParsableArguments {
  /// A year. Much larger values would overflow a duration.
  private static let maximumMinutes = 525_600.0

  @Option(
    help:
      "Seeds to run. Without this or --minutes, node, retention and merge run 1000, and the others until interrupted.")
  var seeds: UInt64?

  @Option(help: "The first seed. The default is a random one, which is printed.")
  var first: UInt64?

  @Option(help: "Run seeds until this many minutes have passed.")
  var minutes: Double?

  func validate() throws {
    guard seeds != 0 else { throw ValidationError("--seeds must be at least 1") }
    if let minutes, !(minutes > 0 && minutes <= Self.maximumMinutes) {
      throw ValidationError("--minutes must be above 0 and at most \(Int(Self.maximumMinutes))")
    }
  }

  /// Prints the first seed before `campaign`, and the range of seeds after it, even if it fails.
  ///
  /// - Parameter defaultSeeds: applies without --seeds and --minutes. With `nil`, the campaign then has no end.
  func run(defaultSeeds: UInt64? = nil, _ campaign: (SeedSupply) async throws -> Void) async throws {
    let begin = first ?? UInt64.random(in: SeedSupply.freshSeeds)
    print("the first seed is \(begin)")
    fflush(nil)
    let supply = SeedSupply(
      first: begin, count: seeds ?? (minutes == nil ? defaultSeeds : nil), duration: minutes.map { .seconds($0 * 60) })
    defer {
      let range = supply.handedOut
      if let last = range.last {
        print("seeds \(begin) to \(last): repeat with --first \(begin) --seeds \(range.count)")
      }
    }
    try await campaign(supply)
  }
}
