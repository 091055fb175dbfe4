import LogFormat
import NIOCore
import RaftSimulator
import ReplicatedState
package import SimulatorCore

#if PLANTED_BUGS
package import PlantedFaults
package import Raft
#endif

/// One run: real nodes and simulated clients under faults, all on the calling thread and all from one seed.
///
/// The cluster forms, faults are injected, one may last while clients have to go on, everything heals, the clients must finish within a bound, and the nodes must agree.
package final class World {
  /// A broken promise.
  package struct Failure: Error, CustomStringConvertible {
    package let seed: UInt64
    package let check: String
    package let what: String
    package let time: VirtualTime

    package var description: String { "seed \(seed) at \(time) s: \(check): \(what)" }
  }

  package struct Outcome: Equatable, Sendable {
    /// A hash of the times of all events, the bytes that clients received, and the log.
    package let fingerprint: UInt64
    package let events: Int
    package let time: VirtualTime
    /// How often each situation was reached.
    package let coverage: [String: Int]
  }

  private static let faultMilliseconds = 2000...4000
  /// A record takes seconds to be merged, uploaded and evicted.
  private static let tieredFaultMilliseconds = 5000...7000
  private static let queueFaultMilliseconds = 1000...2000
  /// From the end of the faults. Longer than the server's own timeouts for members, transactions and repairs.
  private static let progressTimeout = TimeAmount.seconds(90)
  /// Far more than a run needs: it ends one in which virtual time stands still.
  private static let maximumEvents = 2_000_000
  private static let lastingFaultPercent = 35
  private static let pollInterval = TimeAmount.milliseconds(20)
  /// From this seed on, every other one has fetch sessions. It is not drawn, so that the seeds that tests name keep their runs.
  package static let firstSeedWithFetchSessions: UInt64 = 10_000
  /// Lower seeds replay as they did before followers had that mode.
  private static let firstSeedWithWriteOnlyMode: UInt64 = 20_000
  /// From this seed on, three of five have version 4. Five shares no factor with the other remainders that choose something.
  private static let firstSeedWithVersion4: UInt64 = 15_000

  let hasFetchSessions: Bool
  let scheduler: Scheduler
  let recorder: Recorder
  let cluster: Cluster
  let files: FilesScenario
  private let scenarios: [any Scenario]
  private let members: MemberAdministrator
  let nemesis: Nemesis
  let lastingFault: LastingFault
  private var workload: (any ClientWorkload)?
  /// Says what the run waits for.
  private var unfinished: () -> String? = { "the cluster has not formed" }
  private var isComplete = false

  private init(seed: UInt64, isTiered: Bool, transcript: Transcript?, adjust: (inout NodeSettings) -> Void) {
    hasFetchSessions = seed >= Self.firstSeedWithFetchSessions && seed.isMultiple(of: 2)
    scheduler = Scheduler(seed: seed)
    recorder = Recorder(scheduler, transcript: transcript)
    var settings = NodeSettings(&scheduler.dice, isTiered: isTiered)
    settings.allowsWriteOnlyMode = seed >= Self.firstSeedWithWriteOnlyMode
    settings.sharesState = settings.allowsWriteOnlyMode && !seed.isMultiple(of: 3)
    adjust(&settings)
    if seed >= Self.firstSeedWithVersion4, seed % 5 < 3 { settings.useVersion4() }
    cluster = Cluster(settings, scheduler, recorder)
    files = FilesScenario(cluster, drill: TieredDrill(seed: seed))
    scenarios = [files]
    members = MemberAdministrator(cluster)
    nemesis = Nemesis(cluster, members: members, scenarios: scenarios)
    lastingFault = LastingFault(cluster, nemesis: nemesis, members: members)
  }

  /// - Parameter isTiered: old records go to object storage, whatever the seed says.
  package static func run(
    seed: UInt64, isTiered: Bool = false, transcript: Transcript? = nil
  ) throws(Failure) -> Outcome {
    try run(World(seed: seed, isTiered: isTiered, transcript: transcript) { _ in }, seed: seed)
  }

  /// Runs a cluster that begins with version 4, or is raised to it from version 3, whatever the seed says.
  package static func runWithVersion4(
    seed: UInt64, isTiered: Bool = false, transcript: Transcript? = nil
  ) throws(Failure) -> Outcome {
    try run(World(seed: seed, isTiered: isTiered, transcript: transcript) { $0.useVersion4() }, seed: seed)
  }

  /// Runs a queue with its producers and workers, in place of the other clients.
  package static func runQueue(
    seed: UInt64, isTiered: Bool = false, transcript: Transcript? = nil
  ) throws(Failure) -> Outcome {
    let world = World(seed: seed, isTiered: isTiered, transcript: transcript) {
      // A run with tiering takes several times as long as the others.
      $0.useQueue(keepsTiering: isTiered || seed.isMultiple(of: 7))
      $0.allowsWriteOnlyMode = true
      $0.sharesState = !seed.isMultiple(of: 3)
    }
    return try run(world, seed: seed)
  }

  private static func run(_ world: World, seed: UInt64) throws(Failure) -> Outcome {
    defer { world.takeApart() }
    let outcome = world.run()
    guard let found = world.recorder.violation else { return outcome }
    throw Failure(seed: seed, check: found.check, what: found.what, time: found.time)
  }

  #if PLANTED_BUGS
  /// - Parameter producerPairs: lowers the bound of the table of producers, so that a few clients fill it.
  package static func run(
    seed: UInt64, isTiered: Bool = false, planting fault: PlantedNodeFault?, producerPairs: Int? = nil,
    transcript: Transcript? = nil
  ) throws -> Outcome {
    try PlantedNodeFault.$planted.withValue(fault) {
      try TopicProducers.$simulatedLimit.withValue(producerPairs) {
        try run(seed: seed, isTiered: isTiered, transcript: transcript)
      }
    }
  }

  package static func runQueue(
    seed: UInt64, isTiered: Bool = false, planting fault: PlantedQueueFault, transcript: Transcript? = nil
  ) throws -> Outcome {
    try PlantedQueueFault.$planted.withValue(fault) {
      try runQueue(seed: seed, isTiered: isTiered, transcript: transcript)
    }
  }

  package static func run(
    seed: UInt64, plantingInTiers fault: PlantedTierFault, transcript: Transcript? = nil
  ) throws -> Outcome {
    try PlantedTierFault.$planted.withValue(fault) { try run(seed: seed, isTiered: true, transcript: transcript) }
  }
  #endif

  #if PLANTED_BUGS
  package static func run(
    seed: UInt64, plantingInRaft bug: PlantedBug, transcript: Transcript? = nil
  ) throws(Failure) -> Outcome {
    try run(World(seed: seed, isTiered: false, transcript: transcript) { $0.raft.plantedBugs = [bug] }, seed: seed)
  }
  #endif

  private var faultMilliseconds: ClosedRange<Int> {
    isTiered
      ? Self.tieredFaultMilliseconds : cluster.settings.runsQueue ? Self.queueFaultMilliseconds : Self.faultMilliseconds
  }

  private func run() -> Outcome {
    recorder.note("\(cluster.settings)")
    cluster.onStart = { [scenarios] node, server in for scenario in scenarios { scenario.nodeStarted(node, server) } }
    cluster.onExit = nemesis.restartLater
    cluster.onUnusableVolume = members.wipe
    for node in cluster.nodes { cluster.start(node) }
    members.formCluster(then: prepareClients)
    let faultsEnd = TimeAmount.milliseconds(Int64(faultMilliseconds.upperBound))
    scheduler.schedule(in: faultsEnd + Self.progressTimeout) { [self] in
      recorder.fail("progress after the faults", unfinished() ?? "")
    }
    var events = 0
    while !isComplete, recorder.violation == nil, scheduler.runNext() {
      events += 1
      recorder.mix(scheduler.now.uptimeNanoseconds)
      if events == Self.maximumEvents { recorder.fail("no livelock", "\(events) events; \(unfinished() ?? "")") }
    }
    return Outcome(fingerprint: recorder.fingerprint, events: events, time: recorder.time, coverage: recorder.coverage)
  }

  private func prepareClients() {
    recorder.note("the cluster has formed")
    guard cluster.settings.runsQueue else { return beginFaults(beside: KafkaWorkload(world: self)) {} }
    let workload = QueueWorkload(world: self)
    unfinished = { workload.unfinished }
    workload.prepare(hasQueues: cluster.settings.versions == .four) { [self] in
      beginFaults(beside: workload, onVersion4: workload.version4Began)
    }
  }

  /// - Parameter onVersion4: runs if the version is raised to 4.
  private func beginFaults(beside workload: any ClientWorkload, onVersion4: @escaping () -> Void) {
    self.workload = workload
    unfinished = { workload.unfinished }
    workload.start()
    nemesis.start()
    switch cluster.settings.versions {
    case .two: recorder.cover("the cluster stays at version 2")
    case .three, .four: workload.version3Began()
    case .raised: members.raiseVersion(in: scheduler.duration(milliseconds: 0...1500), then: workload.version3Began)
    case .raisedToFour:
      workload.version3Began()
      // A queue needs most of the run for its workers.
      let latest = faultMilliseconds.lowerBound / (cluster.settings.runsQueue ? 3 : 1)
      members.raiseVersion(in: scheduler.duration(milliseconds: 0...latest), then: onVersion4)
    }
    scheduler.schedule(in: scheduler.duration(milliseconds: faultMilliseconds)) { [self] in
      nemesis.heal()
      // A full table of producers holds clients up by design, until a transaction of another one ends.
      guard cluster.nodes.count > 1, scheduler.chance(percent: Self.lastingFaultPercent),
        TopicProducers.simulatedLimit == nil, !cluster.settings.runsQueue
      else { return finish(workload) }
      lastingFault.run(beside: workload) { self.finish(workload) }
    }
  }

  private func finish(_ workload: any ClientWorkload) {
    recorder.note("the faults are over")
    workload.finish { [self] in
      for scenario in scenarios { scenario.clientsFinished() }
      scheduler.schedule(in: .zero, awaitAgreement)
    }
  }

  private func awaitAgreement() {
    let agreement = Agreement(cluster: cluster)
    unfinished = { [members, scenarios] in
      members.unfinished ?? members.unraised ?? agreement.unfinished ?? scenarios.lazy.compactMap(\.unfinished).first
    }
    guard unfinished() == nil else { return scheduler.schedule(in: Self.pollInterval, awaitAgreement) }
    agreement.check()
    for scenario in scenarios { scenario.check() }
    isComplete = true
  }

  /// Lets every process shut down, so that its promises are completed and its memory is freed.
  private func takeApart() {
    scheduler.hasEnded = true
    (cluster.onStart, cluster.onExit, cluster.onUnusableVolume) = (nil, nil, nil)
    for node in cluster.nodes { cluster.end(node, .kill) }
    files.takeApart()
    while scheduler.runNext() {}
    (workload, unfinished) = (nil, { nil })
  }
}
