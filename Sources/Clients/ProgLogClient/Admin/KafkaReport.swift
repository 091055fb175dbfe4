import ProgLogAPI

/// Where Kafka's clients reach a node.
package struct KafkaReport: Sendable, Hashable {
  /// The node has not opened its listeners yet.
  package var isStarting: Bool
  /// `HOST:PORT` by the name of the listener.
  package var listeners: [String: String]
  package var rack: String?
}

extension KafkaReport {
  init(_ status: Proglog_Admin_V1_KafkaStatus) {
    self.init(isStarting: status.isStarting, listeners: status.listeners, rack: status.rack.isEmpty ? nil : status.rack)
  }
}
