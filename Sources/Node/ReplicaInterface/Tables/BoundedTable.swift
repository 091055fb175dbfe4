/// Something that members hold in memory, and that refuses growth at a limit. The raw value names it in metrics and in
/// `logctl cluster limits`.
package enum BoundedTable: String, CaseIterable, Sendable {
  case producers, groups, transactions, queues, access, schemas, partitions
  /// Where each partition has its records in segments and merged files.
  case files

  package var unit: String {
    switch self {
    case .producers: "pairs"
    case .partitions: "partitions"
    case .groups, .transactions, .queues, .access, .schemas, .files: "bytes"
    }
  }
}

/// How full a table is, or a team's share of it.
package struct TableUse: Hashable, Sendable {
  package var table: String
  /// It is nil for the whole table.
  package var team: String?
  package var unit: String
  package var used: Int
  /// The limit that was set, or that the format has. It is nil where only memory limits the table.
  package var limit: Int?
  /// The limit that follows from the voters' memory, if that is lower.
  package var memoryLimit: Int?

  package init(_ table: String, team: String? = nil, in unit: String = "bytes", used: Int, limit: Int?) {
    self.table = table
    self.team = team
    self.unit = unit
    self.used = used
    self.limit = limit
  }

  package var effectiveLimit: Int? { memoryLimit ?? limit }

  package var fullness: Double { effectiveLimit.map { Double(used) / Double(max($0, 1)) } ?? 0 }
}
