import Testing

@testable import Logd

@Suite struct KafkaSettingsTests {
  /// - Parameter variables: NAME=VALUE, separated by blanks.
  private func configuration(_ variables: String) throws -> NodeConfiguration {
    var environment = ["LOGD_ALLOW_PLAINTEXT_ON_NETWORK": "true"]
    for parts in variables.split(separator: " ").map({ $0.split(separator: "=") }) {
      environment[String(parts[0])] = parts.dropFirst().joined()
    }
    return try NodeConfiguration(RawSettings(environment: environment), hostName: "host")
  }

  @Test(arguments: [
    ("", 9092), ("LOGD_BIND_ADDR=0.0.0.0:8401", nil), ("LOGD_BIND_ADDR=0.0.0.0:8401 LOGD_KAFKA_PORT=9092", 9092),
    ("LOGD_OPS_PORT=9092", nil), ("PROGLOG_KAFKA_PORT=1", 1), ("PROGLOG_KAFKA_PORT=1 LOGD_KAFKA_PORT=2", 2),
    ("PROGLOG_KAFKA_PORT=tcp://10.0.0.1:9", 9092), ("PROGLOG_KAFKA_RACK= PROGLOG_OPS_PORT=9092", 9092),
  ])
  func `The port is open on loopback, and elsewhere when it is asked for`(variables: String, port: Int?) throws {
    #expect(try configuration(variables).kafkaPort == port)
  }

  @Test(arguments: [
    ("PROGLOG_KAFKA_PORT=x", "PROGLOG_KAFKA_PORT: \"x\" is not a valid port"),
    ("LOGD_KAFKA_PORT=8400", "both ask for port 8400"),
    ("LOGD_KAFKA_EXTERNAL_PORT=9094", "--kafka-addresses-file is missing"),
    ("LOGD_KAFKA_EXTERNAL_TLS_CERT_FILE=a", "--kafka-external-tls-key-file is missing"),
    ("LOGD_KAFKA_EXTERNAL_TLS_CERT_FILE=a LOGD_KAFKA_EXTERNAL_TLS_KEY_FILE=b", "no external Kafka port with TLS"),
    ("LOGD_KAFKA_ADVERTISE=a:0", "port 0"), ("LOGD_KAFKA_AUTO_CREATE=10001", "use 1 to 10000"),
    ("LOGD_BIND_ADDR=0.0.0.0:8401 LOGD_KAFKA_RACK=a", "set --kafka-port too"),
    ("LOGD_ARCHIVE_URL=backups", "write s3://BUCKET"), ("LOGD_ARCHIVE_INTERVAL=10ms", "use 1s or more"),
  ])
  func `What is wrong is named`(variables: String, message: String) {
    let error = #expect(throws: ConfigurationError.self) { try configuration(variables) }
    #expect(error?.description.contains(message) == true)
  }
}
