import Basics
import GroupProtocols
import KafkaProtocol
import LogFormat
import Logging
import NIOCore
import ReplicaInterface
import ReplicatedState

/// The shell of the coordinator's ``AssignedGroup``s: writes their changes to the log, and holds each answer back until the group that it
/// comes from is committed. So a partition is given only after its release is in the log, and the next leader knows all that was answered.
final class AssignedGroups {
  enum Failure: Error {
    case overQuota(GroupRefusal)
    case notStored

    /// - Parameter isJoin: for a member that is in the group already, a limit is no reason to stop.
    func code(isJoin: Bool) -> KafkaErrorCode {
      if case .overQuota = self, isJoin { .groupMaxSizeReached } else { .coordinatorNotAvailable }
    }
  }

  /// A change that is not committed yet, and the answers that wait for it.
  private final class Write {
    var answers: [(Failure?) -> Void] = []
    var isDone = false
  }

  /// Before a timeout is tried again that could not be stored.
  private static let retryInterval = TimeAmount.seconds(1)

  private let log: any ReplicatedLog
  private let quota: GroupQuota
  private let timing: GroupTiming
  private let logger: Logger
  private var throttle = LogThrottle()
  /// Those that were used in this term, or had members when it began.
  private(set) var groups: [String: AssignedGroup] = [:]
  /// Groups that have a change here which the log has refused.
  private var stale: Set<String> = []
  /// Groups that had only classic members at their last change.
  private var returning: Set<String> = []
  private var lastWrites: [String: Write] = [:]
  private var timers = GroupTimers()
  /// Groups that were taken from `timers`, and wait for ``tick()``.
  private var expired: ArraySlice<String> = []

  init(log: any ReplicatedLog, quota: GroupQuota, timing: GroupTiming, logger: Logger) {
    (self.log, self.quota, self.timing, self.logger) = (log, quota, timing, logger)
  }

  private var now: NIODeadline { log.environment.now }
  var topics: GroupTopics { GroupTopics(table: log.topics ?? TopicTable()) }

  func reset() {
    groups = [:]
    stale = []
    returning = []
    lastWrites = [:]
    timers = GroupTimers()
    expired = []
  }

  /// nil: it is a classic group.
  func decode(_ stored: GroupTable.Group, named name: String) -> AssignedGroup? {
    guard AssignedGroup.isStored(in: stored) else { return nil }
    do throws(MalformedFields) {
      return try AssignedGroup(decoding: stored.generation, records: stored.records, now: now)
    } catch {
      logger.error("a consumer group has to rebalance from scratch", metadata: ["group": "\(name)", "why": "\(error)"])
      var group = AssignedGroup()
      group.discard(stored.records.keys)
      return group
    }
  }

  /// From now on the group is of this kind.
  func adopt(_ group: AssignedGroup, named name: String) {
    groups[name] = group
    if group.hasOnlyClassicMembers { returning.insert(name) }
    timers.check(name, by: group.deadline)
  }

  /// The group is deleted or becomes a classic one.
  func remove(_ name: String) {
    groups[name] = nil
    stale.remove(name)
    returning.remove(name)
  }

  /// Gives up the groups that have only classic members, and whose last change is committed.
  func takeReturning() -> [(name: String, group: AssignedGroup)] {
    guard !returning.isEmpty else { return [] }
    return returning.sorted().compactMap { name in
      guard lastWrites[name] == nil else { return nil }
      returning.remove(name)
      // A stale group is looked at again when it is read from the log.
      guard !stale.contains(name), let group = groups[name], group.hasOnlyClassicMembers else { return nil }
      remove(name)
      return (name, group)
    }
  }

  /// Whether the group is of this kind. One that is stale is first read from the log again, which may have it as a classic one or not at all.
  func has(_ name: String) -> Bool {
    guard stale.contains(name) else { return groups[name] != nil }
    log.proposeTurn()
    guard let table = log.proposedGroups, let before = groups[name] else { return groups[name] != nil }
    remove(name)
    guard var group = table.groups[name].flatMap({ decode($0, named: name) }) else { return false }
    // Otherwise a member that is refused again and again would keep dead ones in the group.
    for id in group.members.keys { group.deadlines[id] = before.deadlines[id] ?? group.deadlines[id] }
    adopt(group, named: name)
    return true
  }

  /// Call it only if ``has(_:)``.
  ///
  /// - Parameter completion: gets the result of `body` once it may be answered.
  func use<Answer>(
    _ name: String, by client: GroupClient? = nil, _ body: (inout AssignedGroup, GroupTopics) -> Answer,
    completion: @escaping (Result<Answer, Failure>) -> Void
  ) {
    // Taken out of the dictionary: changed in there, its members would be copied.
    guard !stale.contains(name), log.topics != nil, var group = groups.removeValue(forKey: name) else {
      return completion(.failure(.notStored))
    }
    group.timing = timing.applying(log.committed(QueueTable.self)?[name]?.settings ?? [:])
    let answer = body(&group, topics)
    group.header.owner = quota[ownerOf: name]
    // A group that nobody has ever joined leaves nothing behind.
    guard group.header.epoch > 0 || !group.changedMembers.isEmpty else { return completion(.success(answer)) }
    let change = group.takeChange()
    groups[name] = group
    if change != nil, group.hasOnlyClassicMembers { returning.insert(name) }
    // Without a change, timeouts of sessions only move back.
    if change != nil || !timers.has(name) { timers.check(name, by: group.deadline) }
    let finish: (Failure?) -> Void = { completion($0.map { .failure($0) } ?? .success(answer)) }
    if let change { return store(change, of: name, by: client, finish) }
    guard let write = lastWrites[name] else { return finish(nil) }
    write.answers.append(finish)
  }

  /// For a timeout that began without a change.
  func watch(_ name: String) { timers.check(name, by: groups[name]?.deadline) }

  private func store(
    _ change: GroupChange, of name: String, by client: GroupClient?, _ finish: @escaping (Failure?) -> Void
  ) {
    do throws(GroupRefusal) { try quota.admit(change, of: name, by: client) } catch {
      stale.insert(name)
      // The refused change counts towards no share, so the next tick frees its memory.
      if client != nil { timers.check(name, by: now) }
      return finish(.overQuota(error))
    }
    let (write, term) = (Write(), log.termAsLeader)
    write.answers = [finish]
    log.submit(.group(name, change)) { [self] result in
      write.isDone = true
      if lastWrites[name] === write { lastWrites[name] = nil }
      var failure: Failure?
      if case .failure(let error) = result {
        failure = .notStored
        if log.termAsLeader == term { refused(name, BrokerError(error)) }
      }
      for answer in write.answers { answer(failure) }
    }
    if !write.isDone { lastWrites[name] = write }
  }

  private func refused(_ name: String, _ error: BrokerError) {
    if groups[name] != nil { stale.insert(name) }
    guard let leftOut = throttle.admit(at: now) else { return }
    logger.notice(
      "a consumer group could not be stored",
      metadata: ["group": "\(name)", "why": "\(error)", "left_out": "\(leftOut)"])
  }

  /// Removes members whose timeouts have expired, for as long as there is time: those of all groups may expire together.
  ///
  /// - Returns: whether groups are left for the next call.
  func tick(while hasTime: () -> Bool) -> Bool {
    if expired.isEmpty { expired = timers.takeExpired(at: now)[...] }
    repeat {
      guard let name = expired.popFirst() else { break }
      guard has(name) else { continue }
      let before = groups[name]?.deadlines
      use(name) { group, _ in
        group.tick(now)
      } completion: { _ in
      }
      guard stale.contains(name) else { continue }
      groups[name]?.deadlines = before ?? [:]
      timers.check(name, by: now + Self.retryInterval)
    } while hasTime()
    return !expired.isEmpty
  }
}
