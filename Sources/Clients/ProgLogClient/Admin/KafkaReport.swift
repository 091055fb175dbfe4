import ProgLogAPI

/// Where Kafka's clients reach a node.
package struct KafkaReport: Sendable, Hashable {
  /// The node has not opened its listeners yet.
  package var isStarting: Bool
  /// `HOST:PORT` by the name of the listener.
  package var listeners: [String: String]
  package var rack: String?
  package var unknownMembers: [String]

  var problem: String? {
    guard !self.listeners.isEmpty, !self.unknownMembers.isEmpty else { return nil }
    return
      "it cannot tell Kafka's clients where they reach \(self.unknownMembers.joined(separator: ", ")): its log says why"
  }
}

extension KafkaReport {
  init(_ status: Proglog_Admin_V1_KafkaStatus) {
    self.init(
      isStarting: status.isStarting, listeners: status.listeners, rack: status.rack.isEmpty ? nil : status.rack,
      unknownMembers: status.unknownMembers)
  }
}
