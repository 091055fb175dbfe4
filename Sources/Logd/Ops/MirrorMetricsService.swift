import Broker
import CoreMetrics
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import ServiceLifecycle

/// Shows what copiers report. Only the leader has these series.
struct MirrorMetricsService: Service {
  /// As often as a copier reports.
  private static let interval = Duration.seconds(5)

  let broker: Broker

  private struct Gauges {
    let lag: Gauge
    let stalled: Gauge
    let late: Gauge
    let time: Gauge

    init(of mirror: String) {
      let label = [("mirror", mirror)]
      lag = Gauge(label: "proglog_mirror_lag_offsets", dimensions: label)
      stalled = Gauge(label: "proglog_mirror_stalled_partitions", dimensions: label)
      late = Gauge(label: "proglog_mirror_late_offsets", dimensions: label)
      time = Gauge(label: "proglog_mirror_report_timestamp_seconds", dimensions: label)
    }

    func record(_ standing: MirrorAdmin.Standing) {
      time.record(standing.time.microseconds / 1_000_000)
      // Without a report the lag is not known, and 0 would say that there is none.
      lag.record(standing.report.map { Double($0.lag) } ?? .nan)
      stalled.record(standing.report?.stalledPartitions ?? 0)
      late.record(standing.report?.lateOffsets ?? 0)
    }

    func destroy() { for gauge in [lag, stalled, late, time] { gauge.destroy() } }
  }

  func run() async throws {
    try? await cancelWhenGracefulShutdown {
      var gauges: [String: Gauges] = [:]
      while true {
        try await Task.sleep(for: Self.interval)
        let standings = try await broker.environment.eventLoop.submit { broker.mirrors.standings() }.get()
        for name in gauges.keys where standings[name] == nil { gauges.removeValue(forKey: name)?.destroy() }
        for (name, standing) in standings {
          gauges[name] = gauges[name] ?? Gauges(of: name)
          gauges[name]?.record(standing)
        }
      }
    }
  }
}
