import CoreMetrics
import ReplicaInterface

/// Use and limit of each ``BoundedTable``. Only a leader has these series: it alone counts active producers.
struct TableGauges {
  private var gauges: [BoundedTable: (used: Gauge, limit: Gauge)] = [:]

  /// - Parameter budget: nil: this node does not lead.
  mutating func record(_ budget: StateBudget?, activePairs: Int) {
    for table in BoundedTable.allCases {
      guard let use = budget?.use(of: table), let limit = use.effectiveLimit else {
        let pair = gauges.removeValue(forKey: table)
        pair?.used.destroy()
        pair?.limit.destroy()
        continue
      }
      let label = [("table", table.rawValue)]
      let pair =
        gauges[table] ?? (
          Gauge(label: "proglog_table_used", dimensions: label), Gauge(label: "proglog_table_limit", dimensions: label)
        )
      pair.used.record(table == .producers ? activePairs : use.used)
      pair.limit.record(limit)
      gauges[table] = pair
    }
  }
}
