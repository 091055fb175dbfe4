import Basics
import GroupProtocols
import KafkaProtocol
import LogFormat
import Logging
import NIOCore
import ReplicaInterface
import ReplicatedState

/// The coordinator of all groups, on the node that leads: carries out what each ``ConsumerGroup`` says. It runs on the
/// log's event loop.
///
/// Its state lasts for one term. A new leader starts from the log, and members continue there as they were.
final class GroupCoordinator {
  private static let tickInterval = TimeAmount.milliseconds(100)
  /// Between looks for unused groups and offsets, unless their retention is shorter.
  private static let expiryInterval = TimeAmount.minutes(10)
  /// Between counts of the teams' bytes: how long it takes until a team can use space that was freed.
  private static let countInterval = TimeAmount.seconds(1)
  /// The maximum length of a client ID, in Unicode scalars.
  private static let longestClient = 255

  enum Readiness {
    case ready
    case notCoordinator
    /// This node leads, but may not have all that was committed.
    case loading
  }

  private enum PendingAnswer {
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

  /// A new leader reads the groups in slices. In one turn, a full table could cost it its leadership, and the next leader too.
  private final class Load {
    let term: Term
    var names = PageCursor<String>()
    /// There is at most one for each request in flight.
    var waiters: [(Readiness) -> Void]

    init(term: Term, waiter: @escaping (Readiness) -> Void) {
      self.term = term
      waiters = [waiter]
    }
  }

  let log: any ReplicatedLog
  private let control: any ClusterControl
  let quota: GroupQuota
  private let logger: Logger
  /// In which this node leads, and knows all that the leaders before it had committed.
  private var term: Term?
  private var load: Load?
  let turns: any StepScheduler
  private var isExpiringMembers = false
  var groups: [String: ConsumerGroup] = [:]
  let assigned: AssignedGroups
  let patterns: TopicPatterns
  private var timers = GroupTimers()
  private var waiting: [ConsumerGroup.Call: (group: String, answer: PendingAnswer)] = [:]
  /// The number of each group's submitted changes that are not answered. Those of this turn are in no table yet.
  private var changesInFlight: [String: Int] = [:]
  private var spellingThrottle = LogThrottle()
  private var lastCall: ConsumerGroup.Call = 0
  private var timer: Scheduled<Void>?
  private var nextExpiry = NIODeadline.distantPast
  private var nextCount = NIODeadline.distantPast

  init(
    log: any ReplicatedLog, control: any ClusterControl, scheduler: any StepScheduler, limiter: UsageLimiter? = nil,
    memory: MemoryShare = .full, timing: GroupTiming = GroupTiming(), logger: Logger
  ) {
    self.log = log
    quota = GroupQuota(log: log, limiter: limiter, memory: memory, logger: logger)
    assigned = AssignedGroups(log: log, quota: quota, timing: timing, logger: logger)
    patterns = TopicPatterns(environment: log.environment)
    turns = scheduler
    self.control = control
    self.logger = logger
  }

  /// Calls `next` once this node knows all groups; with why not where another one leads.
  func prepare(_ next: @escaping (Readiness) -> Void) {
    guard let leading = log.termAsLeader else {
      reset()
      return next(.notCoordinator)
    }
    if term == leading {
      takeBackClassicGroups()
      return next(.ready)
    }
    log.confirmEnd { result in
      guard case .success = result, self.log.termAsLeader == leading else { return next(.loading) }
      guard self.term != leading else { return next(.ready) }
      if let load = self.load, load.term == leading { return load.waiters.append(next) }
      self.reset()
      let load = Load(term: leading, waiter: next)
      self.load = load
      self.advance(load)
    }
  }

  /// The same for an answer that has to reflect all that was acknowledged before.
  func confirm(_ next: @escaping (Readiness) -> Void) {
    guard log.termAsLeader != nil else { return prepare(next) }
    log.confirmEnd { result in
      if case .success = result { self.prepare(next) } else { next(.loading) }
    }
  }

  var now: NIODeadline { log.environment.now }

  private func advance(_ load: Load) {
    guard self.load === load else { return }
    guard log.termAsLeader == load.term else { return reset() }
    repeat {
      guard let name = load.names.next(in: log.groups?.groups ?? [:]) else { return finish(load) }
      if let group = assignedGroup(named: name) {
        if !group.members.isEmpty { assigned.adopt(group, named: name) }
        quota.adopt(name, owner: group.header.owner, members: nil)
      } else if let stored = storedGroup(named: name) {
        if !stored.group.isEmpty { groups[name] = stored.group }
        quota.adopt(name, owner: stored.owner, members: stored.group)
        timers.check(name, by: stored.group.deadline)
      }
    } while turns.hasTime
    turns.later { self.advance(load) }
  }

  private func finish(_ load: Load) {
    (term, self.load) = (load.term, nil)
    takeBackClassicGroups()
    quota.count(groups, now: self.now)
    startTimer()
    for waiter in load.waiters { waiter(.ready) }
  }

  /// Continues the groups that their last member of the consumer protocol has left as classic ones (KIP-848's online downgrade).
  ///
  /// Nothing is written until their next generation has its assignments. A new leader before that finds the members with their
  /// epochs in the log, and begins the same rebalance.
  private func takeBackClassicGroups() {
    for (name, group) in assigned.takeReturning() {
      groups[name] = group.returningToClassicProtocol(now: now)
      timers.check(name, by: groups[name]?.deadline)
      quota.noteChange(of: name)
    }
  }

  /// As the log has it; nil: it has no classic group of that name.
  private func storedGroup(named name: String) -> StoredGroup? {
    guard let known = log.groups?.groups[name], !AssignedGroup.isStored(in: known) else { return nil }
    do throws(MalformedFields) { return try StoredGroup(decoding: known.generation, now: self.now) } catch {
      logger.error("a consumer group has to rebalance from scratch", metadata: ["group": "\(name)", "why": "\(error)"])
      return StoredGroup()
    }
  }

  /// Members ask for the coordinator again, and go on there.
  private func reset() {
    let unfinished = load.take()
    guard term != nil || unfinished != nil else { return }
    defer { for waiter in unfinished?.waiters ?? [] { waiter(.loading) } }
    term = nil
    (groups, timers) = ([:], GroupTimers())
    assigned.reset()
    quota.reset()
    timer?.cancel()
    timer = nil
    let asked = waiting.sorted { $0.key < $1.key }.map(\.value)
    waiting = [:]
    for (_, answer) in asked {
      answer.refuse(.notCoordinator)
    }
  }

  // MARK: Names

  /// Whether another group has a name that Unicode takes for the same text. Rights compare bytes, but all tables of groups compare
  /// `String`s, so such a name must reach none of them.
  func isSpelledOtherwise(_ name: String) -> Bool {
    func key(in table: [String: some Any]) -> String? { table.index(forKey: name).map { table.keys[$0] } }
    func key(in table: GroupTable?) -> String? { table?.groups.element(forKey: name)?.key }
    var known = key(in: groups) ?? key(in: assigned.groups) ?? key(in: changesInFlight)
    known = known ?? key(in: log.proposedGroups) ?? key(in: log.groups)
    known = known ?? log.proposedTransactions?.pendingSpelling(ofGroup: name)
    return known.map { ExactText($0) != ExactText(name) } ?? false
  }

  /// Consumer groups and queues have one namespace, as in Kafka.
  func isQueue(_ name: String) -> Bool { log.proposed(QueueTable.self)?[name]?.isQueue == true }

  /// Call it in the turn of any change to a group. Most of Kafka's answers have no field for the reason, so it is logged.
  func checkName(_ name: String) throws(BrokerError) {
    if isQueue(name) { throw .queue(.isQueue(name)) }
    guard isSpelledOtherwise(name) else { return }
    let error = BrokerError.coordinator(.groupSpelledOtherwise)
    if let leftOut = spellingThrottle.admit(at: now) {
      logger.notice(
        "a group's name is refused",
        metadata: ["group": "\(name.prefix(100))", "why": "\(error)", "left_out": "\(leftOut)"])
    }
    throw error
  }

  // MARK: Requests

  func join(
    _ request: JoinGroupRequest, version: Int16, client: GroupClient,
    _ answer: @escaping (JoinGroupRequest.Response) -> Void
  ) {
    let client = shortened(client)
    let (name, id) = (
      request.group, "\(client.id.isEmpty ? "member" : client.id)-\(log.environment.randomTopicID())"
    )
    if hasAssignedMembers(name) {
      return joinAssignedGroup(request, version: version, client: client, newID: id, answer)
    }
    revertIfEmpty(name)
    do throws(GroupRefusal) {
      try quota.admit(request, as: id, to: groups[name] ?? ConsumerGroup(), by: client)
    } catch {
      // Memory is freed as members leave, so the client tries again by itself.
      if case .share(.memory, _, _, _) = error { return PendingAnswer.join(answer).refuse(.coordinatorNotAvailable) }
      // The others are not to wait for it.
      if !request.member.isEmpty, groups[name] != nil {
        use(name) { $0.leave(request.member, instance: request.instance, now: self.now).1 }
      }
      return PendingAnswer.join(answer).refuse(.groupMaxSizeReached)
    }
    noteOwner(client, of: name, isFirstMember: groups[name]?.members.isEmpty ?? true)
    let call = wait(for: name, .join(answer))
    use(name) {
      $0.join(request, version: version, client: client.id, host: client.host, newID: id, call, now: self.now)
    }
    startTimer()
  }

  func shortened(_ client: GroupClient) -> GroupClient {
    var client = client
    client.id = String(client.id.unicodeScalars.prefix(Self.longestClient))
    return client
  }

  /// The first member's user replaces one that only set offsets, such as an administrator.
  func noteOwner(_ client: GroupClient, of name: String, isFirstMember: Bool) {
    if let user = client.user, quota[ownerOf: name] == nil || isFirstMember { quota[ownerOf: name] = user }
  }

  func sync(_ request: SyncGroupRequest, _ answer: @escaping (SyncGroupRequest.Response) -> Void) {
    if assigned.has(request.group) { return syncAssignedGroup(request, answer) }
    let call = wait(for: request.group, .sync(answer))
    use(request.group) { $0.sync(request, call, now: self.now) }
  }

  func heartbeat(_ request: HeartbeatRequest) -> KafkaErrorCode {
    if assigned.has(request.group) { return useAssignedGroup(request.group) { $0.heartbeat(request, $1, now: now) } }
    return groups[request.group]?.heartbeat(request, now: self.now) ?? .unknownMemberID
  }

  func leave(_ member: LeaveGroupRequest.Member, of group: String) -> KafkaErrorCode {
    if assigned.has(group) {
      return useAssignedGroup(group) { group, _ in group.leave(member.id, instance: member.instance) }
    }
    guard groups[group] != nil else { return .unknownMemberID }
    var error = KafkaErrorCode.none
    use(group) {
      let (found, actions) = $0.leave(member.id, instance: member.instance, now: self.now)
      error = found
      return actions
    }
    return error
  }

  /// - Parameter isTransactional: then a client outside the group may commit while it has members.
  func checkCommit(
    by member: GroupMember, of name: String, in partitions: some Sequence<PartitionName>, isTransactional: Bool = false
  ) -> KafkaErrorCode {
    if isTransactional, member.isOutsideGroup { return .none }
    if assigned.has(name), let group = assigned.groups[name] {
      let indices = Dictionary(grouping: partitions, by: \.topic)
      let error = group.checkCommit(
        by: member, in: assigned.topics.partitions(in: indices.mapValues { $0.map(\.index) }))
      // Producers do not know the errors of the consumer protocol.
      return isTransactional && error == .staleMemberEpoch ? .illegalGeneration : error
    }
    // A member that has lost its partitions must not commit what it made of them (KIP-447).
    if isTransactional {
      if member.generation < 0, group(named: name)?.members.isEmpty ?? true { return .none }
      return group(named: name)?.check(member.id, instance: member.instance, generation: member.generation)
        ?? .unknownMemberID
    }
    // As in Kafka, a member of a group that is gone is told that its generation is over.
    guard member.generation < 0 || group(named: name) != nil else { return .illegalGeneration }
    return (groups[name] ?? ConsumerGroup()).checkCommit(by: member)
  }

  /// Call it before offsets are written, on their own or in a transaction.
  ///
  /// - Returns: why they may not be.
  func admit(_ offsets: [PartitionNumber: CommittedOffset], of name: String, by client: GroupClient) -> GroupRefusal? {
    let growth: Int
    do throws(GroupRefusal) { growth = try quota.admit(.offsets(offsets), of: name, by: client) } catch { return error }
    if growth > 0, quota[ownerOf: name] == nil, let user = client.user {
      quota[ownerOf: name] = user
      storeNotes(of: name)
    }
    if groups[name]?.leftTopics.since.isEmpty == false, let names = log.topics?.names(of: offsets.keys) {
      groups[name]?.leftTopics.committed(to: names.map(\.topic.rawValue))
    } else if assigned.groups[name]?.header.leftTopics.since.isEmpty == false,
      let names = log.topics?.names(of: offsets.keys)
    {
      assigned.use(name) { group, _ in
        group.header.leftTopics.committed(to: names.map(\.topic.rawValue))
      } completion: { _ in
      }
    }
    return nil
  }

  /// nil: there is no such group. An ``AssignedGroup`` is shown as a classic one.
  func group(named name: String) -> ConsumerGroup? {
    groups[name] ?? assignedGroup(named: name)?.asClassicGroup(assigned.topics) ?? storedGroup(named: name)?.group
  }

  /// The activity of the groups that were used in this term, or had members when it began. The log has the others.
  var activities: [String: GroupActivity] {
    groups.mapValues(GroupActivity.init).merging(
      assigned.groups.mapValues { GroupActivity(members: $0.members.count, rebalances: Int($0.header.epoch)) }
    ) { $1 }
  }

  /// The names of those in ``activities``.
  var activeNames: [String] { Array(groups.keys) + assigned.groups.keys }

  /// Delete only a group without members, and ``admit(_:of:by:)`` offsets first.
  func submit(
    _ change: GroupChange, of name: String, _ completion: @escaping (Result<Command.Answer, Command.Failure>) -> Void
  ) {
    if case .delete = change {
      unload(name)
      return log.submit(.group(name, change), completion: completion)
    }
    if case .forget = change { quota.noteChange(of: name) }
    changesInFlight[name, default: 0] += 1
    log.submit(.group(name, change)) { result in
      self.changesInFlight[name] = self.changesInFlight[name].flatMap { $0 > 1 ? $0 - 1 : nil }
      completion(result)
    }
  }

  private func unload(_ name: String) {
    groups[name] = nil
    assigned.remove(name)
    quota[ownerOf: name] = nil
  }

  // MARK: Carrying out

  private func wait(for group: String, _ answer: PendingAnswer) -> ConsumerGroup.Call {
    lastCall += 1
    waiting[lastCall] = (group, answer)
    return lastCall
  }

  private func use(_ name: String, _ body: (inout ConsumerGroup) -> [ConsumerGroup.Action]) {
    // Taken out of the dictionary: changed in there, its members would be copied.
    var group = groups.removeValue(forKey: name) ?? storedGroup(named: name)?.group ?? ConsumerGroup()
    let actions = body(&group)
    quota.noteChange(of: name)
    // One that had members is kept: the log may not have yet that it has none.
    if !group.isEmpty || group.generation > 0 { groups[name] = group }
    timers.check(name, by: group.deadline)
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

  private func generation(of group: ConsumerGroup, _ name: String) -> GroupChange {
    let bytes = StoredGroup(group: group, owner: quota[ownerOf: name]).encoded
    guard let records = log.proposedGroups?.groups[name]?.records, !records.isEmpty else { return .generation(bytes) }
    // They are left from the consumer protocol, and would come back as members if the group were converted again.
    return .records(generation: bytes, records.mapValues { _ in nil })
  }

  /// Writes the owner and the left topics, for which no client waits. A group that is rebalancing writes them with its assignments.
  private func storeNotes(of name: String) {
    if let group = assignedGroup(named: name) {
      assigned.adopt(group, named: name)
      return assigned.use(name) { _, _ in
      } completion: { _ in
      }
    }
    let group = group(named: name) ?? ConsumerGroup()
    quota.noteChange(of: name)
    if group.phase == .stable { log.submit(.group(name, generation(of: group, name))) { _ in } }
  }

  private func store(_ group: ConsumerGroup, _ name: String) {
    let (change, revision, leading) = (generation(of: group, name), group.revision, term)
    do throws(GroupRefusal) { try quota.admit(change, of: name, by: nil) } catch {
      return group.members.isEmpty ? forget(name) : use(name) { $0.refuseStore(now: self.now) }
    }
    log.submit(.group(name, change)) { result in
      guard self.term == leading else { return }
      switch result {
      case .success: if self.groups[name] != nil { self.use(name) { $0.stored(revision: revision, now: self.now) } }
      case .failure(let failure):
        let error = BrokerError(failure)
        self.logger.notice("a consumer group could not be stored", metadata: ["group": "\(name)", "why": "\(error)"])
        // Its members join again, here or elsewhere.
        self.forget(name)
      }
    }
  }

  private func forget(_ name: String) {
    groups[name] = nil
    quota.noteChange(of: name)
    // A group whose first classic generation was not stored returns again, or its generations would start over.
    if !assigned.has(name), let stored = assignedGroup(named: name), !stored.members.isEmpty {
      assigned.adopt(stored, named: name)
      takeBackClassicGroups()
    }
    for (call, (_, answer)) in waiting.filter({ $0.value.group == name }).sorted(by: { $0.key < $1.key }) {
      waiting[call] = nil
      answer.refuse(.coordinatorNotAvailable)
    }
  }

  // MARK: Time

  private func startTimer() {
    guard timer == nil else { return }
    timer = log.environment.eventLoop.assumeIsolated().scheduleTask(in: Self.tickInterval) { [weak self] in
      self?.timer = nil
      self?.tick()
    }
  }

  private func tick() {
    guard log.termAsLeader == term else { return reset() }
    let now = self.now
    for name in timers.takeExpired(at: now) {
      guard let deadline = groups[name]?.deadline else { continue }
      if deadline <= now { use(name) { $0.tick(now) } } else { timers.check(name, by: deadline) }
    }
    if !isExpiringMembers { expireAssignedMembers() }
    takeBackClassicGroups()
    if now >= nextExpiry { expireUnused(from: PageCursor()) }
    if now >= nextCount || quota.isSweeping {
      nextCount = now + Self.countInterval
      // The count must include the changes that were admitted in this turn.
      log.proposeTurn()
      quota.count(groups, now: now)
    }
    startTimer()
  }

  private func expireAssignedMembers() {
    isExpiringMembers = term != nil && log.termAsLeader == term && assigned.tick(while: { turns.hasTime })
    if isExpiringMembers { turns.later { self.expireAssignedMembers() } }
  }

  /// Each step asks for the ages again, because a hold may have begun, and puts off the next round.
  private func expireUnused(from names: PageCursor<String>) {
    let status = control.nodeStatus
    let retention = status.retention.offsetsRetention
    nextExpiry = now + min(Self.expiryInterval, TimeAmount(retention))
    if let ages = status.deletionAges { expire(by: ages, after: retention, from: names) }
  }

  /// Deletes the groups that nobody has used for the retention, and the offsets in topics that a group left as long ago.
  /// Nobody could use a cluster that was down, so only its running time counts. What has no time in this turn follows in later ones.
  func expire(by ages: Ages, after retention: Duration, from start: PageCursor<String> = PageCursor()) {
    log.proposeTurn()
    var names = start
    repeat {
      guard let name = names.next(in: log.proposedGroups?.groups ?? [:]) else { return }
      guard let deletion = expiry(in: name, ages, retention) else { continue }
      quota.noteChange(of: name)
      log.submit(.expiry(deletion)) { _ in }
    } while turns.hasTime
    turns.later { [leading = term, names] in
      if self.term == leading, self.log.termAsLeader == leading { self.expireUnused(from: names) }
    }
  }

  private func expiry(in name: String, _ ages: Ages, _ retention: Duration) -> Deletion? {
    var deletion: Deletion?
    if hasAssignedMembers(name) {
      assigned.use(name) { group, _ in
        deletion = expiredOffsets(of: name, outside: group.subscribedTopics, &group.header.leftTopics, ages, retention)
      } completion: { _ in
      }
    } else if groups[name]?.isEmpty == false {
      deletion = expiredOffsets(ofClassic: name, ages, retention)
    } else if let changedAt = log.proposedGroups?.groups[name]?.changedAt,
      case let unused = ages.runningAge(of: changedAt), unused > retention
    {
      unload(name)
      deletion = Deletion(.group(name), by: .disuse(unused, limit: retention))
    }
    return deletion
  }

  private func expiredOffsets(ofClassic name: String, _ ages: Ages, _ retention: Duration) -> Deletion? {
    guard var group = groups[name], group.phase == .stable, !group.members.isEmpty,
      let subscribed = group.subscribedTopics
    else { return nil }
    let before = group.leftTopics
    let deletion = expiredOffsets(of: name, outside: subscribed, &group.leftTopics, ages, retention)
    groups[name] = group
    if group.leftTopics != before { storeNotes(of: name) }
    return deletion
  }

  private func expiredOffsets(
    of name: String, outside subscribed: Set<String>, _ leftTopics: inout LeftTopics, _ ages: Ages,
    _ retention: Duration
  ) -> Deletion? {
    guard let known = log.proposedGroups?.groups[name].flatMap({ log.topics?.names(of: $0.offsets.keys) }) else {
      return nil
    }
    let left = Set(known.map(\.topic.rawValue)).subtracting(subscribed)
    let expired = leftTopics.expire(left, ages: ages, retention: retention)
    guard let unused = expired.compactMap({ leftTopics.since[$0] }).map(ages.runningAge).min() else { return nil }
    let pending = log.proposedTransactions?.pendingOffsets(of: name) ?? []
    let partitions = known.filter { expired.contains($0.topic.rawValue) }.flatMap(\.partitions).map(\.number).filter {
      !pending.contains($0)
    }
    return partitions.isEmpty ? nil : Deletion(.offsets(group: name, partitions), by: .disuse(unused, limit: retention))
  }
}
