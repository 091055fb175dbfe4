/// The variables that configure Kafka's container images. People bring them along in their Compose files, and logd reads none.
enum BrokerVariables {
  /// Bitnami's images have the second.
  private static let prefixes = ["KAFKA_", "KAFKA_CFG_"]
  private static let counterparts = [
    "LISTENERS": "use --kafka-listener name=NAME,port=PORT for each",
    "ADVERTISED_LISTENERS": "use --kafka-listener name=NAME,port=PORT,advertise=HOST:PORT for each",
    "ADVERTISED_HOST_NAME": "use --kafka-advertise HOST:PORT",
    "ADVERTISED_PORT": "use --kafka-advertise HOST:PORT",
    "LISTENER_SECURITY_PROTOCOL_MAP": "use tls= and login= in each --kafka-listener",
    "SASL_ENABLED_MECHANISMS": "use login=password or login=token in --kafka-listener",
    "SSL_CLIENT_AUTH": "use login=certificate in --kafka-listener",
    "INTER_BROKER_LISTENER_NAME": "remove it: members reach each other at --advertise-rpc-addr",
    "CONTROLLER_LISTENER_NAMES": "remove it: members reach each other at --advertise-rpc-addr",
    "AUTO_CREATE_TOPICS_ENABLE": "use --kafka-auto-create PARTITIONS",
    "NUM_PARTITIONS": "use --kafka-auto-create PARTITIONS",
  ]

  /// Returns those that are set, in the order of their names.
  static func ignored(in environment: [String: String]) -> [(variable: String, remedy: String)] {
    prefixes.flatMap { prefix in counterparts.map { (variable: prefix + $0.key, remedy: $0.value) } }
      .filter { environment[$0.variable] != nil }.sorted { $0.variable < $1.variable }
  }
}
