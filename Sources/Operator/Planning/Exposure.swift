import KubernetesClient

/// Whether an open log, which is one whose servers have no TLS, can be reached from outside Kubernetes. The values are the
/// reasons of the condition `Open`.
enum Exposure: String {
  case insideOnly = "InsideOnly"
  case consented = "Exposed"
  /// The log had outside addresses before consent was needed. It keeps those, and gets no others.
  case undecided = "ExposedWithoutConsent"

  var condition: Condition {
    let reach =
      switch self {
      case .insideOnly: "It has no address outside Kubernetes, because spec.exposeWithoutTLS is not true"
      case .consented: "spec.exposeWithoutTLS allows it addresses outside Kubernetes"
      case .undecided:
        "It still has addresses outside Kubernetes: set spec.exposeWithoutTLS to false to remove them, "
          + "or to true to keep them"
      }
    return Condition(
      .open, true, rawValue,
      "the log is open: it has no TLS, so whoever reaches it may read, write and administer. \(reach)")
  }
}

extension ObjectBuilder {
  /// Takes the outside addresses that an open log may not have out of the spec. No pod depends on them.
  ///
  /// - Returns: nil if the servers have TLS. Their mode counts, because the spec's may not be in force yet.
  mutating func limitExposure(_ observation: Observation) -> Exposure? {
    guard inputs.tlsMode == .disabled else { return nil }
    if spec.exposesWithoutTLS == true { return .consented }
    // Addresses from a time with TLS or with consent are not kept.
    let status = observation.status
    let mayKeep =
      spec.exposesWithoutTLS == nil && status.tlsMode ?? .disabled == .disabled
      && status.condition(.open).map { $0.reason == Exposure.undecided.rawValue } ?? true
    let hasServices = keepServices(mayKeep ? observation.all(.service) : [])
    // A log without a status is new, and has advertised nothing.
    if mayKeep, hasServices || status.tlsMode != nil && spec.namesOutsideHosts {
      if let kind = spec.externalKafka.route?.kind, !RouteKind.recorded(in: observation.resource).contains(kind) {
        spec.externalKafka.route = nil
      }
      return .undecided
    }
    spec.externalKafka = ProgLogSpec.ExternalKafka(networkPolicyPeers: spec.externalKafka.networkPolicyPeers)
    for pod in spec.access.overrides.keys { spec.access.overrides[pod]?.advertisedHost = nil }
    return .insideOnly
  }

  /// Leaves an outside address only to those of these Services that have one, and for which the spec still asks for one.
  ///
  /// - Returns: whether there is such a Service.
  private mutating func keepServices(_ services: [KubernetesObject]) -> Bool {
    var types: [String: ProgLogSpec.AccessType] = [:]
    for service in services where !service.isBeingDeleted { types[service.name] = service.outsideType }
    if spec.service.type != .clusterIP { spec.service.type = types[Names.clientService(name)] ?? .clusterIP }
    let ordinals = types.keys.compactMap { Names.ordinal($0, of: name) }
    inputs.exposedOrdinals = Set(ordinals)
    if spec.access.common.type != .clusterIP {
      spec.access.common.type = ordinals.min().flatMap { types[Names.podService(name, $0)] } ?? .clusterIP
    }
    for (index, listener) in spec.kafka.listeners.enumerated() where listener.kind != .internal {
      let type = types[Names.listenerService(name, listener.name)]
      spec.kafka.listeners[index].kind = type.map { $0 == .nodePort ? .nodePort : .loadBalancer } ?? .internal
    }
    return spec.service.type != .clusterIP || spec.access.common.type != .clusterIP
      || spec.kafka.listeners.contains { $0.kind != .internal }
  }
}

extension Planner {
  /// Asks the owner to decide. Nothing waits for that.
  func consent(_ situation: Situation) -> [Step] {
    guard let exposure = situation.exposure, exposure == .undecided else { return [] }
    return [refuse(.exposedWithoutConsent, progLog(situation), because: exposure.condition.message)]
  }
}

extension Situation {
  /// A Service that must lose its outside address before servers start without TLS.
  var serviceToClose: String? {
    guard exposure == .insideOnly else { return nil }
    return observation.all(.service).first { $0.controllerUID == builder.identity.uid && $0.outsideType != nil }?.name
  }
}

extension ProgLogSpec {
  /// Whether clients are told of hosts for which somebody else provides the way in, such as a proxy.
  fileprivate var namesOutsideHosts: Bool {
    externalKafka.bootstrapHost != nil || externalKafka.brokerHost != nil
      || access.overrides.values.contains { $0.advertisedHost != nil }
  }
}

extension KubernetesObject {
  /// The type of this Service, unless it has addresses only inside Kubernetes.
  fileprivate var outsideType: ProgLogSpec.AccessType? {
    let type = spec["type"]?.string.flatMap(ProgLogSpec.AccessType.init)
    return type == .clusterIP ? nil : type
  }
}
