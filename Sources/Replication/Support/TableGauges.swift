import CoreMetrics
import LogFormat
import ReplicatedState

/// Use and limit of the tables that have ``StateLimits``. Only a leader has these series: it alone counts active producers.
struct TableGauges {
  private var gauges: [String: (used: Gauge, limit: Gauge)] = [:]

  /// - Parameter state: nil: this node does not lead.
  mutating func record(_ state: DerivedState?, activePairs: Int) {
    guard let state else {
      for (used, limit) in gauges.values {
        used.destroy()
        limit.destroy()
      }
      gauges = [:]
      return
    }
    record("producers", used: activePairs, limit: state.limits.producerPairs)
    record("groups", used: state.groups.byteCount, limit: state.limits.groupBytes)
    record("transactions", used: state.transactions.byteCount, limit: state.limits.transactionBytes)
  }

  private mutating func record(_ table: String, used: Int, limit: Int) {
    let label = [("table", table)]
    let pair =
      gauges[table] ?? (
        Gauge(label: "proglog_table_used", dimensions: label), Gauge(label: "proglog_table_limit", dimensions: label)
      )
    pair.used.record(used)
    pair.limit.record(limit)
    gauges[table] = pair
  }
}
