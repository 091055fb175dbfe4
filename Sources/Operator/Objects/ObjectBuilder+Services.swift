import KubernetesClient

/// The parts that Services have in common.
extension ObjectBuilder {
  /// The common spec of the Services that clients connect to.
  /// - Parameters:
  ///   - settings: of which only those are used that the type has: the API server refuses the others.
  ///   - kafkaNodePort: of the external port.
  ///   - override: what is different for one pod.
  func serviceSpec(
    _ settings: ProgLogSpec.ServiceSettings, selector: [String: JSONValue], kafka: [Port], kafkaNodePort: Int64?,
    override: ProgLogSpec.Access.Override? = nil, otherPorts: [JSONValue] = []
  ) -> JSONValue {
    let hasNodePorts = settings.type != .clusterIP
    let ports: [JSONValue] = [
      // gRPC runs over HTTP/2, with which a load balancer that terminates requests must not guess.
      servicePort("rpc", .rpc, application: application("grpc"), nodePort: hasNodePorts ? override?.rpcNodePort : nil),
      // Azure's load balancers would ask an `http` port for `GET /`, which is no question about health; whoever wants to know
      // that it is HTTP has the port's name.
      servicePort(
        "http", .http, application: application(settings.type == .loadBalancer ? nil : "http"),
        nodePort: hasNodePorts ? override?.httpNodePort : nil),
    ]
    var service: JSONValue = [
      "type": .string(settings.type.rawValue), "selector": .object(selector),
      "ports": .array(ports + kafkaServicePorts(kafka, nodePort: hasNodePorts ? kafkaNodePort : nil) + otherPorts),
    ]
    if hasNodePorts { service["externalTrafficPolicy"] = settings.externalTrafficPolicy.map { .string($0.rawValue) } }
    guard settings.type == .loadBalancer else { return service }
    if !settings.loadBalancerSourceRanges.isEmpty {
      service["loadBalancerSourceRanges"] = .array(settings.loadBalancerSourceRanges.map { .string($0) })
    }
    service["loadBalancerClass"] = settings.loadBalancerClass.map { .string($0) }
    service["allocateLoadBalancerNodePorts"] = settings.allocatesLoadBalancerNodePorts.map { .bool($0) }
    service["loadBalancerIP"] = override?.loadBalancerIP.map { .string($0) }
    return service
  }

  /// The `appProtocol` of a port whose protocol without TLS is `plaintext`.
  ///
  /// With TLS it is `tls` in every Service, whatever is inside: to Istio's sidecars `http` and `grpc` mean plaintext, and the name of
  /// the port would where `appProtocol` is missing. Not `https`, which Azure's load balancers would probe without a certificate.
  func application(_ plaintext: String?) -> String? { inputs.tlsMode == .disabled ? plaintext : "tls" }

  /// A port of a Service. The protocol is spelled out: it is part of the key by which server-side apply tells ports apart.
  /// - Parameters:
  ///   - application: `appProtocol`, for load balancers and proxies that look into the stream.
  ///   - nodePort: nil: Kubernetes chooses, where the Service has one.
  func servicePort(
    _ name: String, _ target: Port, protocol: String = "TCP", application: String? = nil, nodePort: Int64? = nil
  ) -> JSONValue {
    var port: JSONValue = [
      "name": .string(name), "port": .integer(target.number), "protocol": .string(`protocol`),
      // By number: the pods have two ports at 8401, of which only one can be called gossip.
      "targetPort": .integer(target.number),
    ]
    port["appProtocol"] = application.map { .string($0) }
    port["nodePort"] = nodePort.map { .integer($0) }
    return port
  }
}

extension ObjectBuilder {
  /// Where clients in the cluster start: any ready server tells them of the others.
  func clientService() -> DesiredObject {
    let isReachedFromOutside = spec.service.type != .clusterIP || spec.externalKafka.bootstrapHost != nil
    return object(
      .service, Names.clientService(name), .client, labels: spec.service.labels, annotations: spec.service.annotations,
      body: [
        "spec": serviceSpec(
          spec.service, selector: Names.selector(name), kafka: isReachedFromOutside ? Port.ofKafka : [.kafka],
          kafkaNodePort: spec.externalKafka.bootstrapNodePort, otherPorts: registryServicePorts)
      ])
  }
}

extension ObjectBuilder {
  /// Gives every pod a DNS name, ready or not: servers must find each other before they can become ready.
  func headlessService() -> DesiredObject {
    object(
      .service, Names.headlessService(name), .server,
      body: [
        "spec": [
          "clusterIP": "None",
          "publishNotReadyAddresses": true,
          "selector": .object(Names.selector(name)),
          "ports": .array(
            [
              servicePort("rpc", .rpc, application: application(nil)), servicePort("gossip-tcp", .gossip),
              servicePort("gossip-udp", .gossip, protocol: "UDP"),
              servicePort("http", .http, application: application("http")),
            ] + kafkaServicePorts([.kafka]) + listenerHeadlessPorts),
        ]
      ])
  }
}

extension ObjectBuilder {
  /// The Service of one pod, by which clients reach that server and no other.
  ///
  /// Not `publishNotReadyAddresses`: a server that is not ready can answer nobody, not even who leads, which every ready
  /// one knows. A client that is refused at once goes on to the next; one that is let in waits. Servers among themselves
  /// use the headless Service.
  func podService(_ ordinal: Int) -> DesiredObject {
    let pod = Names.pod(name, ordinal)
    var selector = Names.selector(name)
    selector[Names.podNameLabel] = .string(pod)
    var common = spec.access.common
    common.type = accessType(ordinal)
    let override = spec.access.overrides[pod]
    return object(
      .service, Names.podService(name, ordinal), .access, labels: common.labels,
      annotations: common.annotations.merging(override?.annotations ?? [:]) { $1 },
      body: [
        "spec": serviceSpec(
          common, selector: selector, kafka: [.kafkaExternal], kafkaNodePort: spec.kafkaNodePort(ordinal, log: name),
          override: override)
      ])
  }

  func accessType(_ ordinal: Int) -> ProgLogSpec.AccessType {
    inputs.exposedOrdinals?.contains(ordinal) == false ? .clusterIP : spec.access.common.type
  }
}

extension ObjectBuilder {
  /// `addresses.yaml`: what logd tells clients about where the servers are. Those who came by a name inside the cluster
  /// are told names inside, all others the addresses outside, where there are any.
  func addressesText() -> String {
    let hosts = internalNames.map { "  - \($0.quotedForYAML)\n" }.joined()
    // No pod has a dot in its name, so no client is told these. A key of their own would make 0.6.0 refuse the file.
    let others = otherPlaintextNames.enumerated().map { ("other.\($0)", "\($1):\(Port.rpc.number)") }
    return header + "internal:\n\(hosts)" + Self.membersText(outsideAddresses.map { ($0.pod, $0.address.rpc) } + others)
  }

  static func membersText(_ addresses: [(pod: String, address: String)]) -> String {
    let members = addresses.map { "  \($0.pod): \($0.address.quotedForYAML)\n" }
    // `members:` alone would be null.
    return members.isEmpty ? "members: {}\n" : "members:\n\(members.joined())"
  }

  /// In the order of the pods. Only valid hosts: logd refuses a whole file for one that is not.
  var outsideAddresses: [(pod: String, address: ClientAddress)] {
    inputs.ordinals.map { Names.pod(name, $0) }.compactMap { pod in
      inputs.addresses[pod].flatMap { Syntax.isAdvertisable($0.host) ? (pod, $0) : nil }
    }
  }
}
