import CommitLog
import KafkaProtocol
import Logging
import NIOCore
import Raft

/// The coordinator of all groups, on the node that leads: carries out what each ``ConsumerGroup`` says. It runs on the log's event loop.
///
/// What it knows is of one term. Another leader begins with what the log has, and members go on there as they were.
final class GroupCoordinator {
  private static let tickInterval = TimeAmount.milliseconds(100)
  /// Kafka's `offsets.retention.minutes`.
  private static let retention = Duration.seconds(7 * 24 * 3600)
  /// Between looks for groups that nobody has used for so long.
  private static let expiryInterval = TimeAmount.minutes(10)
  /// What the members of all groups may hold in memory: more than the log keeps of them.
  private static let maximumBytes = 8 * GroupTable.maximumBytes
  /// Of the name that a client gives itself, in characters.
  private static let longestClient = 255

  private enum Waiting {
    case join((JoinGroupRequest.Response) -> Void)
    case sync((SyncGroupRequest.Response) -> Void)

    func refuse(_ error: KafkaErrorCode) {
      switch self {
      case .join(let answer):
        var response = JoinGroupRequest.Response()
        response.error = error
        answer(response)
      case .sync(let answer):
        var response = SyncGroupRequest.Response()
        response.error = error
        answer(response)
      }
    }
  }

  private let topics: any TopicLog
  private let control: any ClusterControl
  private let logger: Logger
  /// In which this node leads, and knows all that the leaders before it had committed.
  private var term: Term?
  private var groups: [String: ConsumerGroup] = [:]
  private var waiting: [ConsumerGroup.Call: (group: String, answer: Waiting)] = [:]
  private var lastCall: ConsumerGroup.Call = 0
  private var timer: Scheduled<Void>?
  private var nextExpiry = NIODeadline.now()

  init(topics: any TopicLog, control: any ClusterControl, logger: Logger) {
    self.topics = topics
    self.control = control
    self.logger = logger
  }

  /// Calls `next` once this node knows all groups; with why not where another one leads.
  func prepare(_ next: @escaping (KafkaErrorCode) -> Void) {
    guard let leading = leadingTerm else {
      reset()
      return next(.notCoordinator)
    }
    if term == leading { return next(.none) }
    topics.confirmEnd { result in
      guard case .success = result, self.leadingTerm == leading else { return next(.coordinatorLoading) }
      if self.term != leading {
        self.reset()
        self.term = leading
        self.load()
      }
      next(.none)
    }
  }

  /// The same for an answer that has to reflect all that was acknowledged before.
  func confirm(_ next: @escaping (KafkaErrorCode) -> Void) {
    guard leadingTerm != nil else { return prepare(next) }
    topics.confirmEnd { result in
      if case .success = result { self.prepare(next) } else { next(.coordinatorLoading) }
    }
  }

  private var leadingTerm: Term? {
    let role = control.nodeStatus.raft.role
    return role.role == .leader ? role.term : nil
  }

  private func load() {
    for name in (topics.groups?.groups ?? [:]).keys {
      if let group = storedGroup(named: name), !group.isEmpty { groups[name] = group }
    }
    startTimer()
  }

  /// As the log has it; nil: it has none.
  private func storedGroup(named name: String) -> ConsumerGroup? {
    guard let known = topics.groups?.groups[name] else { return nil }
    do throws(MalformedFields) { return try ConsumerGroup(stored: known.generation, now: .now()) } catch {
      logger.error("a consumer group has to rebalance from scratch", metadata: ["group": "\(name)", "why": "\(error)"])
      return ConsumerGroup()
    }
  }

  /// Members ask for the coordinator again, and go on there.
  private func reset() {
    guard term != nil else { return }
    term = nil
    groups = [:]
    timer?.cancel()
    timer = nil
    let asked = waiting.values
    waiting = [:]
    for (_, answer) in asked {
      answer.refuse(.notCoordinator)
    }
  }

  // MARK: Requests

  func join(
    _ request: JoinGroupRequest, version: Int16, client: String, host: String,
    _ answer: @escaping (JoinGroupRequest.Response) -> Void
  ) {
    let client = String(client.unicodeScalars.prefix(Self.longestClient))
    let known = groups[request.group]?.members.first { $0.id == request.member }
    let added = ConsumerGroup.bytes(of: request.protocols) - (known.map { ConsumerGroup.bytes(of: $0.protocols) } ?? 0)
    guard added <= 0 || groups.reduce(added, { $0 + $1.key.utf8.count + $1.value.byteCount }) <= Self.maximumBytes
    else {
      return Waiting.join(answer).refuse(.coordinatorNotAvailable)
    }
    let call = wait(for: request.group, .join(answer))
    let id = "\(client.isEmpty ? "member" : client)-\(TopicID.random())"
    use(request.group) {
      $0.join(request, version: version, client: client, host: host, newID: id, call, now: .now())
    }
    startTimer()
  }

  func sync(_ request: SyncGroupRequest, _ answer: @escaping (SyncGroupRequest.Response) -> Void) {
    let call = wait(for: request.group, .sync(answer))
    use(request.group) { $0.sync(request, call, now: .now()) }
  }

  func heartbeat(_ request: HeartbeatRequest) -> KafkaErrorCode {
    groups[request.group]?.heartbeat(request, now: .now()) ?? .unknownMemberID
  }

  func leave(_ member: LeaveGroupRequest.Member, of group: String) -> KafkaErrorCode {
    guard groups[group] != nil else { return .unknownMemberID }
    var error = KafkaErrorCode.none
    use(group) {
      let (found, actions) = $0.leave(member.id, instance: member.instance, now: .now())
      error = found
      return actions
    }
    return error
  }

  func checkCommit(_ request: OffsetCommitRequest) -> KafkaErrorCode {
    (groups[request.group] ?? ConsumerGroup()).checkCommit(request)
  }

  /// nil: there is no such group.
  func group(named name: String) -> ConsumerGroup? { groups[name] ?? storedGroup(named: name) }

  /// All names, in order.
  var names: [String] { Set(groups.keys).union((topics.groups?.groups ?? [:]).keys).sorted() }

  /// - Parameter name: of a group without members.
  func delete(_ name: String, _ completion: @escaping (Result<Void, ProduceError>) -> Void) {
    groups[name] = nil
    topics.change(.delete, of: name, completion: completion)
  }

  // MARK: Carrying out

  private func wait(for group: String, _ answer: Waiting) -> ConsumerGroup.Call {
    lastCall += 1
    waiting[lastCall] = (group, answer)
    return lastCall
  }

  private func use(_ name: String, _ body: (inout ConsumerGroup) -> [ConsumerGroup.Action]) {
    // Taken out of the dictionary: changed in there, its members would be copied.
    var group = groups.removeValue(forKey: name) ?? storedGroup(named: name) ?? ConsumerGroup()
    let actions = body(&group)
    // One that had members is kept: the log may not have yet that it has none.
    if !group.isEmpty || group.generation > 0 { groups[name] = group }
    for action in actions {
      switch action {
      case .join(let call, let response):
        if case .join(let answer)? = waiting.removeValue(forKey: call)?.answer { answer(response) }
      case .sync(let call, let response):
        if case .sync(let answer)? = waiting.removeValue(forKey: call)?.answer { answer(response) }
      case .store: store(group, name)
      }
    }
  }

  private func store(_ group: ConsumerGroup, _ name: String) {
    let (generation, leading) = (group.generation, term)
    topics.change(.generation(group.stored), of: name) { result in
      guard self.term == leading else { return }
      switch result {
      case .success: if self.groups[name] != nil { self.use(name) { $0.stored(generation: generation) } }
      case .failure(let error):
        self.logger.notice("a consumer group could not be stored", metadata: ["group": "\(name)", "why": "\(error)"])
        // Its members join again, here or elsewhere.
        self.forget(name)
      }
    }
  }

  private func forget(_ name: String) {
    groups[name] = nil
    for (call, (group, answer)) in waiting where group == name {
      waiting[call] = nil
      answer.refuse(.coordinatorNotAvailable)
    }
  }

  // MARK: Time

  private func startTimer() {
    guard timer == nil else { return }
    timer = topics.eventLoop.assumeIsolated().scheduleTask(in: Self.tickInterval) { [weak self] in
      self?.timer = nil
      self?.tick()
    }
  }

  private func tick() {
    guard leadingTerm == term else { return reset() }
    let now = NIODeadline.now()
    for (name, group) in groups where group.deadline.map({ $0 <= now }) ?? false { use(name) { $0.tick(now) } }
    if now >= nextExpiry { expireGroups(now) }
    startTimer()
  }

  private func expireGroups(_ now: NIODeadline) {
    nextExpiry = now + Self.expiryInterval
    let limit = Timestamp.now
    for (name, group) in topics.groups?.groups ?? [:]
    where groups[name]?.isEmpty ?? true && group.changedAt.advanced(by: Self.retention) < limit {
      delete(name) { _ in }
    }
  }
}
