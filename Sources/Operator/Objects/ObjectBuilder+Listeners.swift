import Basics
import KubernetesClient
import ProgLogClient

extension ProgLogSpec.Listener {
  /// The login as logd names it.
  private var login: String {
    switch authentication {
    case .certificate: "certificate"
    case .password: "password"
    case .token: "token"
    case nil: "none"
    }
  }

  private var essentials: String { "name=\(name),port=\(port),tls=\(usesTLS),login=\(login)" }

  /// The name of its port in a pod. It changes with the security, so that neither a Service nor the NetworkPolicy leads to a pod
  /// that still has a weaker listener there. Kubernetes allows 15 characters.
  var portName: String { "kafka-\(Fingerprint(essentials).text.prefix(8))" }

  fileprivate var volume: String { "proglog-listener-\(name)" }
  fileprivate var directory: String { "/etc/\(volume)" }

  /// As logd's `--kafka-listener` takes it.
  fileprivate var setting: String {
    let files = certificate.map { ",cert-file=\(directory)/\($0.chain),key-file=\(directory)/\($0.key)" }
    return essentials + (oneAddress.map { ",one-address=\($0)" } ?? "") + (files ?? "")
  }

  fileprivate var warning: String? {
    ListenerReports.warning(of: name, exposing: usesTLS || authentication == nil ? [] : [login])
  }

  /// Returns the `oneAddress` of each listener in a pod's spec, by the listener's name.
  static func addresses(in pod: JSONValue) -> [(name: String, address: HostPort)] {
    let server = pod["containers"]?.array?.first { $0["name"]?.string == Names.container }
    let variable = server?["env"]?.array?.first { $0["name"]?.string == Names.listenerVariable }
    return (variable?["value"]?.string ?? "").split(separator: ";").compactMap { setting in
      func value(_ key: String) -> String? {
        setting.split(separator: ",").first { $0.hasPrefix(key) }.map { String($0.dropFirst(key.count)) }
      }
      guard let name = value("name="), let address = value("one-address=").flatMap({ HostPort($0) }) else { return nil }
      return (name, address)
    }
  }

  func isIn(_ pod: KubernetesObject) -> Bool {
    let server = pod.spec["containers"]?.array?.first { $0["name"]?.string == Names.container }
    return server?["ports"]?.array?.contains { $0["name"]?.string == portName } ?? false
  }
}

/// The additions to a log's objects for `spec.kafka.listeners`. Without that field, all are empty.
extension ObjectBuilder {
  /// Another order in the spec restarts nothing.
  private var listeners: [ProgLogSpec.Listener] { spec.kafka.listeners.sorted { $0.name < $1.name } }

  /// Clients are let in and told of these. A listener is of no use while a server without it may lead.
  private var openListeners: [ProgLogSpec.Listener] { listeners.filter { !inputs.pendingListeners.contains($0.name) } }

  // MARK: Pods

  /// They are in the pod and not in the ConfigMap, so that a pod that is put back has its former listeners.
  var listenerVariables: [JSONValue] {
    guard !listeners.isEmpty else { return [] }
    let variable = Self.variable(Names.listenerVariable, listeners.map(\.setting).joined(separator: ";"))
    // `tls: false` must be written out, and is the consent that logd asks for.
    guard listeners.contains(where: { !$0.usesTLS }) else { return [variable] }
    return [variable, Self.variable("LOGD_ALLOW_PLAINTEXT_ON_NETWORK", "true")]
  }

  var listenerContainerPorts: [JSONValue] {
    listeners.map { ["name": .string($0.portName), "containerPort": .integer($0.port), "protocol": "TCP"] }
  }

  /// They are optional, so that servers start without them.
  var listenerVolumes: [JSONValue] {
    listeners.compactMap { listener -> JSONValue? in
      guard let secret = listener.certificate?.secret else { return .none }
      let source: JSONValue = [
        "secretName": .string(secret), "defaultMode": .integer(Self.secretMode), "optional": true,
      ]
      let volume: JSONValue = ["name": .string(listener.volume), "secret": source]
      return volume
    }
  }

  var listenerMounts: [JSONValue] {
    listeners.filter { $0.certificate != nil }.map {
      ["name": .string($0.volume), "mountPath": .string($0.directory), "readOnly": true]
    }
  }

  // MARK: The network

  /// Each has its own, because the Service `NAME` may be a load balancer, which must not expose an internal listener.
  var listenerServices: [DesiredObject] {
    listeners.map { listener in
      let type: ProgLogSpec.AccessType =
        switch listener.kind {
        case .internal: .clusterIP
        case .nodePort: .nodePort
        case .loadBalancer: .loadBalancer
        }
      var port = servicePort(of: listener)
      if type != .clusterIP { port["nodePort"] = nodePort(of: listener).map { .integer($0) } }
      var service: JSONValue = [
        "type": .string(type.rawValue), "selector": .object(Names.selector(name)), "ports": [port],
      ]
      if type == .loadBalancer, !listener.loadBalancerSourceRanges.isEmpty {
        service["loadBalancerSourceRanges"] = .array(listener.loadBalancerSourceRanges.map { .string($0) })
      }
      if type == .loadBalancer { service["loadBalancerClass"] = listener.loadBalancerClass.map { .string($0) } }
      if type != .clusterIP {
        service["externalTrafficPolicy"] = listener.externalTrafficPolicy.map { .string($0.rawValue) }
      }
      return object(
        .service, Names.listenerService(name, listener.name), .client, annotations: listener.annotations,
        body: ["spec": service])
    }
  }

  /// A mesh passes only those ports of a pod's own name that the headless Service lists.
  var listenerHeadlessPorts: [JSONValue] { listeners.filter { $0.oneAddress == nil }.map(servicePort(of:)) }

  private func servicePort(of listener: ProgLogSpec.Listener) -> JSONValue {
    var port: JSONValue = [
      "name": .string("kafka-\(listener.name)"), "port": .integer(listener.port), "protocol": "TCP",
      "targetPort": .string(listener.portName),
    ]
    if listener.usesTLS { port["appProtocol"] = "tls" }
    return port
  }

  /// - Parameter clients: the peers of a listener that has none of its own; nil: everybody.
  func listenerRules(clients: [JSONValue]?) -> [JSONValue] {
    var rules: [JSONValue] = []
    for listener in openListeners {
      let peers = listener.networkPolicyPeers?.withoutNulls.array ?? clients
      // A rule with an empty list of peers would let everybody in.
      guard peers?.isEmpty != true else { continue }
      var rule: JSONValue = ["ports": [["port": .integer(listener.port), "protocol": "TCP"]]]
      if let peers { rule["from"] = .array(peers) }
      rules.append(rule)
    }
    return rules
  }

  /// The hosts at which clients may see the servers' own certificates, as they do until a listener has loaded its own.
  var listenerHosts: [String] {
    // Somebody else's issuer may refuse a public name.
    listeners.filter { $0.usesTLS && ($0.certificate == nil || inputs.tlsMode == .managed) }.flatMap { listener in
      let own =
        listener.oneAddress.map { [$0.host] }
        ?? Self.forms(Names.listenerService(name, listener.name), identity.namespace)
      // Servers with another template still send their clients there.
      let others = (inputs.advertised[listener.name] ?? []).union([formerAddress(of: listener)].compactMap(\.self))
      return own + Set(others.map(\.host)).subtracting(own).sorted()
    }
  }

  // MARK: For clients

  private func bootstrap(of listener: ProgLogSpec.Listener) -> String {
    address(of: listener)?.description ?? "\(serviceHost(of: listener)):\(listener.port)"
  }

  /// The `oneAddress` that is in force. A new one is not until all servers have it.
  func address(of listener: ProgLogSpec.Listener) -> HostPort? {
    guard listener.oneAddress != nil, let former = formerAddress(of: listener),
      inputs.advertised[listener.name]?.contains(former) == true
    else { return listener.oneAddress }
    return former
  }

  private func formerAddress(of listener: ProgLogSpec.Listener) -> HostPort? {
    let pod = inputs.rollout?.fallback.stored.template["spec"] ?? [:]
    return ProgLogSpec.Listener.addresses(in: pod).first { $0.name == listener.name }?.address
  }

  /// A node port that is the port of `oneAddress` changes when that does.
  private func nodePort(of listener: ProgLogSpec.Listener) -> Int64? {
    guard let port = address(of: listener).map({ Int64($0.port) }), ProgLogSpec.ExternalKafka.nodePorts.contains(port),
      listener.nodePort == listener.oneAddress.map({ Int64($0.port) })
    else { return listener.nodePort }
    return port
  }

  private func serviceHost(of listener: ProgLogSpec.Listener) -> String {
    "\(Names.listenerService(name, listener.name)).\(identity.namespace).svc"
  }

  /// The hosts that a listener's clients connect to.
  func hosts(of listener: ProgLogSpec.Listener) -> [String] {
    listener.oneAddress.map { [$0.host] }
      ?? [serviceHost(of: listener)] + (0..<spec.servers).map { Names.memberHost(name, $0, in: identity.namespace) }
  }

  var listenerStatuses: [StatusObject<LogSchema.Listener>]? {
    guard !listeners.isEmpty else { return nil }
    return listeners.map { listener in
      var status = StatusObject<LogSchema.Listener>()
      status.name = listener.name
      status.bootstrapServers = inputs.pendingListeners.contains(listener.name) ? nil : bootstrap(of: listener)
      status.warning = listener.warning
      return status
    }
  }

  /// Returns each listener's address by its key in a user's Secret, and whole configurations where that user can log in.
  ///
  /// - Parameter user: the user's configurations for port 9092.
  func listenerFiles(like user: KafkaClientFiles) -> [String: String] {
    var files: [String: String] = [:]
    for listener in openListeners {
      let prefix = "\(Names.listenerKeyPrefix)\(listener.name)."
      files[prefix + Names.kafkaAddressesKey] = bootstrap(of: listener)
      let canLogIn =
        listener.authentication == .certificate || listener.authentication == .password && user.login != nil
      // The operator does not know who has signed a listener's own certificate.
      guard canLogIn, listener.certificate == nil else { continue }
      var client = user
      client.bootstrap = bootstrap(of: listener)
      client.usesTLS = listener.usesTLS
      if listener.authentication == .certificate { client.login = nil }
      let all = client.files
      for key in [Names.javaKey, Names.librdkafkaKey, Names.kcatKey] { files[prefix + key] = all[key] }
    }
    return files
  }
}
