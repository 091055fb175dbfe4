import ConfigFiles
import GroupProtocols
import KafkaProtocol
import LogFormat
import Logging
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Keeps a ``GroupUsage`` up to date with the log, and asks it before a group grows. It runs on the log's event loop.
///
/// Growth is counted at once, and freed space at the next count: see ``GroupCharges``.
final class GroupQuota {
  /// At most what an entry that changes a group has beside the group's name and the change, in bytes.
  private static let entryOverheadBytes = 256

  private let log: any ReplicatedLog
  private let limiter: UsageLimiter?
  private let reports: GroupReports
  private var charges = GroupCharges()

  init(log: any ReplicatedLog, limiter: UsageLimiter?, memory: MemoryShare, logger: Logger) {
    self.log = log
    self.limiter = limiter
    reports = GroupReports(logger: logger)
    charges.usage.memory = memory
  }

  private var usage: GroupUsage { charges.usage }

  /// Whether a count has left groups for the next one.
  var isSweeping: Bool { charges.isSweeping }

  subscript(ownerOf group: String) -> String? {
    get { usage.owners[group] }
    set {
      charges.usage.owners[group] = newValue
      noteChange(of: group)
    }
  }

  func reset() {
    let memory = usage.memory
    charges = GroupCharges()
    charges.usage.memory = memory
    reports.clear(now: log.environment.now)
  }

  var uses: [TableUse] {
    readLimit()
    return usage.uses(of: .log) + usage.uses(of: .memory)
  }

  /// Call it for a change of the group's members, and for one in the log that is not admitted here.
  func noteChange(of group: String) { charges.noteChange(of: group) }

  /// Counts a group that a new leader has found in the log.
  func adopt(_ name: String, owner: String?, members: ConsumerGroup?) {
    readTeams()
    charges.usage.owners[name] = owner
    guard let table = log.proposedGroups, let transactions = log.proposedTransactions else { return }
    charges.count(name, table, transactions, heldBytes: Self.heldBytes(of: members, named: name))
  }

  func count(_ groups: [String: ConsumerGroup], now: NIODeadline) {
    defer { reports.show(usage, now: now) }
    readLimit()
    readTeams()
    guard let table = log.proposedGroups, let transactions = log.proposedTransactions else { return }
    charges.count(table, transactions) { Self.heldBytes(of: groups[$0], named: $0) }
  }

  private static func heldBytes(of group: ConsumerGroup?, named name: String) -> Int {
    guard let group, !group.isEmpty else { return 0 }
    return name.utf8.count + group.byteCount
  }

  /// Counts what a change adds to the log, unless that is too much.
  ///
  /// - Returns: by how many bytes the group grows.
  @discardableResult
  func admit(_ change: GroupChange, of name: String, by client: GroupClient?) throws(GroupRefusal) -> Int {
    guard let table = log.proposedGroups else { return 0 }
    let growth = table.growth(by: change, of: name)
    var entryBytes = growth
    if case .generation(let bytes) = change { entryBytes = bytes.readableBytes }
    if case .records = change { entryBytes = GroupChanges([("", change)]).encoded().readableBytes }
    try checkEntry(of: entryBytes, name, client)
    if growth > 0 { try check(growth, in: .log, name, client) }
    charges.add(growth, in: .log, to: name, by: client?.user)
    return growth
  }

  /// Counts what a member adds to memory, unless that is too much or the group could not be stored with it.
  func admit(
    _ request: JoinGroupRequest, as id: String, to group: ConsumerGroup, by client: GroupClient
  ) throws(GroupRefusal) {
    let (name, known) = (request.group, group.member(for: request))
    let stored = StoredGroup(group: group, owner: self[ownerOf: name] ?? client.user)
    var member = ConsumerGroup.member(known?.id ?? id, request, client.id, client.host)
    member.assignmentBytes = known?.assignmentBytes ?? 0
    let added = stored.estimatedBytes(of: member) - (known.map(stored.estimatedBytes(of:)) ?? 0)
    if added > 0 || group.isTooLarge, let table = log.proposedGroups {
      let bytes = stored.estimatedBytes + added
      try checkEntry(of: bytes, name, client)
      // A new group also takes what an empty one does, which a change without effect measures.
      // The generation also replaces the records of a group that returns from the consumer protocol.
      let present =
        table.groups[name].map { $0.records.values.reduce($0.generation.readableBytes) { $0 + $1.readableBytes } }
        ?? -table.growth(by: .forget([]), of: name)
      try check(bytes - present, in: .log, name, client)
    }
    let held =
      ConsumerGroup.bytes(of: request.protocols) - (known.map { ConsumerGroup.bytes(of: $0.protocols) } ?? 0)
      + (group.isEmpty ? name.utf8.count : 0)
    try check(held, in: .memory, name, client)
    charges.add(held, in: .memory, to: name, by: client.user)
  }

  private func readLimit() { charges.usage.setLimit(of: .groups, by: log) }

  private func readTeams() { if let limiter { charges.setLimits(limiter.file.contents) } }

  private func checkEntry(of bytes: Int, _ name: String, _ client: GroupClient?) throws(GroupRefusal) {
    let limit = log.batchLimits.maximumBatchBytes - Self.entryOverheadBytes - name.utf8.count
    if bytes > max(0, limit) { throw reported(.tooLarge(wanted: bytes, limit: limit), name, client) }
  }

  private func check(
    _ bytes: Int, in store: GroupUsage.Store, _ name: String, _ client: GroupClient?
  )
    throws(GroupRefusal)
  {
    readLimit()
    let (team, isNew) = (usage.team(of: name, user: client?.user), log.proposedGroups?.groups[name] == nil)
    if let refusal = usage.refusal(of: bytes, in: store, for: team, isNewGroup: isNew) {
      throw reported(refusal, name, client)
    }
  }

  private func reported(_ refusal: GroupRefusal, _ name: String, _ client: GroupClient?) -> GroupRefusal {
    reports.refuse(
      refusal, group: name, team: usage.team(of: name, user: client?.user), client: client, now: log.environment.now)
    return refusal
  }
}
