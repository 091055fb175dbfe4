import Basics

/// How to reach a Kafka cluster and log in, from the `client.properties` of Kafka's tools or of librdkafka.
package struct KafkaClientSettings: Sendable {
  /// Kafka's default.
  private static let defaultRequestTimeout = Duration.seconds(30)

  /// Keys of the file that have no effect, in its order. A line that is no setting is named as `line 7`.
  package var ignoredKeys: [String] = []
  var bootstrap: [HostPort]
  var clientID = "proglog-mirror"
  /// The longest silence of a broker that owes an answer, and the longest wait for a connection.
  var requestTimeout = defaultRequestTimeout
  var tls: TLSSettings?
  /// Reads the stores again, whose certificate may have been renewed. It returns nil while they are wrong or half written.
  private(set) var rereadTLS: @Sendable () -> TLSSettings? = { nil }
  var login: SaslLogin?

  /// - Parameter bootstrap: `host:port,host:port`; overrides `bootstrap.servers`.
  /// - Throws: ``KafkaClientError``.
  package init(bootstrap: String?, propertiesFile: String?) throws {
    var bytes: [UInt8] = []
    do { if let propertiesFile { bytes = try SmallFile.read(propertiesFile) } } catch {
      throw KafkaClientError(isTransient: false, "\(error); give the path of a Kafka client's properties file")
    }
    try self.init(bootstrap: bootstrap, properties: bytes, file: propertiesFile ?? "")
  }

  /// Reads no file but the stores and certificates that the properties name.
  package init(bootstrap: String?, properties bytes: [UInt8], file: String) throws(KafkaClientError) {
    var reader: PropertyReader
    do { reader = PropertyReader(try JavaProperties(parsing: bytes), file: file) } catch {
      throw KafkaClientError(isTransient: false, "\(file): \(error)")
    }
    let listed = try reader.take("bootstrap.servers", "metadata.broker.list")
    guard let servers = bootstrap.map({ PropertyReader.Value(key: "", text: $0, place: "the Kafka address") }) ?? listed
    else {
      throw KafkaClientError(
        isTransient: false,
        "no Kafka broker is named: give host:port, or set bootstrap.servers in \(file.isEmpty ? "a properties file" : file)"
      )
    }
    self.bootstrap = try Self.addresses(servers)
    if let id = try reader.take("client.id") { clientID = id.text }
    if let timeout = try reader.take("request.timeout.ms") {
      guard let milliseconds = Int32(timeout.text), milliseconds > 0 else {
        throw timeout.refused("\(timeout.shown) is not a positive number of milliseconds: write one such as 30000")
      }
      requestTimeout = .milliseconds(milliseconds)
    }
    if let security = try reader.take("security.protocol") {
      let name = security.text.uppercased()
      guard ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"].contains(name) else {
        throw security.refused("\(security.shown) is unknown: write PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL")
      }
      if name.hasPrefix("SASL") { login = try SaslLogin(&reader, security: security) }
      if name.hasSuffix("SSL") {
        rereadTLS = { [reader] in
          var reader = reader
          return try? TLSSettings(&reader, security: security)
        }
        tls = try TLSSettings(&reader, security: security)
      }
    }
    ignoredKeys = reader.unreadKeys
  }

  /// The bootstrap servers.
  package var address: String { bootstrap.map(\.description).joined(separator: ",") }

  /// Whom the broker's ACLs take this client for.
  var principal: String {
    "User:" + (login?.user ?? (tls?.hasIdentity == true ? "SUBJECT-OF-THE-CERTIFICATE" : "ANONYMOUS"))
  }

  private static func addresses(_ servers: PropertyReader.Value) throws(KafkaClientError) -> [HostPort] {
    let remedy = "write host:port,host:port, such as kafka-1:9092,[::1]:9092"
    var addresses: [HostPort] = []
    for (index, item) in servers.text.split(whereSeparator: { $0 == "," || $0.isWhitespace }).enumerated() {
      // Kafka's clients skip the name of a listener, as in SASL_SSL://host:port.
      let text = item.firstRange(of: "://").map { item[$0.upperBound...] } ?? item
      guard !text.contains(where: "@=/\"'".contains), let address = HostPort(String(text)), address.port > 0 else {
        throw servers.refused("entry \(index + 1) is not a host and a port: \(remedy)")
      }
      addresses.append(address)
    }
    guard !addresses.isEmpty else { throw servers.refused("it names no broker: \(remedy)") }
    return addresses
  }
}
