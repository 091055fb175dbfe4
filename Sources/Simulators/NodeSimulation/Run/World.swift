import LogFormat
import NIOCore
package import Raft
import RaftSimulator
import ReplicaInterface
import ReplicatedState
import Replication
package import SimulatorCore

/// One run: real nodes and simulated clients under faults, all on the calling thread and all from one seed.
///
/// The cluster forms, faults are injected, one may last while clients have to go on, everything heals, the clients must finish within a bound, and the nodes must agree.
package final class World {
  /// A broken promise.
  package struct Failure: Error, CustomStringConvertible {
    package let plan: RunPlan
    package let check: String
    package let what: String
    package let time: VirtualTime

    package var description: String { "seed \(plan) at \(time) s: \(check): \(what)" }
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
  /// This is mostly enough for an election, and for each client to make a call.
  private static let calmTime = TimeAmount.milliseconds(700)
  private static let lastingFaultPercent = 35
  private static let pollInterval = TimeAmount.milliseconds(20)

  private let plan: RunPlan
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
  /// How far behind the append times of some entries may be, beyond the usual error.
  private(set) var stampError = TimeAmount.zero
  private var hasHadMishap = false
  private var isComplete = false

  private init(_ plan: RunPlan, bug: PlantedRaftFault?, transcript: Transcript?) {
    self.plan = plan
    scheduler = Scheduler(seed: plan.seed)
    recorder = Recorder(scheduler, transcript: transcript)
    #if PLANTED_BUGS
    var settings = NodeSettings(&scheduler.dice, plan: plan)
    if let bug { settings.raft.plantedFaults = [bug] }
    #else
    let settings = NodeSettings(&scheduler.dice, plan: plan)
    #endif
    cluster = Cluster(settings, scheduler, recorder)
    files = FilesScenario(cluster, drill: settings.drill)
    scenarios = [files]
    members = MemberAdministrator(cluster)
    nemesis = Nemesis(cluster, members: members, scenarios: scenarios)
    lastingFault = LastingFault(cluster, nemesis: nemesis, members: members)
  }

  /// - Parameter bug: is planted in Raft, in builds that can do so. The other faults are planted through their task-local values.
  /// - Throws: a ``Failure``.
  package static func run(
    _ plan: RunPlan, planting bug: PlantedRaftFault? = nil, transcript: Transcript? = nil
  ) throws -> Outcome {
    func play() throws -> Outcome {
      let world = World(plan, bug: bug, transcript: transcript)
      defer { world.takeApart() }
      let outcome = world.run()
      guard let found = world.recorder.violation else { return outcome }
      throw Failure(plan: plan, check: found.check, what: found.what, time: found.time)
    }
    #if PLANTED_BUGS
    return try TopicProducers.$simulatedLimit.withValue(plan.producerPairs) { try play() }
    #else
    return try play()
    #endif
  }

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
      if !hasHadMishap { recorder.fail("progress after the faults", unfinished() ?? "") }
    }
    var events = 0
    while !isComplete, recorder.violation == nil, scheduler.runNext() {
      events += 1
      recorder.mix(scheduler.now.uptimeNanoseconds)
      watchSlowClock()
      if events == Self.maximumEvents { recorder.fail("no livelock", "\(events) events; \(unfinished() ?? "")") }
    }
    return Outcome(fingerprint: recorder.fingerprint, events: events, time: recorder.time, coverage: recorder.coverage)
  }

  /// A leader cannot tell that its clock is behind before it has read those of a quorum of the others.
  private func watchSlowClock() {
    guard stampError == .zero, let node = cluster.nodes.last, node.clockError < .zero, let server = node.server,
      server.replica.environment.time == server.process.time,
      server.process.loop.enter({ server.replica.termAsLeader }) != nil
    else { return }
    stampError = .zero - node.clockError
    recorder.cover("limit: a member leads before it knows that its clock is behind")
  }

  private func prepareClients() {
    recorder.note("the cluster has formed")
    guard cluster.settings.runsQueue else { return beginFaults(beside: KafkaWorkload(world: self)) }
    let workload = QueueWorkload(world: self)
    unfinished = { workload.unfinished }
    workload.prepare { [self] in beginFaults(beside: workload) }
  }

  private func beginFaults(beside workload: any ClientWorkload) {
    if plan.variation > 0 { scheduler.dice = Dice(seed: plan.seed, stream: "variation \(plan.variation)") }
    self.workload = workload
    unfinished = { workload.unfinished }
    workload.start()
    nemesis.start()
    scheduler.schedule(in: scheduler.duration(milliseconds: faultMilliseconds)) { [self] in
      nemesis.heal()
      // A full table of producers holds clients up by design, until a transaction of another one ends.
      guard cluster.nodes.count > 1, scheduler.chance(percent: Self.lastingFaultPercent),
        TopicProducers.simulatedLimit == nil, !cluster.settings.runsQueue
      else { return finishAfterSilence(workload) }
      lastingFault.run(beside: workload) { self.finish(workload) }
    }
  }

  /// Among other faults, a new term often ends a silent connection before it has held anybody up.
  private func finishAfterSilence(_ workload: any ClientWorkload) {
    guard cluster.settings.hasOneAddress else { return finish(workload) }
    scheduler.schedule(in: Self.calmTime, nemesis.silenceConnection)
    scheduler.schedule(in: Self.calmTime * 2) { self.finish(workload) }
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
      members.unfinished ?? agreement.unfinished ?? scenarios.lazy.compactMap(\.unfinished).first
    }
    guard unfinished() == nil else { return scheduler.schedule(in: Self.pollInterval, awaitAgreement) }
    agreement.check()
    for scenario in scenarios { scenario.check() }
    guard cluster.settings.mishap != .none, !hasHadMishap else { return isComplete = true }
    hasHadMishap = true
    files.play(cluster.settings.mishap) { [members] node in members.wipe(node) }
    scheduler.schedule(in: Self.progressTimeout) { [self] in
      recorder.fail("progress after a mishap", unfinished() ?? "")
    }
    scheduler.schedule(in: Self.pollInterval, awaitAgreement)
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
