import KubernetesClient

extension ProgLogSpec {
  /// `spec.kafka.external`: how Kafka's clients outside the cluster reach the servers.
  struct ExternalKafka: Sendable, Hashable {
    /// Clients use only the bootstrap address, and servers pass their connections on to the leader.
    var hasOneAddress = false
    var bootstrapHost: String?
    var bootstrapPort: Int64?
    /// The node port of the Service in front of all servers; nil: Kubernetes chooses.
    var bootstrapNodePort: Int64?
    /// A template, in which `{pod}` and `{ordinal}` are replaced.
    var brokerHost: String?
    /// Advertised for every broker.
    var brokerPort: Int64?
    /// These two are those of the first pod; each further pod has the next port.
    var firstBrokerPort: Int64?
    var firstBrokerNodePort: Int64?
    /// The Secret whose certificate the external port presents instead of the servers' own.
    var certificateSecret: String?
    var route: Route?
    var routeAnnotations: [String: String] = [:]
    /// NetworkPolicyPeers that reach the external port; nil: those of `spec.networkPolicy.clients`.
    var networkPolicyPeers: JSONValue?

    /// TLS passthrough, which finds the server by the host name in the handshake.
    enum Route: Sendable, Hashable {
      case gateway(name: String, namespace: String?, sectionName: String?)
      case ingress(className: String)
    }
  }
}

extension ProgLogSpec.ExternalKafka {
  /// The range from which Kubernetes' API server allocates node ports by default.
  static let nodePorts: ClosedRange<Int64> = 30_000...32_767
  fileprivate static let ports: ClosedRange<Int64> = 1...65_535

  /// - Parameter log: the name of the ProgLog.
  init(_ reader: SpecReader, log: String) throws(InvalidSpec) {
    func first(of ports: ClosedRange<Int64>) -> ClosedRange<Int64> {
      ports.lowerBound...(ports.upperBound - Int64(ProgLogSpec.mostReplicas - 1))
    }
    bootstrapHost = try reader.string(
      "bootstrapHost", longest: 253, allowed: "a host name or an IP address that clients can reach",
      where: Syntax.isAdvertisable)
    bootstrapPort = try reader.integer("bootstrapPort", in: Self.ports)
    bootstrapNodePort = try reader.integer("bootstrapNodePort", in: Self.nodePorts)
    brokerHost = try reader.string(
      "brokerHost", longest: 253,
      allowed: "an IP address, or a host name that may contain {pod} and {ordinal}, such as {pod}.kafka.example.com"
    ) { Syntax.isAdvertisable(Self.expand($0, log: log, ordinal: 0)) }
    brokerPort = try reader.integer("brokerPort", in: Self.ports)
    firstBrokerPort = try reader.integer("firstBrokerPort", in: first(of: Self.ports))
    firstBrokerNodePort = try reader.integer("firstBrokerNodePort", in: first(of: Self.nodePorts))
    certificateSecret = try reader.string("certificateSecret", allowed: "a Secret's name", where: Syntax.isObjectName)
    route = try Self.route(reader)
    routeAnnotations = try reader.annotations("routeAnnotations")
    networkPolicyPeers = try reader.passedOn("networkPolicyPeers", most: 64)
    hasOneAddress = try reader.bool("oneAddress") ?? false
    for name in ["brokerHost", "brokerPort", "firstBrokerPort", "firstBrokerNodePort"]
    where hasOneAddress && reader.member(name) != nil {
      throw reader.invalid(name, "has no effect with oneAddress: remove one of them")
    }
    if brokerPort != nil, firstBrokerPort != nil {
      throw reader.invalid("firstBrokerPort", "cannot be combined with brokerPort: remove one of them")
    }
    if bootstrapPort != nil, bootstrapHost == nil {
      throw reader.invalid("bootstrapHost", "is missing, but required with bootstrapPort")
    }
  }

  static func expand(_ template: String, log: String, ordinal: Int) -> String {
    template.replacing("{pod}", with: Names.pod(log, ordinal)).replacing("{ordinal}", with: "\(ordinal)")
  }

  private static func route(_ reader: SpecReader) throws(InvalidSpec) -> Route? {
    let className = try reader.string("ingressClassName", allowed: "an IngressClass's name", where: Syntax.isObjectName)
    let gateway = try reader.object("gateway")
    guard !gateway.isEmpty else { return className.map { .ingress(className: $0) } }
    guard className == nil else {
      throw reader.invalid("ingressClassName", "cannot be combined with gateway: remove one of them")
    }
    return .gateway(
      name: try gateway.required(
        "name", gateway.string("name", allowed: "a Gateway's name", where: Syntax.isObjectName)),
      namespace: try gateway.string("namespace", allowed: "a namespace", where: Syntax.isLabel),
      sectionName: try gateway.string("sectionName", allowed: "a listener's name", where: Syntax.isObjectName))
  }
}

extension ProgLogSpec {
  /// The host of a broker that the spec sets; nil: that of its Service.
  func kafkaHost(_ ordinal: Int, log: String) -> String? {
    access.overrides[Names.pod(log, ordinal)]?.advertisedHost
      ?? externalKafka.brokerHost.map { ExternalKafka.expand($0, log: log, ordinal: ordinal) }
  }

  /// Whether the address of the client Service stands in for `bootstrapHost`. Certificates from elsewhere need not have it.
  func isBootstrappedAtLoadBalancer(with mode: TLS.Mode) -> Bool {
    service.type == .loadBalancer && mode != .secrets && externalKafka.certificateSecret == nil
  }

  /// nil: Kubernetes chooses.
  func kafkaNodePort(_ ordinal: Int, log: String) -> Int64? {
    access.overrides[Names.pod(log, ordinal)]?.kafkaNodePort
      ?? externalKafka.firstBrokerNodePort.map { $0 + Int64(ordinal) }
  }

  /// Refuses settings that would have no effect, or contradict others.
  /// - Parameter reader: of `spec`.
  func checkExternalKafka(_ reader: SpecReader, log: String) throws(InvalidSpec) {
    let external = try reader.object("kafka").object("external")
    if tls.mode == .disabled {
      for name in ["certificateSecret", "gateway", "ingressClassName"] where external.member(name) != nil {
        throw external.invalid(name, "needs TLS, but spec.tls.mode is Disabled: remove it, or use Managed or Secrets")
      }
    }
    if externalKafka.networkPolicyPeers != nil, !networkPolicy.isEnabled {
      throw external.invalid("networkPolicyPeers", "has no effect while spec.networkPolicy.enabled is false")
    }
    if externalKafka.hasOneAddress, externalKafka.bootstrapHost == nil, !isBootstrappedAtLoadBalancer(with: tls.mode) {
      throw external.invalid(
        "bootstrapHost",
        "is missing, but required with oneAddress, unless spec.service.type is LoadBalancer and clients see the operator's certificates"
      )
    }
    try checkKafkaNodePorts(reader, log: log)
    if let first = externalKafka.firstBrokerPort, !ExternalKafka.ports.contains(first + Int64(servers - 1)) {
      throw reader.invalid("kafka.external.firstBrokerPort", "leaves too few ports for \(servers) servers")
    }
    guard externalKafka.route != nil else { return }
    let brokers = externalKafka.hasOneAddress ? [] : (0..<servers).map { ("brokerHost", kafkaHost($0, log: log)) }
    let hosts = [("bootstrapHost", externalKafka.bootstrapHost)] + brokers
    var seen: Set<String> = []
    for (name, host) in hosts {
      guard let host else { throw external.invalid(name, "is missing, but required with gateway or ingressClassName") }
      guard !Syntax.isIPAddress(host), seen.insert(host.lowercased()).inserted else {
        throw external.invalid(
          name,
          "gives \(host), but a route needs a separate host name for bootstrap and for each broker, such as "
            + "kafka.example.com and {pod}.kafka.example.com")
      }
    }
  }

  private func checkKafkaNodePorts(_ reader: SpecReader, log: String) throws(InvalidSpec) {
    var used = Set(access.overrides.values.flatMap { [$0.rpcNodePort, $0.httpNodePort] }.compactMap(\.self))
    func check(_ port: Int64?, _ field: String, _ type: AccessType, _ typeField: String) throws(InvalidSpec) {
      guard let port else { return }
      guard type != .clusterIP else {
        throw reader.invalid(field, "needs \(typeField) NodePort or LoadBalancer, but that is ClusterIP")
      }
      guard ExternalKafka.nodePorts.contains(port) else {
        throw reader.invalid(field, "gives port \(port), which is no node port")
      }
      guard used.insert(port).inserted else { throw reader.invalid(field, "gives port \(port), which is already used") }
    }
    try check(externalKafka.bootstrapNodePort, "kafka.external.bootstrapNodePort", service.type, "spec.service.type")
    for ordinal in 0..<max(Self.mostReplicas, servers) {
      let pod = Names.pod(log, ordinal)
      let isOverridden = access.overrides[pod]?.kafkaNodePort != nil
      guard isOverridden || ordinal < servers else { continue }
      let field = isOverridden ? "access.overrides[\(pod)].kafkaNodePort" : "kafka.external.firstBrokerNodePort"
      try check(kafkaNodePort(ordinal, log: log), field, access.common.type, "spec.access.type")
    }
  }
}
