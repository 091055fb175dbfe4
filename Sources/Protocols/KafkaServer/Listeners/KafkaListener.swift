package import Basics

/// A port for Kafka's clients, with its own security and addresses. Members know a listener by its name.
package struct KafkaListener: Hashable, Sendable {
  /// Where its clients are told that the members are.
  package enum Addresses: Hashable, Sendable {
    /// Each member tells the others its own. nil stands for the host of its gRPC API, and the port that it listens on.
    case own(HostPort?)
    /// A ``ClientAddressBook`` lists them.
    case file(String)
    /// All have this one, and pass their connections on to the leader.
    case shared(HostPort)
  }

  /// The paths of a certificate and its key.
  package struct Certificate: Hashable, Sendable {
    package var chain: String
    package var key: String

    package init(chain: String, key: String) {
      self.chain = chain
      self.key = key
    }
  }

  /// Releases without `--kafka-listener` have these two listeners, and the messages between members imply their names.
  package static let defaultName = "default"
  package static let externalName = "external"

  package var name: String
  /// 0 picks any free one.
  package var port: Int
  package var security: ListenerSecurity
  package var addresses: Addresses
  /// It is presented instead of the node's.
  package var certificate: Certificate?
  /// The flag that chose the port. It is nil if nobody did, and another port will do.
  package var portFlag: String?

  package init(name: String, port: Int, security: ListenerSecurity, addresses: Addresses = .own(nil)) {
    self.name = name
    self.port = port
    self.security = security
    self.addresses = addresses
  }
}
