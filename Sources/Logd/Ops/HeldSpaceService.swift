import Broker
import CoreMetrics
import NIOCore
import ReplicaInterface
import ServiceLifecycle

/// Looks for finished jobs that fill the disk or should have been erased, and keeps a gauge for each warning.
struct HeldSpaceService: Service {
  /// A look reads only the segments that are new since the last one.
  private static let interval = Duration.seconds(5)

  let broker: Broker
  let erasureDeadline: Duration?

  func run() async throws {
    try? await cancelWhenGracefulShutdown {
      var gauges: [[String]: Gauge] = [:]
      while true {
        try await Task.sleep(for: Self.interval)
        let warnings = try await broker.environment.eventLoop.flatSubmit {
          broker.queues.reviewHeldSpace(with: broker.diskUsage, erasureDeadline: erasureDeadline)
        }.get()
        var outdated = exchange(&gauges, with: [:])
        for warning in warnings {
          let labels = [
            ("queue", UsageSeries.label(of: warning.queue)), ("topic", warning.name.topic),
            ("partition", "\(warning.name.index)"),
          ]
          let key = labels.map(\.1)
          gauges[key] =
            outdated.removeValue(forKey: key) ?? Gauge(label: "proglog_queue_held_bytes", dimensions: labels)
          gauges[key]?.record(warning.bytes)
        }
        for gauge in outdated.values { gauge.destroy() }
      }
    }
  }
}
