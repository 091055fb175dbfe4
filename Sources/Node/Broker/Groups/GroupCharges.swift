import ReplicatedState

/// Remembers what each group counts for in a ``GroupUsage``, so that a count looks only at the groups that have changed. A value.
///
/// The table also changes without the coordinator, as when a topic is deleted or a mirror copies offsets. Then its size differs from
/// the charges, and a sweep counts all groups again, a part at a time.
struct GroupCharges {
  private struct Charge {
    var team: GroupUsage.Team
    /// The group's bytes in the table when it was last counted.
    var stored = 0
    /// The same with what was admitted since, or waits in open transactions.
    var log = 0
    var memory = 0
  }

  /// A step of a sweep counts this many groups, which takes a few milliseconds.
  static let groupsPerStep = 2048

  var usage = GroupUsage()
  private var charges = PagedDictionary<String, Charge>()
  private var storedBytes = 0
  private var changed: Set<String> = []
  /// It goes through the table, and then through the charges for the groups that are gone.
  private var sweep: (table: PageCursor<String>, charges: PageCursor<String>)?

  var isSweeping: Bool { sweep != nil }

  /// Other limits may give any group another team.
  mutating func setLimits(_ limits: UsageLimits) {
    guard limits != usage.limits else { return }
    usage.limits = limits
    if !charges.isEmpty { sweep = (PageCursor(), PageCursor()) }
  }

  /// The next ``count(_:_:heldBytes:)`` looks at the group.
  mutating func noteChange(of name: String) { changed.insert(name) }

  /// Counts growth at once. Space that is freed shows at the next count.
  ///
  /// - Parameter user: stands in for the owner of a group that has none.
  mutating func add(_ bytes: Int, in store: GroupUsage.Store, to name: String, by user: String?) {
    if bytes != 0 { noteChange(of: name) }
    guard bytes > 0 else { return }
    let team = usage.team(of: name, user: user)
    var charge = charges[name] ?? Charge(team: team)
    charge.team = team
    if store == .memory { charge.memory += bytes } else { charge.log += bytes }
    setCharge(charge, of: name)
  }

  /// Counts the groups that have changed, and takes a step of a sweep if one is needed.
  ///
  /// - Parameter heldBytes: gives what a group takes in the coordinator's memory.
  mutating func count(_ table: GroupTable, _ transactions: TransactionTable, heldBytes: (String) -> Int) {
    // The end of a transaction is not noted, so its groups are looked at until then, and once more.
    let pending = Set(transactions.groupsWithPendingOffsets)
    let names = changed.union(pending)
    changed = pending
    for name in names { count(name, table, transactions, heldBytes: heldBytes(name)) }
    guard isSweeping || storedBytes != table.byteCount else { return }
    var cursors = sweep.take() ?? (table: PageCursor(), charges: PageCursor())
    for _ in 0..<Self.groupsPerStep {
      guard let name = cursors.table.next(in: table.groups) ?? cursors.charges.next(in: charges) else { return }
      count(name, table, transactions, heldBytes: heldBytes(name))
    }
    sweep = cursors
  }

  mutating func count(_ name: String, _ table: GroupTable, _ transactions: TransactionTable, heldBytes: Int) {
    let row = table.groups.element(forKey: name)
    let stored = row.map { $0.key.utf8.count + $0.value.byteCount } ?? 0
    let log = stored + table.growth(of: name, after: transactions)
    guard log + heldBytes > 0 else {
      usage.owners[name] = nil
      return setCharge(nil, of: name)
    }
    // The table's spelling of the name decides about the team.
    let team = usage.team(of: row?.key ?? name)
    setCharge(Charge(team: team, stored: stored, log: log, memory: heldBytes), of: name)
  }

  private mutating func setCharge(_ charge: Charge?, of name: String) {
    if let old = charges[name] { book(old, sign: -1) }
    if let charge { book(charge, sign: 1) }
    charges[name] = charge
  }

  private mutating func book(_ charge: Charge, sign: Int) {
    storedBytes += sign * charge.stored
    usage.adjust(by: sign * charge.log, in: .log, for: charge.team)
    usage.adjust(by: sign * charge.memory, in: .memory, for: charge.team)
  }
}
