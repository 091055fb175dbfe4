import CoreMetrics

struct ForwardingMetrics {
  let overloaded = counter("overloaded")
  let bytes = Gauge(label: "proglog_forwarded_bytes")
  let tunnels = Gauge(label: "proglog_forwarded_kafka_connections")
  private let answered = counter("answered")
  private let notForwarded = counter("not_forwarded")
  private let unknown = counter("unknown")

  private static func counter(_ outcome: String) -> Counter {
    Counter(label: "proglog_forwarded_calls_total", dimensions: [("outcome", outcome)])
  }

  func count(_ outcome: OutgoingCall.Outcome) {
    switch outcome {
    case .answered: answered.increment()
    case .notForwarded: notForwarded.increment()
    case .unknown: unknown.increment()
    }
  }
}
