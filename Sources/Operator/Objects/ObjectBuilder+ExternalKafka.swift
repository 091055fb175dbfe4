import Basics
import KubernetesClient

/// The addresses at which Kafka's clients outside the cluster reach the servers.
extension ObjectBuilder {
  /// Where Gateways and Ingress controllers usually accept TLS.
  private static let routePort: Int64 = 443

  private var external: ProgLogSpec.ExternalKafka { spec.externalKafka }

  /// nil while it is not known, and for a host that is not valid: logd refuses a whole file for one of those.
  func externalBroker(_ ordinal: Int) -> HostPort? {
    guard !external.hasOneAddress else { return externalBootstrap }
    let observed = inputs.addresses[Names.pod(name, ordinal)]
    let ofService =
      spec.access.common.type == .nodePort
      ? spec.kafkaNodePort(ordinal, log: name) ?? observed?.kafkaPort : Port.kafkaExternal.number
    let configured = external.brokerPort ?? external.firstBrokerPort.map { $0 + Int64(ordinal) }
    guard let host = spec.kafkaHost(ordinal, log: name) ?? observed?.host, Syntax.isAdvertisable(host),
      let port = configured ?? (external.route == nil ? ofService : Self.routePort)
    else { return nil }
    return HostPort(host: host, port: Int(port))
  }

  /// In the order of the pods.
  var externalBrokers: [(pod: String, address: HostPort)] {
    inputs.ordinals.compactMap { ordinal in externalBroker(ordinal).map { (Names.pod(name, ordinal), $0) } }
  }

  /// One address in front of all servers; nil: there is none, and clients start with the brokers' addresses.
  var externalBootstrap: HostPort? {
    guard let host = external.bootstrapHost else {
      guard spec.isBootstrappedAtLoadBalancer(with: inputs.tlsMode),
        let host = inputs.serviceHosts.first(where: Syntax.isAdvertisable)
      else { return nil }
      return HostPort(host: host, port: Int(Port.kafkaExternal.number))
    }
    let ofService =
      spec.service.type == .nodePort
      ? external.bootstrapNodePort ?? inputs.serviceKafkaNodePort : Port.kafkaExternal.number
    let port = external.bootstrapPort ?? (external.route == nil ? ofService : Self.routePort)
    return port.map { HostPort(host: host, port: Int($0)) }
  }

  /// `kafka-addresses.yaml`.
  var kafkaAddressesText: String { header + Self.membersText(externalBrokers.map { ($0.pod, "\($0.address)") }) }
}

/// The certificate of the external port.
extension ObjectBuilder {
  private static let externalCertificateVolume = "proglog-kafka-certificate"
  private static let externalCertificateDirectory = "/etc/proglog-kafka-certificate"

  /// The Secret that holds it; nil: the port has the servers' own certificates, or none.
  var externalCertificateSecret: String? { inputs.tlsMode == .disabled ? nil : external.certificateSecret }

  /// Optional, so that servers start without it.
  var externalCertificateVolumes: [JSONValue] {
    guard let secret = externalCertificateSecret else { return [] }
    let source: JSONValue = ["secretName": .string(secret), "defaultMode": .integer(Self.secretMode), "optional": true]
    return [["name": .string(Self.externalCertificateVolume), "secret": source]]
  }

  var externalCertificateMounts: [JSONValue] {
    guard externalCertificateSecret != nil else { return [] }
    return [
      [
        "name": .string(Self.externalCertificateVolume), "mountPath": .string(Self.externalCertificateDirectory),
        "readOnly": true,
      ]
    ]
  }

  var externalCertificateVariables: [JSONValue] {
    guard externalCertificateSecret != nil else { return [] }
    return [("CERT", Names.certificateKey), ("KEY", Names.privateKeyKey)].map { part, file in
      Self.variable("PROGLOG_KAFKA_EXTERNAL_TLS_\(part)_FILE", "\(Self.externalCertificateDirectory)/\(file)")
    }
  }
}
