import CoreMetrics
import KafkaProtocol
import NIOCore

/// Counts requests by their names.
struct KafkaMetrics: Sendable {
  private let requests: [KafkaAPI: Counter] = Dictionary(
    uniqueKeysWithValues: KafkaAPI.allCases.map {
      ($0, Counter(label: "proglog_kafka_requests_total", dimensions: [("api", $0.name)]))
    })

  private let durations: [KafkaAPI: CoreMetrics.Timer] = Dictionary(
    uniqueKeysWithValues: [KafkaAPI.produce, .fetch, .offsetCommit, .endTxn].map {
      ($0, CoreMetrics.Timer(label: "proglog_kafka_request_duration_seconds", dimensions: [("api", $0.name)]))
    })
  let movedConsumers = Counter(label: "proglog_kafka_moved_consumers_total")
  let connections = Gauge(label: "proglog_kafka_connections")

  func answered(_ call: KafkaCall, at now: NIODeadline) {
    KafkaAPI(rawValue: call.header.api).flatMap { durations[$0] }?.recordNanoseconds(
      (now - call.began).nanoseconds)
  }

  func began(_ api: KafkaAPI) { requests[api]?.increment() }

  func recalled(_ cause: String) {
    Counter(label: "proglog_kafka_recalled_clients_total", dimensions: [("cause", cause)]).increment()
  }

  func refused(_ reason: String) {
    Counter(label: "proglog_kafka_refusals_total", dimensions: [("reason", reason)]).increment()
  }
}
