import ArgumentParser
import Glibc
import LogFormat
import NodeSimulation
import PlantedFaults
import Raft
import SimulatorCore

/// `simulate node`
struct NodeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "node",
    abstract: "Runs the code of whole nodes with Kafka's clients, under crashes, pauses and partitions.",
    discussion: """
      Seeds run in worker processes, so that one that ends in a failed precondition is known too. A seed that breaks a \
      promise ends the run with status 1, and is printed with the command that replays it with a transcript.
      """)
  private static let seedsPerWorker: UInt64 = 250
  private static let defaultSeeds: UInt64 = 1000

  @OptionGroup
  var options: CampaignOptions

  @Option(help: "Run this seed alone, with a transcript.")
  var seed: UInt64?

  @Option(help: "Worker processes.")
  var processes = max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN)))

  @Flag(help: "Go on after a failure, and list all.")
  var keepGoing = false

  @Flag(help: "Old records go to object storage in every run, instead of in one of five.")
  var tiered = false

  @Option(
    name: .customLong("with"),
    help:
      "Choices that replace what each seed draws, such as 'drill=copy direct-writes=false': see docs/internals/simulation.md."
  )
  var choices: String?

  @Flag(help: "Short runs of one queue with its producers and workers, in place of the other clients.")
  var queues = false

  @Option(help: "In a debug build, plant this fault in queues. Implies --queues.")
  var plantInQueues: PlantedQueueFault?

  @Option(help: "In a debug build, plant this fault in the nodes.")
  var plant: PlantedNodeFault?

  @Option(help: "In a debug build, plant this fault in tiering. Implies --tiered.")
  var plantInTiers: PlantedTierFault?

  @Option(help: "In a debug build, plant this bug in Raft.")
  var plantInRaft: PlantedRaftFault?

  @Option(
    help: "In a debug build, the pairs of producer and partition that a node remembers, so that clients fill the table."
  )
  var producerPairs: Int?

  @Flag(help: .hidden)
  var worker = false

  func validate() throws {
    guard processes > 0 else { throw ValidationError("--processes must be at least 1") }
    guard producerPairs ?? 1 > 0 else { throw ValidationError("--producer-pairs must be at least 1") }
    let chosen = try plan(seed: 0)
    guard !chosen.runsQueue || plant == nil && plantInTiers == nil && plantInRaft == nil && chosen.producerPairs == nil
    else {
      throw ValidationError("--queues takes faults only from --plant-in-queues, and no --producer-pairs")
    }
    #if !PLANTED_BUGS
    guard debugArguments.isEmpty, chosen.producerPairs == nil else {
      throw ValidationError("--producer-pairs and the options that plant faults need a debug build: see hack/quick")
    }
    #endif
  }

  func run() async throws {
    if let seed { return try campaign.replay(seed) }
    if worker { return campaign.work(options) }
    try await options.run(defaultSeeds: Self.defaultSeeds) { try await runCampaign($0) }
  }

  private var campaign: NodeCampaign {
    NodeCampaign(
      command: "node", runArguments: runArguments, processes: processes, seedsPerWorker: Self.seedsPerWorker,
      keepGoing: keepGoing
    ) { try run(seed: $0, transcript: $1) }
  }

  private func runCampaign(_ supply: SeedSupply) async throws {
    let tally = try await campaign.runWorkers(supply)
    print(tally.report)
    if try !plan(seed: 0).runsQueue { print(tally.pairs.report) }
    campaign.printFailures(of: tally)
    if !tally.failures.isEmpty { throw ExitCode.failure }
  }

  private func plan(seed: UInt64) throws -> RunPlan {
    guard var plan = RunPlan("\(seed) \(choices ?? "")") else {
      throw ValidationError("--with has an unknown choice or value; docs/internals/simulation.md lists them")
    }
    if queues || plantInQueues != nil { plan.runsQueue = true }
    if tiered || plantInTiers != nil { plan.isTiered = true }
    if let producerPairs { plan.producerPairs = producerPairs }
    return plan
  }

  private var runArguments: [String] {
    let chosen: [String] = choices.map { ["--with", $0] } ?? []
    return (tiered ? ["--tiered"] : []) + (queues ? ["--queues"] : []) + chosen + debugArguments
  }

  private var debugArguments: [String] {
    let options: [(name: String, value: String?)] = [
      ("--plant", plant?.rawValue), ("--plant-in-tiers", plantInTiers?.rawValue),
      ("--plant-in-raft", plantInRaft?.rawValue),
      ("--plant-in-queues", plantInQueues?.rawValue), ("--producer-pairs", producerPairs?.description),
    ]
    return options.flatMap { name, value in value.map { [name, $0] } ?? [] }
  }

  private func run(seed: UInt64, transcript: Transcript? = nil) throws -> World.Outcome {
    #if PLANTED_BUGS
    try PlantedNodeFault.$planted.withValue(plant) {
      try PlantedTierFault.$planted.withValue(plantInTiers) {
        try PlantedQueueFault.$planted.withValue(plantInQueues) {
          try World.run(plan(seed: seed), planting: plantInRaft, transcript: transcript)
        }
      }
    }
    #else
    try World.run(plan(seed: seed), transcript: transcript)
    #endif
  }
}

extension PlantedNodeFault: ExpressibleByArgument {}
extension PlantedTierFault: ExpressibleByArgument {}
extension PlantedQueueFault: ExpressibleByArgument {}
extension PlantedRaftFault: ExpressibleByArgument {}
