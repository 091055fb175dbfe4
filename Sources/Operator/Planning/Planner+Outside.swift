import Basics
import KubernetesClient
import ProgLogClient

extension Planner {
  /// Obstacles for clients outside the cluster, beyond Services without an address.
  func outside(_ situation: Situation) -> [Step] {
    let addresses = situation.spec.externalKafka.hasOneAddress ? [] : brokerAddresses(situation)
    return addresses + nodePorts(situation) + routes(situation) + externalCertificate(situation) + listeners(situation)
  }

  /// The objects that these steps depend on, and that no cache holds.
  func outsideReferences(_ situation: Situation) -> [ObjectReference] { situation.ownCertificates.map(\.secret) }

  /// Refuses an address that is meant for a node port, and has another than its Service. A proxy in front of the nodes
  /// has a host of its own, and a port outside their range.
  func wrongNodePort(_ address: HostPort, _ nodePort: Int64?, in field: String, _ situation: Situation) -> Step? {
    let isOfNode = situation.observation.pods.contains { $0.status["hostIP"]?.string == address.host }
    guard let nodePort, address.port != nodePort,
      isOfNode || ProgLogSpec.ExternalKafka.nodePorts.contains(Int64(address.port))
    else { return nil }
    return refuse(
      .addressInvalid, progLog(situation),
      because: "clients are told \(address), but the Service's node port is \(nodePort): make \(field) and the node "
        + "port agree")
  }

  private func nodePorts(_ situation: Situation) -> [Step] {
    let builder = situation.builder
    let field = "the port in spec.kafka.external"
    guard situation.spec.externalKafka.route == nil else { return [] }
    var addresses: [(HostPort?, Int64?)] = []
    if situation.spec.service.type == .nodePort {
      addresses.append((builder.externalBootstrap, builder.inputs.serviceKafkaNodePort))
    }
    if situation.spec.access.common.type == .nodePort, !situation.spec.externalKafka.hasOneAddress {
      addresses += builder.externalBrokers.map { ($0.address, builder.inputs.addresses[$0.pod]?.kafkaPort) }
    }
    let wrong = addresses.compactMap { address, port in
      address.flatMap { wrongNodePort($0, port, in: field, situation) }
    }
    return Array(wrong.prefix(1))
  }

  /// Any server may become the leader, and clients must then reach that one.
  private func brokerAddresses(_ situation: Situation) -> [Step] {
    let (spec, builder) = (situation.spec, situation.builder)
    let (named, unnamed) = (
      situation.wanted.filter { spec.kafkaHost($0, log: situation.name) != nil },
      situation.wanted.filter { spec.kafkaHost($0, log: situation.name) == nil }
    )
    func pods(_ ordinals: [Int]) -> String { ordinals.map(situation.podName).joined(separator: ", ") }
    let external = spec.externalKafka
    let isExposed =
      !named.isEmpty || external.bootstrapHost != nil || external.brokerPort != nil || external.firstBrokerPort != nil
    if spec.access.common.type == .clusterIP, isExposed, !unnamed.isEmpty {
      return [
        refuse(
          .addressInvalid, progLog(situation),
          because: "clients outside the cluster are told no address of \(pods(unnamed)), because spec.access.type is "
            + "ClusterIP; set spec.kafka.external.brokerHost, or an advertisedHost for each pod")
      ]
    }
    for address in named.compactMap(builder.externalBroker) {
      let sharing = named.filter { builder.externalBroker($0) == address }
      guard sharing.count > 1 else { continue }
      return [
        refuse(
          .addressInvalid, progLog(situation),
          because: "\(pods(sharing)) are all advertised to Kafka's clients as \(address); give each its own host, "
            + "as with {pod} in spec.kafka.external.brokerHost, or its own port with firstBrokerPort")
      ]
    }
    return []
  }
}
