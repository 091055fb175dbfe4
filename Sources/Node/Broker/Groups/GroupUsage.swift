import Basics
import LogFormat
import ReplicaInterface
import ReplicatedState

/// How many bytes the consumer groups of each team have, and whether they may have more. A value.
///
/// Each store is divided by the rule of ``TeamShare``.
struct GroupUsage {
  enum Team: Hashable, CustomStringConvertible {
    case named(UsageLimits.Scope)
    case anonymous

    var description: String {
      switch self {
      case .named(let scope): scope.description
      case .anonymous: "anonymous"
      }
    }
  }

  /// Where groups take space.
  enum Store: String, CaseIterable {
    /// Offsets, members and assignments, in ``GroupTable``.
    case log
    /// The members in the coordinator, with all protocols that they offer.
    case memory
    /// Queues and settings, in ``QueueTable``. It may be as large as the table of groups.
    case queues
    /// The members of share groups, in the leader's memory.
    case workers

    /// Its name in `logctl cluster limits`.
    var table: String {
      switch self {
      case .log: BoundedTable.groups.rawValue
      case .memory: "consumers"
      case .queues: BoundedTable.queues.rawValue
      case .workers: "workers"
      }
    }
  }

  /// Members have this much even beside the smallest table.
  private static let leastMemoryBytes = 32 << 20
  /// Thousands of ordinary members fit into this, however little memory the node has.
  private static let leastSharedMemoryBytes = 8 << 20

  var memory = MemoryShare.full
  var limits = UsageLimits()
  /// The table's limit.
  var tableBytes = StateLimits.version2.groupBytes
  /// The lower limits that follow from the voters' memory, for new groups and for those that exist.
  private var memoryLimits: (new: Int, existing: Int)?
  /// Users, by the names of their groups.
  var owners = PagedDictionary<String, String>()
  private(set) var used: [Store: [Team: Int]] = [:]
  private var totals: [Store: Int] = [:]

  mutating func setLimit(of table: BoundedTable, by log: any ReplicatedLog) {
    let budget = log.stateBudget
    tableBytes = budget?.sizes.limits.groupBytes ?? log.limits.groupBytes
    memoryLimits = budget.flatMap { budget in
      budget.use(of: table).memoryLimit.map { ($0, budget.limit(of: table, for: .existingRows)) }
    }
  }

  func total(in store: Store) -> Int { totals[store, default: 0] }

  /// Returns the teams' shares that are smaller than the store, after the store itself unless that is a ``BoundedTable``.
  func uses(of store: Store) -> [TableUse] {
    let whole = TableUse(store.table, used: total(in: store), limit: capacity(of: store, isNewGroup: true))
    let shares = used[store, default: [:]].map { team, bytes in
      TableUse(store.table, team: "\(team)", used: bytes, limit: share(of: team, in: store, isNewGroup: true))
    }
    return (BoundedTable(rawValue: store.table) == nil ? [whole] : []) + shares.filter { $0.limit != whole.limit }
  }

  /// - Parameter user: stands in for the owner of a group that has none.
  func team(of group: String, user: String? = nil) -> Team {
    // Entries are ASCII, and `String` takes the Kelvin sign for a K. No entry has a question mark.
    let name =
      group.utf8.allSatisfy(Unicode.ASCII.isASCII)
      ? group : String(decoding: group.utf8.map { Unicode.ASCII.isASCII($0) ? $0 : UInt8(ascii: "?") }, as: UTF8.self)
    return limits.team(of: name, user: owners[group] ?? user).map(Team.named) ?? .anonymous
  }

  /// In bytes. The log has one of a member's protocols, and clients usually offer two.
  func capacity(of store: Store, isNewGroup: Bool = false) -> Int {
    switch store {
    case .log, .queues: (isNewGroup ? memoryLimits?.new : memoryLimits?.existing) ?? tableBytes
    case .memory, .workers: max(memory.of(max(Self.leastMemoryBytes, 2 * tableBytes)), Self.leastSharedMemoryBytes)
    }
  }

  /// In bytes.
  func share(of team: Team, in store: Store, isNewGroup: Bool = false) -> Int {
    let capacity = capacity(of: store, isNewGroup: isNewGroup)
    let others = totals[store, default: 0] - (used[store]?[team] ?? 0)
    // Without logins and limits there is no other team to keep space for.
    if team == .anonymous, others == 0, !limits.namesTeams { return capacity }
    return TeamShare.limit(of: max(0, capacity - others))
  }

  /// nil: the team may have `bytes` more.
  ///
  /// - Parameter isNewGroup: the last sixteenth of a share is for groups that exist, so that they can rebalance while a program
  ///   makes up new names.
  func refusal(of bytes: Int, in store: Store, for team: Team, isNewGroup: Bool) -> GroupRefusal? {
    let wanted = (used[store]?[team] ?? 0) + bytes
    let whole = share(of: team, in: store, isNewGroup: isNewGroup)
    let limit = isNewGroup ? whole - whole / 16 : whole
    guard bytes > 0, wanted > limit else { return nil }
    let lacksMemory = memoryLimits != nil && (store == .log || store == .queues)
    return .share(store, wanted: wanted, limit: limit, lacksMemory: lacksMemory)
  }

  /// Counts growth or freed space.
  mutating func adjust(by bytes: Int, in store: Store, for team: Team) {
    let sum = (used[store]?[team] ?? 0) + bytes
    used[store, default: [:]][team] = sum == 0 ? nil : sum
    totals[store, default: 0] += bytes
  }
}

/// Why a group may not grow.
enum GroupRefusal: Error, Equatable, CustomStringConvertible {
  case share(GroupUsage.Store, wanted: Int, limit: Int, lacksMemory: Bool = false)
  /// A group's members, or the offsets of one commit, are one entry of the log.
  case tooLarge(wanted: Int, limit: Int)

  private static let memoryRemedy = "give the voters more memory"

  /// In metrics.
  var label: String {
    switch self {
    case .share(let store, _, _, _): "\(store.rawValue)_share"
    case .tooLarge: "group_too_large"
    }
  }

  var description: String {
    switch self {
    case .share(.log, let wanted, let limit, let lacksMemory):
      "the consumer groups of this team would have \(wanted) bytes in the log, but the limit is \(limit): delete unused groups "
        + "with 'logctl groups delete', reuse group IDs, or "
        + (lacksMemory ? Self.memoryRemedy : "commit less metadata")
    case .share(.memory, let wanted, let limit, _), .share(.workers, let wanted, let limit, _):
      "the consumers of this team would take \(wanted) bytes of the leader's memory, but the limit is \(limit): run fewer "
        + "consumers, or subscribe each to fewer topics"
    case .share(.queues, let wanted, let limit, let lacksMemory):
      "the queues of this team would take \(wanted) bytes, but the limit is \(limit): finish the records that wait for a "
        + "retry, delete unused queues, or "
        + (lacksMemory ? Self.memoryRemedy : "raise 'logctl cluster limits --group-bytes'")
    case .tooLarge(let wanted, let limit):
      "one change of this group would have \(wanted) bytes, but the limit is \(limit): give it fewer members, topics or "
        + "metadata, or raise max-batch-bytes"
    }
  }
}
