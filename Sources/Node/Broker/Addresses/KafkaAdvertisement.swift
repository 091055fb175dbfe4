package import Basics

/// Where Kafka's clients reach one member.
package struct KafkaAdvertisement: Sendable, Hashable {
  /// These are keyed by the listeners' names.
  package var listeners: [String: HostPort]
  package var rack: String?

  package init(listeners: [String: HostPort], rack: String? = nil) {
    self.listeners = listeners
    self.rack = rack
  }
}
