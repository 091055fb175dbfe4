import Broker
import CommitLog
import LogFormat
import MergeSimulator
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore

/// The machines of a run of retention. Its methods run the scheduler until they are done, so a run reads like a script.
final class RetentionSite {
  /// A process that stalls for over half a day counts as down.
  private static let longestSkip = Duration.hours(11)
  /// After a skip every timer is due, and this is enough for one round of each task.
  private static let roundAfterSkip = Duration.milliseconds(30)
  private static let pollInterval = Duration.milliseconds(10)
  /// It is longer than the server's wait for an absent member.
  private static let patience = Duration.seconds(150)
  private static let outageAtAnyStep = TimeAmount.seconds(20)

  /// A test plants a fault with this: the nodes get a `retention-age` that is so many times what the model was told.
  @TaskLocal static var plantedAgeFactor = 1.0

  let scheduler: Scheduler
  let recorder: Recorder
  let cluster: Cluster
  let members: MemberAdministrator
  let services: FileServices
  private(set) var events = 0

  init(seed: UInt64, transcript: Transcript?) {
    scheduler = Scheduler(seed: seed)
    recorder = Recorder(scheduler, transcript: transcript)
    var dice = Dice(seed: seed, stream: "site")
    var settings = NodeSettings(&dice)
    let hasArchive = dice.chance(perMille: 450)
    settings.nodes = dice.chance(perMille: 350) ? 3 : 1
    // The pinned seeds depend on the position of the later draws.
    for _ in 0..<2 { _ = dice.next() }
    settings.checksAccess = dice.chance(perMille: 500)
    settings.hasOddSettings = settings.nodes > 1 && dice.chance(perMille: 200)
    settings.localBytes = hasArchive && dice.chance(perMille: 200) ? settings.log.maximumStoreBytes : 0
    settings.oddClockError = .zero
    settings.clockErrorMilliseconds = 0
    settings.diskMicroseconds = 100...500
    settings.networkMicroseconds = 50...300
    settings.retentionInterval = .milliseconds(500)
    settings.allowsWriteOnlyMode = false
    if Dice.draws("sorting", percent: 50, seed: settings.featureSeed) { settings.useSorting() }
    settings.hasOtherCodecs = Dice.draws("other codecs", percent: 40, seed: settings.featureSeed)
    var files = FileSettings()
    files.localBytes = settings.localBytes
    files.archiveURL = hasArchive ? FilesScenario.archiveURL : nil
    files.archiveInterval = .milliseconds(500)
    // A daily scrub would take most of a run's time.
    files.scrubInterval = .days(3650)
    cluster = Cluster(settings, scheduler, recorder)
    members = MemberAdministrator(cluster)
    services = FileServices(cluster, settings: files, store: hasArchive ? SimulatedStore(seed: dice.next()) : nil)
    services.store?.isReliable = true
    services.longestStoreDelayMicroseconds = 1000
    cluster.onStart = services.nodeStarted
  }

  var elapsed: Duration { .nanoseconds(scheduler.now.uptimeNanoseconds) }

  /// Draws the settings with which nodes start from now on.
  func drawRules(_ dice: inout Dice) -> RetentionModel.ClusterRules {
    var rules = RetentionModel.ClusterRules(segmentBytes: cluster.settings.log.maximumStoreBytes)
    rules.hasOddVoter = cluster.settings.hasOddSettings
    if dice.chance(perMille: 500) { rules.age = dice.pick([.days(1), .days(7), .days(7), .days(30)]) }
    if dice.chance(perMille: 150) { rules.bytes = dice.pick([8000, 30_000]) }
    if dice.chance(perMille: 300) { rules.erasureMargin = .days(dice.within(3...20)) }
    if services.store != nil { rules.archiveRetention = dice.pick([.days(2), .days(7), .days(30)]) }
    if dice.chance(perMille: 300) { rules.offsetsRetention = .days(dice.within(1...40)) }
    cluster.settings.offsetsRetention = rules.offsetsRetention
    cluster.settings.retention = RetentionPolicy(
      maximumBytes: rules.bytes.map(UInt64.init), maximumAge: rules.age.map { $0 * Self.plantedAgeFactor })
    if let retention = rules.archiveRetention { services.settings.archiveRetention = retention }
    services.settings.eraseWithin = rules.erasureMargin + (rules.archiveRetention ?? .zero)
    return rules
  }

  // MARK: Time

  private func runEvents(for what: String, until isDone: () -> Bool) throws {
    let deadline = scheduler.now + TimeAmount(Self.patience)
    while !isDone() {
      guard scheduler.now < deadline, scheduler.runNext() else { throw Self.stall(what) }
      events += 1
      recorder.mix(scheduler.now.uptimeNanoseconds)
      if let found = recorder.violation { throw RetentionFinding(found.check, found.what) }
    }
  }

  private static func stall(_ what: String) -> RetentionFinding {
    RetentionFinding("the cluster makes progress", "the wait for \(what) does not end")
  }

  func run(for duration: Duration) throws {
    var isOver = false
    scheduler.schedule(in: TimeAmount(duration)) { isOver = true }
    try runEvents(for: "a timer") { isOver }
  }

  func wait(for what: String, until isDone: () throws -> Bool) throws {
    let start = elapsed
    while try !isDone() {
      guard elapsed - start < Self.patience else { throw Self.stall(what) }
      try run(for: max(Self.pollInterval, (elapsed - start) / 8))
    }
  }

  /// Lets the nodes run for a long time, of which only a moment after each skip is simulated.
  func skip(_ duration: Duration) throws {
    let steps = Int((duration / Self.longestSkip).rounded(.up))
    for _ in 0..<steps {
      scheduler.skip(TimeAmount(duration / steps))
      try run(for: Self.roundAfterSkip)
      try leader()
    }
  }

  /// Makes the store fail for a while, from a moment in the near future.
  func failStore(after delay: TimeAmount) {
    scheduler.schedule(in: delay) { [services] in services.store?.isDown = true }
    scheduler.schedule(in: delay + Self.outageAtAnyStep) { [services] in services.store?.isDown = false }
  }

  // MARK: Calls

  /// Waits for a leader that serves clients.
  @discardableResult
  func leader() throws -> Server {
    var found: Server?
    try wait(for: "a leader") {
      guard let node = cluster.leader, let server = node.server, let status = node.nodeStatus, status.knowsHold,
        status.raft.hasCommittedInTerm, server.replica.takesWrites, server.broker.gate.accessTable != nil
      else { return false }
      found = server
      return true
    }
    guard let found else { throw Self.stall("a leader") }
    return found
  }

  /// Makes a request on the server's event loop, and waits for its answer.
  func ask<Answer>(_ server: Server, _ request: (@escaping (Answer) -> Void) throws -> Void) throws -> Answer {
    var answers: [Answer] = []
    try server.process.loop.enter { try request { answers.append($0) } }
    try runEvents(for: "an answer") { !answers.isEmpty }
    return answers[0]
  }

  /// Runs a task in the server's process, and waits for its result.
  func perform<Value: Sendable>(
    at server: Server, _ work: @escaping @Sendable () async throws -> Value
  ) throws -> Result<Value, any Error> {
    try ask(server) { done in
      let promise = server.process.loop.makePromise(of: Value.self)
      promise.futureResult.assumeIsolated().whenComplete(done)
      server.process.spawn { do { promise.succeed(try await work()) } catch { promise.fail(error) } }
    }
  }

  // MARK: Processes

  func startAll() throws {
    for node in cluster.nodes { cluster.start(node) }
    try awaitMembers()
  }

  /// Waits until all members are voters, and have the leader's entries and files.
  func awaitMembers() throws {
    try wait(for: "the members") {
      members.unfinished == nil && Agreement(cluster: cluster).unfinished == nil
        && cluster.nodes.allSatisfy { $0.server.map { $0.log.merged.lacking.isEmpty && $0.log.isContiguous } == true }
    }
    try leader()
  }

  func end(_ nodes: [Node], by exit: Cluster.Exit) throws {
    for node in nodes { if exit == .graceful { cluster.stop(node) } else { cluster.end(node, exit) } }
    try wait(for: "a stop") { nodes.allSatisfy { $0.server == nil } }
  }

  /// Lets every process shut down, so that its promises are completed and its memory is freed.
  func takeApart() {
    scheduler.hasEnded = true
    cluster.onStart = nil
    for node in cluster.nodes { cluster.end(node, .kill) }
    while scheduler.runNext() {}
  }
}
