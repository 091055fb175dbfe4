import Basics
import Glibc

/// How Kafka's clients reach a node. From the environment, for as long as topics are a preview (``TopicsPreview``).
struct KafkaSettings: Hashable, Sendable {
  private static let defaultPort = 9092
  private static let maximumRackBytes = 64

  /// 0 picks any free one.
  var port = Self.defaultPort
  /// Whether somebody asked for the port. Else a node takes any free one where another program has it.
  var isPortGiven = false
  /// Where clients reach the listener; nil: at the host of the gRPC API, and the port that it listens on.
  var advertised: HostPort?
  /// Of topics that are created when a client first names them; nil: they are not.
  var partitionsOfNewTopics: Int?
  /// Where the node is, such as a zone of a cloud: consumers who say the same read from it.
  var rack: String?
  /// Who may log in with a password; nil: nobody.
  var usersFile: String?
  var external: External?

  /// A second port, for clients outside the members' network. Kafka's requests do not say by which address they came.
  struct External: Hashable {
    var port: Int
    /// Where those clients reach each member, as a ``ClientAddressBook``.
    var addressesFile: String
  }

  /// - Throws: what is wrong with a variable.
  init(_ environment: (String) -> String?) throws(ConfigurationError) {
    if let port = try Self.port("PROGLOG_KAFKA_PORT", environment) { (self.port, isPortGiven) = (port, true) }
    if let port = try Self.port("PROGLOG_KAFKA_EXTERNAL_PORT", environment) {
      guard let file = environment("PROGLOG_KAFKA_ADDRESSES_FILE") else {
        throw ConfigurationError(
          origin: "PROGLOG_KAFKA_EXTERNAL_PORT", problem: "its clients would not find the members",
          allowed: "set PROGLOG_KAFKA_ADDRESSES_FILE, too")
      }
      external = External(port: port, addressesFile: file)
    }
    usersFile = environment("PROGLOG_KAFKA_USERS_FILE")
    if let text = environment("PROGLOG_KAFKA_ADVERTISE") {
      guard let address = HostPort(text), address.port != 0 else {
        throw ConfigurationError(
          origin: "PROGLOG_KAFKA_ADVERTISE", problem: "\"\(text)\" is not a valid address", allowed: "HOST:PORT")
      }
      advertised = address
    }
    // Kubernetes gives an empty one to a pod without a zone.
    if let text = environment("PROGLOG_KAFKA_RACK"), !text.isEmpty {
      // It goes along in gossip, which has little room.
      guard 1...Self.maximumRackBytes ~= text.utf8.count else {
        throw ConfigurationError(
          origin: "PROGLOG_KAFKA_RACK", problem: "\"\(text)\" is not a valid rack",
          allowed: "a name of 1 to \(Self.maximumRackBytes) bytes, the same as client.rack of consumers near the node")
      }
      rack = text
    }
    if let text = environment("PROGLOG_KAFKA_AUTO_CREATE") {
      guard let partitions = UInt16(text), partitions > 0 else {
        throw ConfigurationError(
          origin: "PROGLOG_KAFKA_AUTO_CREATE", problem: "\"\(text)\" is not a valid number of partitions",
          allowed: "how many partitions a topic gets that a client names first")
      }
      partitionsOfNewTopics = Int(partitions)
    }
  }

  private static func port(_ variable: String, _ environment: (String) -> String?) throws(ConfigurationError) -> Int? {
    guard let text = environment(variable) else { return nil }
    guard let port = UInt16(text) else {
      throw ConfigurationError(
        origin: variable, problem: "\"\(text)\" is not a valid port", allowed: "a number from 0 to 65535")
    }
    return Int(port)
  }

  static func load() throws(ConfigurationError) -> KafkaSettings {
    try KafkaSettings { getenv($0).map { String(cString: $0) } }
  }
}
