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
/// Growth is counted at once. All else (deleted groups and topics, ended transactions, failed writes, other limits) is found by counting
/// all groups again.
final class GroupQuota {
  /// At most what an entry that changes a group has beside the group's name and the change, in bytes.
  private static let entryOverheadBytes = 256

  private let log: any ReplicatedLog
  private let limiter: UsageLimiter?
  private let reports: GroupReports
  private var usage = GroupUsage()
  /// The size of the table at the last count; nil: the count is out of date whatever that is now.
  private var countedBytes: Int?

  init(log: any ReplicatedLog, limiter: UsageLimiter?, memory: MemoryShare, logger: Logger) {
    self.log = log
    self.limiter = limiter
    reports = GroupReports(logger: logger)
    usage.memory = memory
  }

  subscript(ownerOf group: String) -> String? {
    get { usage.owners[group] }
    set { usage.owners[group] = newValue }
  }

  func reset() {
    let memory = usage.memory
    usage = GroupUsage()
    usage.memory = memory
    countedBytes = nil
    reports.clear(now: log.environment.now)
  }

  var uses: [TableUse] {
    readLimit()
    return usage.uses(of: .log) + usage.uses(of: .memory)
  }

  func membersChanged() { countedBytes = nil }

  /// Costs little while nothing changes.
  func count(_ groups: [String: ConsumerGroup], now: NIODeadline) {
    defer { reports.show(usage, now: now) }
    readLimit()
    let limits = limiter?.file.contents ?? usage.limits
    guard let table = log.proposedGroups, let transactions = log.proposedTransactions,
      table.byteCount != countedBytes || limits != usage.limits
    else { return }
    let stored = table.bytesByGroup(after: transactions)
    var held: [String: Int] = [:]
    for (name, group) in groups where !group.isEmpty { held[name] = name.utf8.count + group.byteCount }
    usage.count([.log: stored, .memory: held], limits: limits)
    // An open transaction may abort, which leaves the table as it is.
    countedBytes = stored.values.reduce(0, +) == table.byteCount ? table.byteCount : nil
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
    guard growth > 0 else { return growth }
    try check(growth, in: .log, name, client)
    add(growth, in: .log, name, client)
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
    add(held, in: .memory, name, client)
  }

  private func readLimit() { usage.setLimit(of: .groups, by: log) }

  private func add(_ bytes: Int, in store: GroupUsage.Store, _ name: String, _ client: GroupClient?) {
    usage.add(bytes, in: store, for: usage.team(of: name, user: client?.user))
    countedBytes = nil
  }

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
