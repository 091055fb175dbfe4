import Basics
import KubernetesClient

extension ProgLogSpec {
  /// An entry of `spec.kafka.listeners`: a further port for Kafka's clients. The names are Strimzi's where it has the same.
  struct Listener: Sendable, Hashable {
    enum Kind: String, CaseIterable {
      case `internal`
      case nodePort = "nodeport"
      case loadBalancer = "loadbalancer"
    }

    enum Authentication: String, CaseIterable {
      case certificate = "tls"
      case password = "scram-sha-512"
      case token = "oauth"
    }

    /// A Secret, and its keys.
    struct Certificate: Sendable, Hashable {
      var secret: String
      var chain: String
      var key: String
    }

    var name: String
    var port: Int64
    var usesTLS: Bool
    var kind = Kind.internal
    /// nil: its clients are ANONYMOUS.
    var authentication: Authentication?
    /// Clients reach all servers here; nil: each at its name inside the cluster.
    var oneAddress: HostPort?
    /// nil: Kubernetes chooses.
    var nodePort: Int64?
    var annotations: [String: String] = [:]
    var loadBalancerSourceRanges: [String] = []
    /// nil: the default class of Kubernetes.
    var loadBalancerClass: String?
    /// nil: `Cluster`, or whatever was set on the Service itself.
    var externalTrafficPolicy: TrafficPolicy?
    /// It is presented instead of the servers' own.
    var certificate: Certificate?
    /// NetworkPolicyPeers that reach the port; nil: those of `spec.networkPolicy.clients`.
    var networkPolicyPeers: JSONValue?
  }
}

extension ProgLogSpec.Listener {
  /// logd takes ten.
  static let mostListeners = 8
  /// Strimzi has the same limit.
  private static let longestName = 11
  /// The ports 9092 and 9094 have these.
  private static let reservedNames = ["default", "external"]
  /// The servers do not run as root.
  private static let ports: ClosedRange<Int64> = 1024...65_535

  /// - Parameter log: the name of the ProgLog.
  init(_ reader: SpecReader, log: String) throws(InvalidSpec) {
    let name = try reader.string(
      "name", longest: Self.longestName,
      allowed: "up to \(Self.longestName) lower-case letters and digits, other than default and external"
    ) { Syntax.isLabel($0) && !$0.contains("-") && !Self.reservedNames.contains($0) }
    self.name = try reader.required("name", name)
    port = try reader.required("port", reader.integer("port", in: Self.ports))
    usesTLS = try reader.required("tls", reader.bool("tls"))
    kind = try reader.choice("type") ?? kind
    authentication = try reader.object("authentication").choice("type")
    let address = try reader.string("oneAddress", longest: 261, allowed: "HOST:PORT, such as kafka.example.com:9095") {
      HostPort($0).map { $0.port != 0 && Syntax.isAdvertisable($0.host) } ?? false
    }
    oneAddress = address.flatMap { HostPort($0) }
    networkPolicyPeers = try reader.passedOn("networkPolicyPeers", most: 64)
    try readConfiguration(reader.object("configuration"))
    guard Syntax.isLabel(Names.listenerService(log, self.name)) else {
      throw reader.invalid(
        "name", "makes the name of Service \(Names.listenerService(log, self.name)) too long: shorten it")
    }
    if authentication == .certificate, !usesTLS {
      throw reader.invalid("authentication.type", "is tls, which needs tls: true")
    }
    if certificate != nil, !usesTLS { throw reader.invalid("configuration.brokerCertChainAndKey", "needs tls: true") }
    if kind != .internal, oneAddress == nil {
      throw reader.invalid("oneAddress", "is missing, but required with the type \(kind.rawValue)")
    }
    // A port that Kubernetes chose would not be the one that clients are told.
    if kind == .nodePort, let port = oneAddress.map({ Int64($0.port) }),
      ProgLogSpec.ExternalKafka.nodePorts.contains(port)
    {
      nodePort = nodePort ?? port
    }
  }

  private mutating func readConfiguration(_ reader: SpecReader) throws(InvalidSpec) {
    let bootstrap = try reader.object("bootstrap")
    nodePort = try bootstrap.integer("nodePort", in: ProgLogSpec.ExternalKafka.nodePorts)
    annotations = try bootstrap.annotations("annotations")
    loadBalancerSourceRanges = try reader.texts(
      "loadBalancerSourceRanges", most: 64, longest: 49, allowed: "a range of addresses such as 203.0.113.0/24",
      where: Syntax.isCIDR)
    loadBalancerClass = try reader.loadBalancerClass("class")
    externalTrafficPolicy = try reader.choice("externalTrafficPolicy")
    if loadBalancerClass != nil, kind != .loadBalancer { throw reader.invalid("class", "needs the type loadbalancer") }
    if externalTrafficPolicy != nil, kind == .internal {
      throw reader.invalid("externalTrafficPolicy", "needs the type nodeport or loadbalancer")
    }
    if nodePort != nil, kind == .internal {
      throw bootstrap.invalid("nodePort", "needs the type nodeport or loadbalancer")
    }
    if !loadBalancerSourceRanges.isEmpty, kind != .loadBalancer {
      throw reader.invalid("loadBalancerSourceRanges", "needs the type loadbalancer")
    }
    let files = try reader.object("brokerCertChainAndKey")
    guard !files.isEmpty else { return }
    func key(_ name: String) throws(InvalidSpec) -> String? {
      try files.string(name, longest: 63, allowed: "a key of the Secret, such as tls.crt", where: Syntax.isLabelValue)
    }
    certificate = Certificate(
      secret: try files.required(
        "secretName", files.string("secretName", allowed: "a Secret's name", where: Syntax.isObjectName)),
      chain: try key("certificate") ?? Names.certificateKey, key: try key("key") ?? Names.privateKeyKey)
  }
}

extension ProgLogSpec {
  /// Refuses listeners with which logd would not start, or that contradict the rest of the spec.
  ///
  /// - Parameter mode: the servers' mode of TLS, which may lag behind the spec.
  func checkListeners(with mode: TLS.Mode) throws(InvalidSpec) {
    for (index, listener) in kafka.listeners.enumerated() {
      guard let (field, message) = clash(of: listener, after: kafka.listeners[..<index]) ?? lack(of: listener, mode)
      else { continue }
      throw InvalidSpec(field: "spec.kafka.listeners[\(index)].\(field)", message: message)
    }
    if !kafka.listeners.isEmpty, additions.environment.contains(where: { $0["name"]?.string == Names.listenerVariable })
    {
      throw InvalidSpec(
        field: "spec.kafka.listeners", message: "sets \(Names.listenerVariable): remove it from spec.env")
    }
  }

  private func clash(of listener: Listener, after earlier: ArraySlice<Listener>) -> (field: String, message: String)? {
    if earlier.contains(where: { $0.name == listener.name }) {
      return ("name", "is \(listener.name), which is already listed")
    }
    let ofContainers = (additions.sidecars + additions.initContainers).flatMap { $0["ports"]?.array ?? [] }
    let used =
      Port.allCases.map(\.number) + earlier.map(\.port) + ofContainers.compactMap { $0["containerPort"]?.integer }
    if used.contains(listener.port) {
      return (
        "port",
        "is \(listener.port), which the servers, another listener or a sidecar use: choose another, such as 9095"
      )
    }
    guard let port = listener.nodePort, earlier.contains(where: { $0.nodePort == port }) else { return nil }
    return ("configuration.bootstrap.nodePort", "is \(port), which is already used")
  }

  private func lack(of listener: Listener, _ mode: TLS.Mode) -> (field: String, message: String)? {
    if listener.usesTLS, mode == .disabled {
      return ("tls", "is true, but the servers have no TLS: change spec.tls.mode first, in a hibernation")
    }
    if listener.authentication == .token, settings["token-issuer"] == nil {
      return (
        "authentication.type", "is oauth, which needs token-issuer, token-audience and token-jwks in spec.settings"
      )
    }
    guard listener.networkPolicyPeers != nil, !networkPolicy.isEnabled else { return nil }
    return ("networkPolicyPeers", "has no effect while spec.networkPolicy.enabled is false")
  }
}

extension Names {
  static let listenerVariable = "PROGLOG_KAFKA_LISTENER"

  static func listenerService(_ instance: String, _ listener: String) -> String { "\(instance)-kafka-\(listener)" }

  /// In users' Secrets, the keys for listeners begin with this.
  static let listenerKeyPrefix = "listener."
}
