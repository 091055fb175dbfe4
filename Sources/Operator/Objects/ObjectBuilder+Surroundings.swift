import KubernetesClient

extension ObjectBuilder {
  /// Who reaches which port of the servers; nil where none is wanted. What the servers reach is not restricted.
  func networkPolicy() -> DesiredObject? {
    guard spec.networkPolicy.isEnabled else { return nil }
    let own: JSONValue = ["podSelector": ["matchLabels": .object(Names.selector(name))]]
    let clientPorts =
      ([.rpc, .http] + Port.ofKafka + registryPorts).map { Self.policyPort($0) } + [Self.meshTunnelPort]
    let gossipPorts = [Self.policyPort(.gossip), Self.policyPort(.gossip, protocol: "UDP")]
    let externalPort = Self.policyPort(.kafkaExternal)
    let externalPeers = spec.externalKafka.networkPolicyPeers?.withoutNulls.array
    var clients: JSONValue = ["ports": .array(clientPorts.filter { externalPeers == nil || $0 != externalPort })]
    // A rule without peers lets everybody in, and so does one with an empty list of them.
    if let peers { clients["from"] = .array(peers) }
    var rules: [JSONValue] = [
      ["from": [own], "ports": .array(clientPorts + gossipPorts)],
      clients,
      // The kubelet probes it and Prometheus scrapes it, from who knows where; it has no records.
      ["ports": [Self.policyPort(.ops)]],
    ]
    if let externalPeers, !externalPeers.isEmpty {
      rules.append(["from": .array(externalPeers), "ports": [externalPort]])
    }
    rules += listenerRules(clients: peers)
    if inputs.hasMirrors {
      let copiers: JSONValue = ["podSelector": ["matchLabels": .object(Names.copierSelector(name))]]
      rules.append(["from": [copiers], "ports": [Self.policyPort(.rpc), Self.meshTunnelPort]])
    }
    return object(
      .networkPolicy, Names.networkPolicy(name), .server,
      body: [
        "spec": [
          "podSelector": ["matchLabels": .object(Names.selector(name))],
          "policyTypes": ["Ingress"],
          "ingress": .array(rules),
        ]
      ])
  }

  /// Who may come as a client: those of the spec and the operator, which without would be shut out of the cluster that it
  /// is to lead. Nil: everybody.
  private var peers: [JSONValue]? {
    guard let clients = spec.networkPolicy.clients?.withoutNulls.array else { return nil }
    var namespaces: JSONValue = [:]
    // Where Kubernetes gives namespaces no such label yet, naming one would shut the operator out.
    if let namespace = defaults.operatorNamespace, inputs.capabilities.hasNamespaceNames {
      namespaces["matchLabels"] = ["kubernetes.io/metadata.name": .string(namespace)]
    }
    let pods: JSONValue = ["matchLabels": [Names.nameLabel: Self.operatorApplication]]
    return clients + [["namespaceSelector": namespaces, "podSelector": pods]]
  }

  /// Istio's ambient mode tunnels all TCP between pods through this port. Without a mesh, nothing listens there.
  private static let meshTunnelPort: JSONValue = ["port": 15008, "protocol": "TCP"]

  /// The name label that the operator's chart and manifests give its own pods.
  private static let operatorApplication: JSONValue = "proglog-operator"

  private static func policyPort(_ port: Port, protocol: String = "TCP") -> JSONValue {
    ["port": .integer(port.number), "protocol": .string(`protocol`)]
  }
}

extension ObjectBuilder {
  /// How many servers a drain may take at once; nil where none is wanted or the cluster knows no budgets.
  func disruptionBudget() -> DesiredObject? {
    guard spec.podDisruptionBudget.isEnabled, let disruptionsAllowed = inputs.disruptionsAllowed,
      let type = inputs.capabilities.disruptionBudget
    else { return nil }
    var budget: JSONValue = [
      "maxUnavailable": .integer(Int64(disruptionsAllowed)),
      "selector": ["matchLabels": .object(Names.selector(name))],
    ]
    if let pods = inputs.budgetedPods {
      // Kubernetes would count `maxUnavailable` from the size of the whole StatefulSet.
      budget["maxUnavailable"] = .none
      budget["minAvailable"] = .integer(Int64(pods.count - disruptionsAllowed))
      budget["selector"]?["matchExpressions"] = [
        ["key": "statefulset.kubernetes.io/pod-name", "operator": "In", "values": .array(pods.map(JSONValue.string))]
      ]
    }
    // A server that is down anyway must not hold up the drain of its node for ever: evicting it takes no vote away. Where none can be
    // spared, those that are not ready may only wait for a leader.
    if inputs.capabilities.hasUnhealthyPodEviction {
      budget["unhealthyPodEvictionPolicy"] = disruptionsAllowed == 0 ? "IfHealthyBudget" : "AlwaysAllow"
    }
    return object(type, Names.disruptionBudget(name), .server, body: ["spec": budget])
  }
}

extension ObjectBuilder {
  /// Has Prometheus scrape every server; nil unless it is asked for and the cluster knows the kind.
  func podMonitor() -> DesiredObject? {
    guard spec.monitoring.podMonitor, inputs.capabilities.hasPodMonitors else { return nil }
    return object(
      .podMonitor, Names.podMonitor(name), .server, labels: spec.monitoring.podMonitorLabels,
      body: [
        "spec": [
          "selector": ["matchLabels": .object(Names.selector(name))],
          "podMetricsEndpoints": [["port": .string(Port.ops.rawValue), "path": "/metrics"]],
        ]
      ])
  }
}

extension ObjectBuilder {
  /// The pods' own account, to which nobody gives anything: that of the namespace may have been given what others need.
  /// Its token is not mounted. Annotations let a cloud give an identity to what runs beside logd.
  func serviceAccount() -> DesiredObject {
    object(
      .serviceAccount, Names.serviceAccount(name), .server, annotations: spec.serviceAccount.annotations,
      body: ["automountServiceAccountToken": false])
  }
}
