import Broker
import CommitLog
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Replication
package import SimulatorCore

/// Months in the life of a cluster. Users act one at a time, and after each act the cluster is compared with the
/// ``RetentionModel``.
package final class RetentionRun {
  typealias Done<Value> = (Result<Value, BrokerError>) -> Void

  private static let operationsPerRun = 80...200
  private static let plainQueuePercent = 15
  private static let unlimitedAgePercent = 50

  let site: RetentionSite
  var model: RetentionModel
  /// The users' choices have their own stream, so that most changes of the server leave them as they are.
  var dice: Dice
  /// This seed's operations, each as often as its weight says.
  private(set) var operations: [RetentionOperation] = []
  /// This seed's chance to draw each setting and option, in percent.
  private var tastes: [String: Int] = [:]
  /// The server's ID of each of the model's topics.
  var topicIDs: [Int: TopicID] = [:]
  var heldJobs: [HeldJob] = []
  var readings: [PartitionNumber: Reading] = [:]
  /// The time for which the machines have slept, which the scheduler does not count.
  var slept = Duration.zero
  /// The error of the last member's clock, beyond that of the others.
  var oddClockError = Duration.zero
  private var term: Term?
  private var lastSerial = 0
  private let hasPlainQueue: Bool
  /// The topic of that queue has `retention.ms=-1`, as a mirror or a tool of Kafka sets it.
  private let hasUnlimitedAge: Bool

  init(seed: UInt64, transcript: Transcript?) {
    site = RetentionSite(seed: seed, transcript: transcript)
    dice = Dice(seed: seed, stream: "users")
    hasPlainQueue = Dice.draws("a plain queue", percent: Self.plainQueuePercent, seed: seed)
    hasUnlimitedAge = Dice.draws("an unlimited age", percent: Self.unlimitedAgePercent, seed: seed)
    model = RetentionModel(rules: site.drawRules(&dice))
    let queueFactor = pick([1, 1, 3])
    for operation in RetentionOperation.allCases
    where Dice.draws(operation.rawValue, percent: operation.percentOfSeeds, seed: seed) {
      let factor = pick([1, 1, 4]) * (operation.concernsJobs ? queueFactor : 1)
      operations += repeatElement(operation, count: operation.weight * factor)
    }
  }

  /// - Throws: a ``RetentionFinding``.
  package static func run(seed: UInt64, transcript: Transcript? = nil) throws -> World.Outcome {
    let run = RetentionRun(seed: seed, transcript: transcript)
    defer { run.site.takeApart() }
    try run.play()
    let recorder = run.site.recorder
    return World.Outcome(
      fingerprint: recorder.fingerprint, events: run.site.events, time: recorder.time,
      coverage: recorder.coverage.merging(run.model.tally, uniquingKeysWith: +))
  }

  var cluster: Cluster { site.cluster }

  func formCluster() throws {
    let settings = cluster.settings
    note("\(settings.nodes) nodes, \(settings.localBytes) local bytes, \(model.rules)")
    for node in cluster.nodes { cluster.start(node) }
    site.members.formCluster {}
    try site.awaitMembers()
    try grantRights()
  }

  private func play() throws {
    try formCluster()
    while anyTopic() == nil { try perform(.createTopic) }
    if hasPlainQueue { try createPlainQueue(topicSettings: hasUnlimitedAge ? ["retention.ms": "-1"] : [:]) }
    if operations.contains(.createQueue), pick([true, true, false]) { try perform(.createQueue) }
    for _ in 0..<dice.within(Self.operationsPerRun) { try perform(pick(operations)) }
    if model.areDisksShort { try fillDisks() }
    if model.isStoreFailing { try failStore() }
    try perform(.wait)
    for name in model.contents.queues.keys.sorted() { try drain(name) }
    try audit()
    if let retention = model.rules.archiveRetention, likes("a quiet end") {
      try wait(retention + model.rules.erasureMargin + .days(1))
    }
  }

  func perform(_ operation: RetentionOperation) throws {
    switch operation {
    case .produce: try produce()
    case .produceCompressed: try produceCompressed()
    case .createTopic: try createTopic()
    case .configureTopic:
      try anyTopic().map { try configure(topic: $0, edits(RetentionChoices.topicSettings), by: anyUser()) }
    case .addPartition: try anyTopic().map(addPartition)
    case .trim: try anyTopic().map(trim)
    case .deleteTopic: try anyTopic().map(deleteTopic)
    case .undeleteTopic: try dice.pick(model.topics(.deleted)).map(undeleteTopic)
    case .purgeTopic: try (dice.pick(model.topics(.deleted)) ?? anyTopic()).map(purgeTopic)
    case .createQueue: try anyTopicForQueue().map(createQueue)
    case .configureQueue: try anyQueue().map(configureQueue)
    case .subscribe: try anyTopicForQueue().map(subscribe)
    case .work: try anyQueue().map(work)
    case .respond: try respondToHeldJobs()
    case .drain: try anyQueue().map(drain)
    case .redrive: try anyQueue().map(redrive)
    case .resetQueue: try anyQueue().map(resetQueue)
    case .purgeQueue: try anyQueue().map(purgeQueue)
    case .removeTopicFromQueue: try anyQueue().map(removeTopicFromQueue)
    case .deleteQueue: try anyQueue().map(deleteQueue)
    case .commitOffset: try anyTopic().map(commitOffset)
    case .deleteGroup: try dice.pick(model.contents.groups.keys.sorted()).map(deleteGroup)
    case .registerSchema: try registerSchema()
    case .deleteSchema: try deleteSchema()
    case .hold: try changeHold(to: pick(RetentionChoices.durations))
    case .resume: try changeHold(to: nil)
    case .erase: try erase()
    case .audit: break
    case .wait: try wait(likes("short waits") ? .minutes(2) : pick(RetentionChoices.durations))
    case .stop: try stop(for: pick(RetentionChoices.durations), clockError: model.time.clockError)
    case .restartMember: try restart(pick(cluster.nodes))
    case .replaceMember: try replaceMember()
    case .transferLeadership: try transferLeadership()
    case .changeNodeSettings: try changeNodeSettings()
    case .startWithOtherClocks:
      try stop(
        for: likes("long stops") ? pick(RetentionChoices.durations) : .zero,
        clockError: otherError(than: model.time.clockError))
    case .stepClocks: try stepClocks()
    case .setOneClock: try setOneClock(error: otherError(than: oddClockError))
    case .sleep: try sleep(for: pick(RetentionChoices.durations))
    case .fillDisks: try fillDisks()
    case .failStore: try failStore()
    case .noteBackup: try noteBackup()
    case .restore: try restore()
    case .recover: try recover()
    }
    try audit()
  }

  /// Tells the model of the time that the cluster has run since the last call.
  func catchUp() {
    model.time.run(for: site.elapsed + slept - model.time.now.trueTime)
    guard let server = cluster.leader?.server else { return }
    let current = server.process.loop.enter { server.replica.termAsLeader }
    guard exchange(&term, with: current) != current else { return }
    model.time.noteNewLeader()
    if cluster.leader === cluster.nodes.last { model.time.noteLeader(withClockError: oddClockError) }
  }

  func note(_ text: @autoclosure () -> String) { site.recorder.note("== \((site.elapsed + slept).text): \(text())") }

  /// Calls the leader's broker as a handler of gRPC would. Returns nil if the request is refused.
  func request<Value>(
    _ what: @autoclosure () -> String, by user: RetentionUser,
    _ body: (Broker, Caller, @escaping Done<Value>) throws -> Void
  ) throws -> Value? {
    let server = try site.leader()
    defer { catchUp() }
    do {
      let result: Result<Value, BrokerError> = try site.ask(server) {
        try body(server.broker, caller(user, at: server), $0)
      }
      let value = try result.get()
      note("\(user) \(what())")
      return value
    } catch BrokerError.notWritten(.leadershipLost) {
      throw RetentionFinding("a sound cluster keeps its leader", "\(user) \(what())")
    } catch BrokerError.notWritten(.refused(.noSpace)) where !model.areDisksShort {
      throw RetentionFinding("no producer is refused while the records fit", "\(user) \(what())")
    } catch let error as BrokerError {
      note("refused: \(user) \(what()): \(error)")
      return nil
    }
  }

  /// The same for a request whose answer has no content. Returns whether it has succeeded.
  func succeeds(
    _ what: @autoclosure () -> String, by user: RetentionUser,
    _ body: (Broker, Caller, @escaping Done<Void>) throws -> Void
  ) throws -> Bool {
    try request(what(), by: user, body) != nil
  }

  func caller(_ user: RetentionUser, at server: Server) -> Caller {
    Caller(identity: server.principal(user == .admin ? nil : user.rawValue)?.identity, address: nil)
  }

  private func grantRights() throws {
    guard cluster.settings.checksAccess else { return }
    func grant(
      _ user: RetentionUser, _ operation: ACL.Operation, _ type: ACL.ResourceType, prefix: String? = nil
    ) -> ACL {
      ACL(.allow, principal: "User:\(user)", operation, on: type, prefix ?? "*", prefix == nil ? .literal : .prefixed)
    }
    let acls = [
      grant(.owner, .all, .topic), grant(.owner, .all, .group), grant(.worker, .read, .topic),
      grant(.worker, .write, .topic),
      grant(.worker, .read, .group), grant(.reader, .read, .topic), grant(.reader, .all, .group, prefix: "reader"),
    ]
    try site.wait(for: "the ACLs") {
      try succeeds("grants rights", by: .admin) { $0.accessAdmin.add(acls, for: $1, $2) }
    }
  }

  // MARK: Drawing

  func pick<Choice>(_ choices: [Choice]) -> Choice { choices[dice.below(choices.count)] }

  /// Draws whether to use an option. Some seeds never do, and some nearly always.
  func likes(_ option: String) -> Bool {
    let percent = tastes[option] ?? pick([0, 0, 0, 30, 90, 90])
    tastes[option] = percent
    return dice.below(100) < percent
  }

  func nextSerial() -> Int {
    lastSerial += 1
    return lastSerial
  }

  func anyUser() -> RetentionUser {
    cluster.settings.checksAccess ? pick([.owner, .owner, .owner] + RetentionUser.allCases) : .admin
  }

  func anyTopic() -> Int? { dice.pick(model.topics(.live).filter { $0 != RetentionModel.logTopic }) }

  /// Some seeds prefer dead-letter topics, as a user does who feeds a notifier from them.
  private func anyTopicForQueue() -> Int? {
    let letterTopics = model.topics(.live).filter { model.contents.topics[$0].rules.takesDeadLetters }
    return !letterTopics.isEmpty && likes("queues on dead letters") ? pick(letterTopics) : anyTopic()
  }

  /// Prefers the queues that somebody has set up.
  private func anyQueue() -> String? {
    dice.pick(model.contents.queues.flatMap { repeatElement($0, count: $1.wasMadeByConsumer ? 1 : 3) }.sorted())
  }

  func settings(_ choices: [String: [String]]) -> [String: String] {
    choices.sorted { $0.key < $1.key }.reduce(into: [:]) { if likes($1.key) { $0[$1.key] = pick($1.value) } }
  }

  /// Draws a new value for one setting, or its default.
  func edits(_ choices: [String: [String]]) -> [String: String?] {
    let (name, values) = pick(choices.sorted { $0.key < $1.key })
    return [name: pick(values + [nil])]
  }

  /// A wrong clock is usually set right next.
  func otherError(than present: Duration) -> Duration {
    present != .zero && dice.chance(perMille: 800) ? .zero : pick(RetentionChoices.clockErrors) * pick([1, -1])
  }

  static func text(of edits: [String: String?]) -> String {
    "[" + edits.map { "\($0)=\($1 ?? "default")" }.sorted().joined(separator: " ") + "]"
  }

  /// Returns what a right clock shows at this true time.
  static func timestamp(at time: Duration) -> Timestamp {
    Timestamp(microseconds: SimulatedProcess.wallClockAtZero).advanced(by: time)
  }
}

extension Result where Success == Void {
  init(refusal: Failure?) { self = refusal.map { .failure($0) } ?? .success(()) }
}
