import Basics
package import ReplicatedState

/// Divides the memory of the smallest voter among the ``BoundedTable``s, so that a leader admits only what every voter can hold
/// and open again. It is a value.
///
/// Idle producers leave their table only when that is full, so it has a fixed part. The others share the rest as teams share a
/// table: by ``TeamShare``, the largest is refused first.
package struct StateBudget: Sendable {
  package struct Voter: Hashable, Sendable {
    package var name: String
    package var memoryBytes: Int

    package init(name: String, memoryBytes: Int) {
      self.name = name
      self.memoryBytes = memoryBytes
    }
  }

  package enum Growth: Sendable {
    case newRows
    /// A group rebalances, a producer begins a transaction, or a queue delivers jobs. That must go on when other tables have
    /// taken the free memory.
    case existingRows
  }

  /// The idle process, the tail cache and the least memory for clients take this much.
  private static let fixedBytes = 112 << 20
  /// Caches, merges and requests get a quarter of the rest.
  private static let cacheShare = 4
  private static let producersShare = 3
  /// Idle transactional IDs stay for a week unless their table is full, so it gets at most half.
  private static let transactionsShare = 2
  /// Each table may have this share even if others have too much, as they do after the memory was lowered.
  private static let leastShare = 32
  /// The files have more, because their limit stops all producers.
  private static let leastShareOfFiles = 4
  /// Existing rows may exceed the shared memory by this share of it.
  private static let overdraftShare = 8
  /// The status warns from here on, which is where a team's new groups are refused.
  private static let warningFullness = 0.75

  package let sizes: TableSizes
  /// It is nil if no voter is known to have a memory limit.
  package let smallest: Voter?

  package init(_ sizes: TableSizes, smallest: Voter?) {
    self.sizes = sizes
    self.smallest = smallest
  }

  /// Returns the size up to which the leader lets the table grow.
  package func limit(of table: BoundedTable, for growth: Growth = .newRows) -> Int {
    memoryLimit(of: table, for: growth) ?? sizes.limit(of: table) ?? .max
  }

  package func use(of table: BoundedTable) -> TableUse {
    var use = TableUse(table.rawValue, in: table.unit, used: sizes.used(of: table), limit: sizes.limit(of: table))
    use.memoryLimit = memoryLimit(of: table)
    return use
  }

  /// The limits that a leader has to write into the log, because the table of producers has reached its part of the memory.
  /// Every member evicts idle producers by that limit. No pair is lost: the limit is never below the table's size.
  package var loweredLimits: StateLimits? {
    guard let pairs = memoryLimit(of: .producers), sizes.used(of: .producers) >= pairs else { return nil }
    var limits = sizes.limits
    limits.producerPairs = pairs
    return limits
  }

  /// Whether more records would need more memory than there is.
  package var refusesRecords: Bool { sizes.fileBytes > 0 && sizes.fileBytes >= limit(of: .files) }

  /// Whether merges are to save memory. They begin at half the limit, since they can join only runs of some age.
  package var needsFewerRuns: Bool { sizes.fileBytes >= limit(of: .files) / 2 }

  /// A sentence for the status, if memory keeps a table from growing or soon will. That of producers is always filling up.
  package var problem: String? {
    guard let pool = parts?.pool else { return nil }
    let full = BoundedTable.allCases.filter { table in
      let warning = Double(memoryBytes(allowedFor: table, .newRows, sharing: pool)) * Self.warningFullness
      return table != .producers && memoryLimit(of: table) != nil && Double(sizes.memoryBytes(of: table)) >= warning
    }
    guard !full.isEmpty else { return nil }
    return "little or no memory is left for \(full.map(\.rawValue).joined(separator: " and ")): \(remedy)"
  }

  package var remedy: String {
    let limit = smallest.map { "\($0.name) has only \($0.memoryBytes >> 20) MiB; " } ?? ""
    return limit + "give the voters more memory, or delete what 'logctl cluster limits' shows to be large"
  }

  /// Returns nil unless memory allows less than the table's own limit.
  func memoryLimit(of table: BoundedTable, for growth: Growth = .newRows) -> Int? {
    guard let (pairs, pool) = parts else { return nil }
    let limit =
      table == .producers ? pairs : size(of: table, thatTakes: memoryBytes(allowedFor: table, growth, sharing: pool))
    return limit < sizes.limit(of: table) ?? .max ? limit : nil
  }

  /// The pairs that producers may have, and the bytes that the other tables share.
  private var parts: (pairs: Int, pool: Int)? {
    guard let smallest else { return nil }
    let usable = max(smallest.memoryBytes, MemoryShare.leastBytes) - Self.fixedBytes
    let budget = usable - usable / Self.cacheShare
    let pairBytes = TableSizes.memoryBytes(perUnitOf: .producers)
    let pairs = max(
      budget / Self.producersShare / pairBytes, StateLimits.version2.producerPairs, sizes.used(of: .producers))
    return (pairs, budget - min(pairs, sizes.limits.producerPairs, budget / 2 / pairBytes) * pairBytes)
  }

  private func memoryBytes(allowedFor table: BoundedTable, _ growth: Growth, sharing pool: Int) -> Int {
    var others = 0
    for other in BoundedTable.allCases where other != table && other != .producers {
      others += sizes.memoryBytes(of: other)
    }
    let least = pool / (table == .files ? Self.leastShareOfFiles : Self.leastShare)
    var allowed = max(growth == .newRows ? TeamShare.limit(of: pool - others) : pool - others, least)
    if table == .transactions { allowed = min(allowed, pool / Self.transactionsShare) }
    guard growth == .existingRows else { return allowed }
    // Rows that were admitted with more memory need room to work in, because nothing else would free theirs.
    let rows = sizes.memoryBytes(ofRowsIn: table)
    return max(allowed, rows + rows / 2) + pool / Self.overdraftShare
  }

  private func size(of table: BoundedTable, thatTakes allowed: Int) -> Int {
    let used = sizes.used(of: table)
    let taken = sizes.memoryBytes(of: table)
    guard taken > allowed else { return used + (allowed - taken) / TableSizes.memoryBytes(perUnitOf: table) }
    return Int(Double(used) * Double(allowed) / Double(taken))
  }
}
