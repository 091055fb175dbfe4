import Basics
import KubernetesClient

/// The additions to a log's objects for Kafka clients.
extension ObjectBuilder {
  /// - Parameter nodePort: of the external port.
  func kafkaServicePorts(_ ports: [Port], nodePort: Int64? = nil) -> [JSONValue] {
    ports.map {
      servicePort($0.rawValue, $0, application: application(nil), nodePort: $0 == .kafkaExternal ? nodePort : nil)
    }
  }

  var kafkaVariables: [JSONValue] {
    let values: [(String, String?)] = [
      ("PORT", "\(Port.kafka.number)"), ("EXTERNAL_PORT", "\(Port.kafkaExternal.number)"),
      ("ADDRESSES_FILE", "\(Names.configurationDirectory)/\(Names.kafkaAddressesFile)"),
      ("RACKS_FILE", "\(Names.configurationDirectory)/\(Names.racksFile)"),
      ("USERS_FILE", mountedUsersSecret.map { _ in "\(Names.kafkaUsersDirectory)/\(Names.kafkaUsersFile)" }),
      ("AUTO_CREATE", spec.kafka.autoCreatePartitions.map { "\($0)" }),
    ]
    return values.compactMap { name, value in value.map { Self.variable("PROGLOG_KAFKA_\(name)", $0) } }
      + [Self.variable("PROGLOG_KAFKA_RACK", from: "metadata.labels['\(Names.zoneLabel)']")]
      + externalCertificateVariables + listenerVariables
  }

  /// `racks.yaml`. Before version 1.35, Kubernetes does not copy a node's zone to its pods.
  var racksText: String {
    let lines = inputs.zones.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value.quotedForYAML)\n" }
    return header + (lines.isEmpty ? "{}\n" : lines.joined())
  }

  /// `bootstrap.servers` for clients inside the cluster, and for those outside if they can reach a server.
  var kafkaBootstrap: (inside: String, outside: String?) {
    let brokers = externalBrokers.map(\.address)
    let outside = externalBootstrap.map { [$0] } ?? brokers
    return (
      "\(Names.clientService(name)).\(identity.namespace).svc:\(Port.kafka.number)",
      brokers.isEmpty ? nil : outside.map(\.description).joined(separator: ",")
    )
  }

  var kafkaStatus: StatusObject<LogSchema.Kafka> {
    let (inside, outside) = kafkaBootstrap
    var status = StatusObject<LogSchema.Kafka>()
    status.bootstrapServers = inside
    status.externalBootstrapServers = outside
    status.listeners = listenerStatuses
    return status
  }
}
